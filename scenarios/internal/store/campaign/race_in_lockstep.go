package campaign

import (
	"cmp"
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
	plans    []*plan.Plan // the one whose turn is next comes first
	wanted   int          // overlaps
	overlaps int
	idle     bool // a worker has no call to make, for example because it lacks a claim
}

func (r *race) isOver() bool { return r.idle || r.overlaps >= r.wanted }

// Why races end early.
const (
	timeIsOver = "the time budget ended"
	oneCore    = "two goroutines never ran at the same moment; the test needs two cores, and GOMAXPROCS above 1"
)

// runsInVain is how many runs in a row may have no overlap at all. A busy machine has one within a few.
const runsInVain = 200

// raceInLockstep is the search of a store in the test's process: first the pairs, then the overtakings. Each part has the time
// from now to until.
func (g *Campaign) raceInLockstep(ctx context.Context, total *Totals, until time.Time) error {
	if g.Target.Upstream != "" || !g.Config.HasTier(plan.Concurrent) || !g.Config.Shard.IsFirst() || g.spoiled {
		return nil
	}
	if (g.waits() || g.isSlow()) && !g.Config.Complete { // one run of a pair would take longer than the budget
		return nil
	}
	plans, limit := handwritten.InLockstep(g.Planner.Profile), time.Until(until)
	if plans.Gap != "" {
		total.gaps = append(total.gaps, plans.Gap)
	}
	if err := g.racePairs(ctx, total, plans.Pairs, until); err != nil || total.failure != nil || total.lockstep.Why != "" {
		return err
	}
	races := overtakingRaces(plans.Overtakings)
	why, err := g.raceInTurns(ctx, total, races, time.Now().Add(limit))
	total.overtakings = &checker.Overtakings{Why: why}
	for _, r := range races {
		total.overtakings.Races += min(len(r.plans), r.overlaps)
	}
	return err
}

// racePairs runs each pair at least once, also after its time.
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
	_, err = g.raceInTurns(ctx, total, pairs[:1], time.Now().Add(firstPairLimit))
	return err
}

// The first pair is two claims of a new message. It needs no wait, and its gap may be only an Unlock before a Lock.
const firstPairOverlaps, firstPairLimit = 10 * checker.EnoughOverlaps, 2 * time.Second

// A store can have over a thousand overtakings, and several of them show the same bug. So they share their overlaps. Most gaps are in
// a claim, which gets more of them.
const (
	overlapsOfOvertakings = 30 * checker.EnoughOverlaps
	weightOfClaim         = 4
)

func overtakingRaces(groups [][]*plan.Plan) (all []*race) {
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
		each := weightOf(group) * overlapsOfOvertakings / weights
		each = min(max(each, 1), checker.EnoughOverlaps)
		// The runs of one race wait for a lease one after the other, so no race gets more of them than a pair.
		for plans := range slices.Chunk(group, checker.EnoughOverlaps/each) {
			all = append(all, &race{plans: plans, wanted: len(plans) * each})
		}
	}
	return all
}

// raceInTurns runs each race until it has overlapped often enough, and says why it has stopped earlier. The races take turns, so
// that a run that is cut short has seen them all.
func (g *Campaign) raceInTurns(ctx context.Context, total *Totals, races []*race, until time.Time) (why string, err error) {
	for inVain := 0; inVain < runsInVain; {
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
		inVain += len(open)
		if overlapsOf(open) > before {
			inVain = 0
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
				taken.Store(int64(len(races)))
				return err
			}
		}
		return nil
	})
}

// A gap of nanoseconds takes many races. The violation is certain by then, so the search for a plainer one is bounded in time, too.
const plainOverlaps, plainLimit = 50 * checker.EnoughOverlaps, 10 * time.Second

// preferPlainRace replaces a failure by one of two claims for a new message. A Begin that looks first and writes afterwards undoes
// whichever call hits its gap, but two owners show the mistake best.
func (g *Campaign) preferPlainRace(ctx context.Context, plain *race, total *Totals) {
	first := total.failure
	if first.Plan == plain.plans[0] || !slices.ContainsFunc(first.Plan.Race(), func(s plan.Step) bool { return s.Verb.Claims() }) {
		return
	}
	total.failure, plain.wanted = nil, plainOverlaps
	_, _ = g.raceInTurns(ctx, total, []*race{plain}, time.Now().Add(plainLimit)) // the first failure counts, whatever happens here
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
	if g.raceInLockstep(ctx, raced, time.Now().Add(plainLimit)) != nil || raced.failure == nil || raced.failure.Judgement.Verdict != checker.Violated {
		return lucky
	}
	if id := raced.failure.Judgement.Reason.Invariant; id != lucky.Judgement.Reason.Invariant && id != model.ExclusiveClaim {
		return lucky
	}
	return raced.failure
}

// spareMessages allow for calls that do not overlap. A run with few messages would spend its time on the start.
const spareMessages = 16

func (g *Campaign) runRace(ctx context.Context, b *sandbox.Sandbox, one *race, own *Totals) error {
	b.Discard()
	b.PlanFile.Note(one.plans[0].OneLine)
	messages := one.wanted - one.overlaps + min(spareMessages, one.wanted/8)
	r, j, err := judgeUntilClockIsSteady(&checker.Judge{}, func() (*run.Result, error) {
		r, err := run.InLockstep(goexit.While(ctx, one.plans[0]), b, one.plans, messages)
		return r, cmp.Or(err, context.Cause(ctx))
	}, b.Discard)
	if err != nil {
		return err
	}
	r.History.Seed = g.Config.Seed
	one.idle = !r.Raced && one.overlaps == 0
	one.overlaps += r.Overlaps
	g.progress.races.Add(int64(r.Overlaps))
	j.Counts.Plans = 0 // the report counts the races by themselves
	own.tally.Counts.Add(j.Counts)
	own.tally.Effects.Add(j.Effects)
	own.tally.noteExcused(r.History, &j)
	if j.Verdict != checker.Pass {
		own.failure = &diagnose.Failure{Plan: one.planOf(r, j.Reason), Result: r, Judgement: j}
	}
	turns := len(r.Messages) % len(one.plans)
	one.plans = slices.Concat(one.plans[turns:], one.plans[:turns])
	return nil
}

// planOf returns the plan of the message that a reason is about, or else the first one.
func (r *race) planOf(result *run.Result, reason *checker.Reason) *plan.Plan {
	if reason == nil {
		return r.plans[0]
	}
	shown := result.History.Operations[max(reason.WrongOperation, reason.ShownBy)-1]
	return r.plans[max(slices.Index(result.Messages, shown.Key), 0)%len(r.plans)]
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
		l.Pairs, l.Overlaps = l.Pairs+1, l.Overlaps+pair.overlaps
	}
	if l.Least < checker.EnoughOverlaps {
		l.Why = why
	}
	return l
}
