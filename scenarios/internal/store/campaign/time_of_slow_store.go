package campaign

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/store/probe"
)

// A store whose calls take long could need hours for the hand-written plans. So all of its run ends within twice the budget,
// and each part has to end at a share of that time.
const (
	slowBudgets    = 2
	handwrittenEnd = 0.45
	steppedEnd     = 0.6
	concurrentEnd  = 0.7
	chaosEnd       = 0.8 // the rest is for closing the store
)

var errSlowStore = errors.New("campaign: the time of a slow store is over")

func (g *Campaign) budget() time.Duration { return g.Config.Work().Budget }

// endIfSlow is when a part of the run has to end if the store is slow.
func (g *Campaign) endIfSlow(share float64) time.Time {
	all := slowBudgets * g.budget()
	if g.Config.Duration > 0 {
		if all = g.Config.Duration; share > handwrittenEnd { // the tiers take turns until the end
			share = 1
		}
	}
	return g.started.Add(time.Duration(share * float64(all)))
}

// sooner returns the end of a part, which is earlier if the store is slow.
func (g *Campaign) sooner(end time.Time, share float64) time.Time {
	if slowEnd := g.endIfSlow(share); g.isSlow() && slowEnd.Before(end) {
		return slowEnd
	}
	return end
}

func (g *Campaign) slowTimeIsOver(share float64) bool {
	return g.isSlow() && time.Now().After(g.endIfSlow(share))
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
	if g.Server.IsSlow() && (g.Config.IdleMachine || !timeout.MachineIsBusy()) {
		g.slowTicks.Add(1)
	} else {
		g.slowTicks.Store(0)
	}
}

// within runs a part of the run. If the store is slow, it stops even in the middle of a plan.
func (g *Campaign) within(ctx context.Context, share float64, part func(context.Context) error) error {
	limited, cancel := context.WithCancelCause(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		tick := time.NewTicker(watchSlowEvery)
		defer tick.Stop()
		for {
			select {
			case <-limited.Done():
				return
			case <-tick.C:
			}
			if g.watchSlowness(); g.slowTimeIsOver(share) {
				cancel(errSlowStore)
				return
			}
		}
	}()
	err := part(limited)
	if ctx.Err() == nil && errors.Is(context.Cause(limited), errSlowStore) {
		err = nil // the next part has time of its own
	}
	cancel(nil)
	<-watched
	return err
}

// isTimeOver reports whether go test's timeout is about to end the process.
func isTimeOver(ctx context.Context) bool { return errors.Is(ctx.Err(), context.DeadlineExceeded) }

// Limits for measuring calls before the first plan. The fastest call counts, because a busy machine delays the others.
const (
	firstCalls    = 20
	firstCallTime = 300 * time.Millisecond
)

// measureCalls finds out how long a call takes. If the store is slow, no plan may make more calls than half a budget allows.
func (g *Campaign) measureCalls(ctx context.Context) (err error) {
	b := g.newSandbox()
	defer func() { err = errors.Join(err, b.Close(context.WithoutCancel(ctx))) }()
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
		g.Planner.Profile.CallsInTime = max(1, int(g.budget()/2/g.callTime))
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
