package campaign

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// race is a pair or a group of overtakings in lockstep, with what its runs have shown.
type race struct {
	plans    []*plan.Plan // they take turns, and the next one comes first
	wanted   int          // how many overlaps the race needs
	overlaps int
	idle     bool // a worker has no call to make, for example because it lacks a claim
}

func (r *race) isOver() bool { return r.idle || r.overlaps >= r.wanted }

// Why races end early.
const (
	timeIsOver = "the time budget ended"
	oneCore    = "two goroutines never ran at the same moment; the test needs two cores, and GOMAXPROCS above 1"
)

// maxRunsWithoutOverlap is how many runs in a row may have no overlap at all. A busy machine has one within a few.
const maxRunsWithoutOverlap = 200

// raceInLockstep looks for races in a store in the test's process: first in the pairs, then in the overtakings. Each of the two
// parts gets as much time as there is from now to until.
func (g *Campaign) raceInLockstep(ctx context.Context, total *Totals, until time.Time) error {
	if g.Target.Upstream != "" || g.spoiled {
		return nil
	}
	if !g.Config.HasTier(plan.Concurrent) || !g.Config.Shard.IsFirst() {
		return nil
	}
	if (g.waits() || g.isSlow()) && !g.Config.Complete { // one run of a pair would take longer than the budget
		return nil
	}
	plans := handwritten.InLockstep(g.Planner.Profile)
	timePerPart := time.Until(until)
	if plans.Gap != "" {
		total.gaps = append(total.gaps, plans.Gap)
	}
	err := g.racePairs(ctx, total, plans.Pairs, until)
	if err != nil || total.failure != nil || total.lockstep.Why != "" {
		return err
	}
	races := overtakingRaces(plans.Overtakings)
	why, err := g.raceInTurns(ctx, total, races, time.Now().Add(timePerPart))
	total.overtakings = &checker.Overtakings{Why: why}
	for _, r := range races {
		total.overtakings.Races += min(len(r.plans), r.overlaps)
	}
	return err
}

// racePairs runs each pair at least once, even if the time is over.
func (g *Campaign) racePairs(ctx context.Context, total *Totals, plans []*plan.Plan, until time.Time) (err error) {
	var pairs []*race
	for _, p := range plans {
		pairs = append(pairs, &race{plans: []*plan.Plan{p}, wanted: checker.EnoughOverlaps})
	}
	why := timeIsOver
	defer func() { total.lockstep = lockstepOf(pairs, why) }()
	err = g.raceOnce(ctx, total, pairs, time.Now().Add(plan.FarFuture))
	switch {
	case err != nil || len(pairs) == 0:
		return err
	case total.failure == nil && overlapsOf(pairs) == 0 && !worker.HasTwoCores():
		why = oneCore
		return nil
	case total.failure == nil:
		why, err = g.raceInTurns(ctx, total, pairs, until)
	}
	if total.failure != nil {
		g.preferPlainRace(ctx, pairs[0], total)
	}
	if err != nil || total.failure != nil || why != "" {
		return err
	}
	pairs[0].wanted = firstPairOverlaps
	_, err = g.raceInTurns(ctx, total, pairs[:1], time.Now().Add(firstPairTimeout))
	return err
}

// The first pair is two claims of a new message. It gets more overlaps, because it needs no wait, and because its gap may be as
// short as an Unlock before a Lock.
const (
	firstPairOverlaps = 10 * checker.EnoughOverlaps
	firstPairTimeout  = 2 * time.Second
)

// A store can have over a thousand overtakings, and several of them show the same bug. So they share a fixed number of overlaps.
// Most gaps are in a claim, so an overtaken claim gets a larger share.
const (
	overlapsOfOvertakings = 30 * checker.EnoughOverlaps
	weightOfClaim         = 4
)

func overtakingRaces(groups [][]*plan.Plan) (races []*race) {
	weightOf := func(group []*plan.Plan) int {
		if group[0].Race()[0].Verb.Claims() {
			return weightOfClaim
		}
		return 1
	}
	weights := 0
	for _, group := range groups {
		weights += weightOf(group) * len(group)
	}
	for _, group := range groups {
		overlapsPerPlan := weightOf(group) * overlapsOfOvertakings / weights
		overlapsPerPlan = min(max(overlapsPerPlan, 1), checker.EnoughOverlaps)
		// The runs of one race wait for a lease one after the other, so no race gets more of them than a pair.
		for plans := range slices.Chunk(group, checker.EnoughOverlaps/overlapsPerPlan) {
			races = append(races, &race{plans: plans, wanted: len(plans) * overlapsPerPlan})
		}
	}
	return races
}

// raceInTurns runs each race until it has overlapped often enough, and says why it has stopped earlier. The races take turns, so
// that a run that is cut short has seen them all.
func (g *Campaign) raceInTurns(ctx context.Context, total *Totals, races []*race, until time.Time) (why string, err error) {
	runsWithoutOverlap := 0
	for runsWithoutOverlap < maxRunsWithoutOverlap {
		open := slices.DeleteFunc(slices.Clone(races), (*race).isOver)
		if len(open) == 0 {
			return "", nil
		}
		if time.Now().After(until) {
			return timeIsOver, nil
		}
		before := overlapsOf(open)
		if err := g.raceOnce(ctx, total, open, until); err != nil || total.failure != nil {
			return timeIsOver, err
		}
		runsWithoutOverlap += len(open)
		if overlapsOf(open) > before {
			runsWithoutOverlap = 0
		}
	}
	return oneCore, nil
}

