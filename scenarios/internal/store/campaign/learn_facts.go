package campaign

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/store/probe"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// facts is what the probes have learned before the first plan. Each campaign of a test gets a copy.
type facts struct {
	Server  *sandbox.Server
	inCalls *controlsInCalls

	found              target.Capabilities
	gaps               []string           // see [checker.Report.Gaps]
	notes              []checker.Note     // the kinds of those gaps
	grows              string             // see [checker.Scope.Grows]
	stated             []model.Acceptance // the risks of the test, without those that a run has assumed
	expired            []model.Waiver     // waivers that no longer count
	program            *worker.Program    // of worker processes; nil: workers are goroutines
	needsFreshSessions bool               // a call has failed on a reused Postgres backend

	callTime    time.Duration // what the fastest first call took
	openTime    time.Duration // what the first connection took
	callsInTime int           // see [target.Profile.CallsInTime]
}

// New opens the store once, finds out what it can do, and returns an error if it cannot be verified.
func New(ctx context.Context, t target.Target, c *config.Config) (*Campaign, error) {
	started := time.Now()
	c.ChooseSeed()
	t = t.Accepting(c.Accepted...)
	if err := t.Validate(); err != nil {
		return nil, err
	}
	if t.FailsOpen() && t.OneCall() != "" {
		return nil, fmt.Errorf("scenarios: %s: a store that makes the effect in its one call cannot accept %s; "+
			"test it with its fallback in scenarios.Idempotent", t.Name, target.FailingOpen)
	}
	f := facts{Server: &sandbox.Server{Run: uint64(rand.Uint32())}, inCalls: new(controlsInCalls), stated: t.Contract.Accepted}
	t, f.expired = withoutExpiredWaivers(t, time.Now())
	probed, err := probe.Store(ctx, t, f.Server, c)
	if err != nil {
		return nil, err
	}
	f.found, f.gaps = probed.Capabilities, probed.Gaps
	t.Ages, t.AgesLeases = f.found.Ages, f.found.AgesLeases
	t.AgesOneByOne = f.found.IsOnAnyServer
	if err := t.ValidateWaits(); err != nil {
		return nil, fmt.Errorf("scenarios: %s: %w", t.Name, err)
	}
	if c.Workers == config.Processes {
		f.program = &worker.Program{Store: t.Name, Args: c.WorkerArgs, Env: t.Process.Env, Facts: t.Facts(&f.found), Found: f.found}
	}

	// The other probes need plans and sandboxes, so they have a campaign of their own.
	probing := newCampaign(f, t, c)
	if err := probing.checkClasses(); err != nil {
		return nil, err
	}
	if err := probing.explainGrowth(ctx); err != nil {
		return nil, err
	}
	if err := probing.measureCalls(ctx); err != nil {
		return nil, err
	}
	probing.tryReusedSessions(ctx)
	g := newCampaign(probing.facts, t, c)
	for _, question := range g.questions() {
		c.SayQuestion(t.Name, question.Text)
	}
	g.started = started // the time of a slow store includes its probes
	return g, nil
}

// withoutExpiredWaivers removes the waivers whose date has passed.
func withoutExpiredWaivers(t target.Target, now time.Time) (target.Target, []model.Waiver) {
	expired, current := partition(t.Contract.Waivers, func(w model.Waiver) bool { return !w.Until.IsZero() && !now.Before(w.Until) })
	valid := *t.Harness
	valid.Contract.Waivers = current
	t.Harness = &valid
	return t, expired
}

func (f *facts) addUntested(gap string) {
	f.gaps = append(f.gaps, gap)
	f.notes = append(f.notes, note.New(note.Untested, gap))
}

// completesByKey reports whether the store cannot refuse an owner that comes back after another worker has taken its
// message over, because a completion names no claim.
func (g *Campaign) completesByKey() bool {
	return g.Target.HasLateOwners(&g.found) && g.Target.CompletesByClaim(&g.found) == ""
}
