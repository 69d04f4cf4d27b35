// Package campaign runs many plans of all tiers against one store, adds up what they showed, and reports.
package campaign

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/probe"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// Campaign is one run of many plans.
type Campaign struct {
	Target  target.Target
	Config  *config.Config
	Server  *sandbox.Server
	Planner *generate.Planner
	// Found receives the report of a violation before the plan shrinks, which takes a while; nil: unused.
	Found func(checker.Report)

	found   target.Capabilities
	gaps    []string        // see [checker.Report.Gaps]
	doubts  []string        // see [checker.Report.Doubts]
	grows   string          // see [checker.Scope.Grows]
	program *worker.Program // of worker processes; nil: workers are goroutines
	expired []model.Waiver  // waivers that no longer count
	spoiled bool            // see Again
	outside outside         // known once a plan has failed
	blocked *blockedMessage // nil: the campaign has not assumed that risk
	assumed []string        // the lines of findings, under which later campaigns have gone on

	reusesSessions bool // see confirmOnFreshSessions

	until      time.Time // when the current tier has to end
	started    time.Time
	callTime   time.Duration           // what the fastest first call took
	openTime   time.Duration           // what the first connection took
	slowTicks  atomic.Int64            // for how long the store has been slow
	plans      map[plan.Tier]int       // random plans so far
	chaosPlans map[bool]int            // plans of the chaos tier so far: those that break the server (true), and the others
	extraPlans map[plan.FaultClass]int // of the chaos tier so far, for the least work
	named      []string                // see handwrittenNames
	progress   progress
}

// New opens the store once, finds out what it can do, and returns an error if it cannot be verified.
func New(ctx context.Context, t target.Target, c *config.Config) (*Campaign, error) {
	t = t.Accepting(c.Accepted...)
	if err := t.Validate(); err != nil {
		return nil, err
	}
	c.ChooseSeed()
	g := &Campaign{started: time.Now(), Config: c, Server: &sandbox.Server{Run: uint64(rand.Uint32())}, plans: map[plan.Tier]int{}, chaosPlans: map[bool]int{}}
	g.Target, g.expired = withoutExpiredWaivers(t, time.Now())
	probed, err := probe.Store(ctx, g.Target, g.Server, c)
	if err != nil {
		return nil, err
	}
	g.found, g.gaps = probed.Capabilities, probed.Gaps
	g.Target.Ages, g.Target.AgesLeases = g.found.Ages, g.found.AgesLeases
	if err := g.Target.ValidateWaits(); err != nil {
		return nil, fmt.Errorf("scenarios: %s: %w", t.Name, err)
	}
	g.Planner = generate.NewPlanner(target.NewProfile(g.Target, g.found))
	if err := g.checkClasses(); err != nil {
		return nil, err
	}
	if err := g.explainGrowth(ctx); err != nil {
		return nil, err
	}
	if err := g.measureCalls(ctx); err != nil {
		return nil, err
	}
	if c.Workers == config.Processes {
		g.program = &worker.Program{Store: t.Name, Args: c.WorkerArgs, Env: t.Process.Env, Facts: g.Target.Facts(&g.found), Found: g.found}
	}
	return g, nil
}

// withoutExpiredWaivers removes the waivers whose date has passed.
func withoutExpiredWaivers(t target.Target, now time.Time) (target.Target, []model.Waiver) {
	valid := *t.Harness
	valid.Contract.Waivers = nil
	var expired []model.Waiver
	for _, w := range t.Contract.Waivers {
		if w.Until.IsZero() || now.Before(w.Until) {
			valid.Contract.Waivers = append(valid.Contract.Waivers, w)
		} else {
			expired = append(expired, w)
		}
	}
	t.Harness = &valid
	return t, expired
}

// Run runs the plans of each tier. It goes on while a required situation was not reached, within limits. If the time is
// over, the result so far counts.
func (g *Campaign) Run(ctx context.Context) (*Totals, error) {
	g.progress.store, g.progress.started = g.Target.Name, time.Now()
	defer g.progress.report(ctx, g.Config, g.Config.LongRun())()
	total, err := newTotals(), g.findBlockedMessage(ctx)
	if err == nil {
		total, err = g.runFromStart(ctx, g.worksOnReusedSessions(ctx))
	}
	if err == nil {
		total, err = g.confirmOnFreshSessions(ctx, total)
	}
	if total.missed.byTest = isTimeOver(ctx); total.missed.byTest {
		err = nil
	}
	return total, err
}