func overlapsOf(races []*race) (sum int) {
	for _, r := range races {
		sum += r.overlaps
	}
	return sum
}

// raceOnce runs one race at a time, because each needs two cores. Races that wait for a lease do that side by side.
func (g *Campaign) raceOnce(ctx context.Context, total *Totals, races []*race, until time.Time) error {
	sandboxes := 1
	if g.Target.RealTime() {
		sandboxes = min(g.sandboxesFor(plan.Concurrent), len(races))
	}
	var taken atomic.Int64
	return g.inSandboxes(ctx, sandboxes, total, func(b *sandbox.Sandbox, own *Totals) error {
		for n := int(taken.Add(1)); n <= len(races) && time.Now().Before(until); n = int(taken.Add(1)) {
			if err := g.runRace(ctx, b, races[n-1], own); err != nil || own.failure != nil {
				taken.Store(int64(len(races))) // stops the other sandboxes
				return err
			}
		}
		return nil
	})
}

// It takes many races to hit a gap of nanoseconds. The search for a plainer failure has a timeout, too, because the run has its
// violation already.
const (
	plainRaceOverlaps = 50 * checker.EnoughOverlaps
	plainRaceTimeout  = 10 * time.Second
)

// preferPlainRace tries to replace a failure by a race between two claims of a new message. A Begin that reads first and writes
// afterwards undoes whichever call hits its gap, but two owners show the mistake best.
func (g *Campaign) preferPlainRace(ctx context.Context, plain *race, total *Totals) {
	first := total.failure
	if first.Plan == plain.plans[0] || !slices.ContainsFunc(first.Plan.Race(), func(s plan.Step) bool { return s.Verb.Claims() }) {
		return
	}
	total.failure = nil
	plain.wanted = plainRaceOverlaps
	_, _ = g.raceInTurns(ctx, total, []*race{plain}, time.Now().Add(plainRaceTimeout)) // the first failure counts, whatever happens here
	if total.failure == nil || total.failure.Judgement.Verdict != checker.Violated {
		total.failure = first
	}
}

// orInLockstep replaces a random plan that has hit a race by luck. Such a plan hardly shrinks, because each cut makes the race rarer.
func (g *Campaign) orInLockstep(ctx context.Context, lucky *diagnose.Failure) *diagnose.Failure {
	if lucky.Plan.Tier != plan.Concurrent || lucky.Plan.HasLockstep() {
		return lucky
	}
	raced := newTotals()
	err := g.raceInLockstep(ctx, raced, time.Now().Add(plainRaceTimeout))
	if err != nil || raced.failure == nil || raced.failure.Judgement.Verdict != checker.Violated {
		return lucky
	}
	if id := raced.failure.Judgement.Reason.Invariant; id != lucky.Judgement.Reason.Invariant && id != model.ExclusiveClaim {
		return lucky
	}
	return raced.failure
}

// spareMessages allow for calls that do not overlap. A run with few messages would spend its time on the start.
const spareMessages = 16

func (g *Campaign) runRace(ctx context.Context, b *sandbox.Sandbox, r *race, own *Totals) error {
	b.Discard()
	b.PlanFile.Note(r.plans[0].OneLine)
	messages := r.wanted - r.overlaps + min(spareMessages, r.wanted/8)
	result, j, err := judgeUntilClockIsSteady(&checker.Judge{}, func() (*run.Result, error) {
		result, err := run.InLockstep(goexit.While(ctx, r.plans[0]), b, r.plans, messages)
		if err == nil {
			err = context.Cause(ctx)
		}
		return result, err
	}, b.Discard)
	if err != nil {
		return err
	}
	result.History.Seed = g.Config.Seed
	r.idle = !result.Raced && r.overlaps == 0
	r.overlaps += result.Overlaps
	g.progress.races.Add(int64(result.Overlaps))
	j.Counts.Plans = 0 // the report counts races apart from plans
	own.tally.Counts.Add(j.Counts)
	own.tally.Effects.Add(j.Effects)
	own.tally.noteExcused(result.History, &j)
	if j.Verdict != checker.Pass {
		own.failure = &diagnose.Failure{Plan: r.planOf(result, j.Reason), Result: result, Judgement: j}
	}
	// The messages have taken the plans in turn. The next run goes on where this one has stopped.
	turns := len(result.Messages) % len(r.plans)
	r.plans = slices.Concat(r.plans[turns:], r.plans[:turns])
	return nil
}

// planOf returns the plan of the message that a reason is about, or else the first one.
func (r *race) planOf(result *run.Result, reason *checker.Reason) *plan.Plan {
	if reason == nil {
		return r.plans[0]
	}
	shown := result.History.Operations[max(reason.WrongOperation, reason.ShownBy)-1]
	message := max(slices.Index(result.Messages, shown.Key), 0)
	return r.plans[message%len(r.plans)]
}

func lockstepOf(pairs []*race, why string) *checker.Lockstep {
	l := &checker.Lockstep{}
	for _, pair := range pairs {
		if pair.idle {
			continue
		}
		if l.Pairs == 0 || pair.overlaps < l.Least {
			l.Least = pair.overlaps
		}
		l.Pairs++
		l.Overlaps += pair.overlaps
	}
	if l.Least < checker.EnoughOverlaps {
		l.Why = why
	}
	return l
}
