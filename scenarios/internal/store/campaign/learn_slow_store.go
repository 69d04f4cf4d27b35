package campaign

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/store/probe"
)

var errSlowStore = errors.New("campaign: the time of a slow store is over")

func (g *Campaign) slowTimeIsOver(p phaseName) bool {
	return g.isSlow() && time.Since(g.started) > g.timing().endIfSlow(p)
}

const (
	watchSlowEvery = 50 * time.Millisecond
	// slowTicks keeps a moment at which the machine stood still from ending a run.
	slowTicks = 10
)

// isSlow reports whether the store was slow for a while, although the machine had time for it. A run that demands a
// complete pass takes the time that the store needs.
func (g *Campaign) isSlow() bool { return !g.Config.Complete && g.slowTicks.Load() >= slowTicks }

func (g *Campaign) watchSlowness() {
	if g.Server.IsSlow() && !g.Config.MachineIsBusy() {
		g.slowTicks.Add(1)
	} else {
		g.slowTicks.Store(0)
	}
}

// stoppingSlowStore runs a phase. If the store is slow, it stops even in the middle of a plan.
func (g *Campaign) stoppingSlowStore(ctx context.Context, p phaseName, run func(context.Context) error) error {
	limited, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	end := g.started.Add(g.timing().endIfSlow(p))
	if g.slowTimeIsOver(p) {
		cancel(errSlowStore) // the phase only notes what it has missed
	}
	stopWatching := every(ctx, watchSlowEvery, func() {
		g.watchSlowness()
		if g.isSlow() && time.Now().After(end) {
			cancel(errSlowStore)
		}
	})
	defer stopWatching()
	err := run(limited)
	wasStopped := ctx.Err() == nil && errors.Is(context.Cause(limited), errSlowStore)
	if wasStopped && failureIn(err) == nil {
		return nil // the next phase has time of its own
	}
	return err
}

// Limits for measuring calls before the first plan. The fastest call counts, because a busy machine delays the others.
const (
	firstCalls    = 20
	firstCallTime = 300 * time.Millisecond
)

// measureCalls finds out how long a call takes. If the store is slow, no plan may make more calls than half a budget allows.
func (g *Campaign) measureCalls(ctx context.Context) (err error) {
	b := g.newSandbox()
	defer func() { err = errors.Join(err, b.Close(ctx)) }()
	begun := time.Now()
	if _, err := probe.OpenFirst(ctx, b); err != nil {
		return err
	}
	opened := time.Now()
	g.openTime = opened.Sub(begun)
	for i := 0; i < firstCalls && time.Since(opened) < firstCallTime; i++ {
		called := time.Now()
		_ = b.Ping(ctx, 1) // its answer is for the plans to judge
		if took := time.Since(called); i == 0 || took < g.callTime {
			g.callTime = took
		}
		if g.callTime < longCall {
			return nil
		}
	}
	if !g.Config.Complete {
		g.callsInTime = max(1, int(g.timing().budget/2/g.callTime))
	}
	return nil
}

// waits reports whether many plans can run side by side, because they mostly wait. A server accepts only so many connections.
func (g *Campaign) waits() bool {
	return g.Target.Upstream == "" && max(g.callTime, g.openTime/openingCalls) >= longCall
}

// Far above what a store in process takes. Opening it may take as long as openingCalls calls.
const (
	longCall     = 5 * time.Millisecond
	openingCalls = 40
)