func (g *Campaign) runAll(ctx context.Context, total *Totals) error {
	budget := g.budget()
	for _, run := range []func(context.Context, *Totals) error{g.runKept, g.runHandwritten} {
		g.until = time.Now().Add(g.onDemandLonger(min(handwrittenBudgets*budget, handwrittenLimit)))
		if err := g.within(ctx, handwrittenEnd, func(ctx context.Context) error { return run(ctx, total) }); err != nil || total.failure != nil {
			return err
		}
	}
	if g.Config.Duration > 0 {
		return g.runForDuration(ctx, total)
	}
	started := time.Now()
	for i := 0; ; i++ {
		g.until = g.sooner(time.Now().Add(budget), concurrentEnd)
		if err := g.runTiers(ctx, total); err != nil {
			return err
		}
		if i == 0 && total.failure == nil {
			if err := g.runRest(ctx, total, started); err != nil {
				return err
			}
		}
		if total.failure != nil || len(g.missedSituations(total)) == 0 || g.Config.Plans > 0 || ctx.Err() != nil || g.slowTimeIsOver(concurrentEnd) {
			return nil
		}
		if i >= minExtensions && time.Since(started) > extensionLimit {
			return nil
		}
	}
}

// runRest follows the first random plans, which began at started. A run that the user has sized does the least work only as far
// as its budget has time left.
func (g *Campaign) runRest(ctx context.Context, total *Totals, started time.Time) error {
	budget := g.budget()
	race, spare := max(budget, g.timeCap()), started.Add(budget+budget/chaosShare)
	if g.Config.Plans > 0 {
		race, spare = g.timeCap(), started
	}
	for _, part := range []func(context.Context) error{
		func(ctx context.Context) error { return g.runChaos(ctx, total, budget/chaosShare) },
		func(ctx context.Context) error { return g.raceInLockstep(ctx, total, time.Now().Add(race)) },
		func(ctx context.Context) error {
			if g.until = spare; g.timeCap() > 0 {
				g.until = time.Now().Add(g.timeCap())
			}
			return g.topUp(ctx, total)
		},
	} {
		if err := g.within(ctx, chaosEnd, part); err != nil || total.failure != nil {
			return err
		}
	}
	return nil
}

// onDemandLonger lifts a time limit if the run demands a complete pass.
func (g *Campaign) onDemandLonger(limit time.Duration) time.Duration {
	if g.Config.Complete {
		return config.Uncapped
	}
	return limit
}

// runForDuration does the least work, in half of the time unless the run demands it. Then it alternates between the chaos tier and
// the others until the time is over.
func (g *Campaign) runForDuration(ctx context.Context, total *Totals) error {
	end := g.progress.started.Add(g.Config.Duration)
	err := g.within(ctx, chaosEnd, func(ctx context.Context) error {
		if err := g.raceInLockstep(ctx, total, time.Now().Add(g.onDemandLonger(time.Until(end)/4))); err != nil {
			return err
		}
		g.until = time.Now().Add(g.onDemandLonger(time.Until(end) / 3))
		return g.topUp(ctx, total)
	})
	if err != nil {
		return err
	}
	for total.failure == nil && ctx.Err() == nil && time.Now().Before(end) {
		turn := min(turnOfLongRun, time.Until(end)/2) // the other half is for the chaos tier
		g.until = time.Now().Add(turn)
		if err := g.runTiers(ctx, total); err != nil || total.failure != nil {
			return err
		}
		left := min(turn, max(0, time.Until(end)))
		// Plans that break the server get half as much on top.
		if err := g.within(ctx, chaosEnd, func(ctx context.Context) error { return g.runChaos(ctx, total, left*2/3) }); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// runTiers runs the stepped tier and then the concurrent one. If the stepped tier found a violation, the concurrent tier
// is skipped.
func (g *Campaign) runTiers(ctx context.Context, total *Totals) error {
	end, share := g.until, time.Until(g.until)/(steppedShare+1)
	tiers := slices.DeleteFunc(g.Config.Tiers(), func(t plan.Tier) bool { return t == plan.Handwritten || t == plan.Chaos })
	for i, tier := range tiers {
		switch now := time.Now(); {
		case i+1 < len(tiers):
			g.until = now.Add(time.Until(end) * steppedShare / (steppedShare + 1))
		case i > 0 && now.Add(share).After(end): // plans that wait in real time may have used up the next tier's time
			g.until = now.Add(share)
		default:
			g.until = end
		}
		endIfSlow := concurrentEnd
		if tier == plan.Stepped {
			endIfSlow = steppedEnd
		}
		if err := g.within(ctx, endIfSlow, func(ctx context.Context) error { return g.runRandom(ctx, tier, total) }); err != nil || total.failure != nil {
			return err
		}
	}
	return nil
}
