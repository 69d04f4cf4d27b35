package campaign

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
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

// racesInProcess reports whether the run has the lockstep.
func (g *Campaign) racesInProcess() bool {
	if g.Target.Upstream != "" || g.spoiled {
		return false
	}
	return g.Config.HasTier(plan.Concurrent) && g.Config.Shard.IsFirst()
}

// raceInLockstep looks for races in a store in the test's process: first in the pairs, then in the overtakings. Each of the two
// parts gets as much time as there is from now to until.
func (g *Campaign) raceInLockstep(ctx context.Context, total *Totals, until time.Time) error {
	if (g.waits() || g.isSlow()) && !g.Config.Complete { // one run of a pair would take longer than the budget
		return nil
	}
	plans := handwritten.InLockstep(g.Planner.Profile)
	timePerPart := time.Until(until)
	total.addGaps(plans.Gap)
	var pairs []*race
	for _, p := range plans.Pairs {
		pairs = append(pairs, &race{plans: []*plan.Plan{p}, wanted: checker.EnoughOverlaps})
	}
	why, err := g.racePairs(ctx, total, pairs, until)
	total.soFar.Lockstep = lockstepOf(pairs, why)
	if err != nil || total.soFar.Lockstep.Why != "" {
		return err
	}
	races := overtakingRaces(plans.Overtakings)
	why, err = g.raceInTurns(ctx, total, races, time.Now().Add(timePerPart))
	total.soFar.Overtakings = &checker.Overtakings{Why: why}
	for _, r := range races {
		total.soFar.Overtakings.Races += min(len(r.plans), r.overlaps)
	}
	return err
}

// racePairs runs each pair at least once, even if the time is over.
func (g *Campaign) racePairs(ctx context.Context, total *Totals, pairs []*race, until time.Time) (why string, err error) {
	err = g.raceOnce(ctx, total, pairs, time.Now().Add(plan.FarFuture))
	switch {
	case err != nil, len(pairs) == 0:
		why = timeIsOver
	case overlapsOf(pairs) == 0 && !worker.HasTwoCores():
		why = oneCore
	default:
		why, err = g.raceInTurns(ctx, total, pairs, until)
	}
	if failure := failureIn(err); failure != nil {
		return why, failedPlan{g.preferPlainRace(ctx, total, pairs[0], failure)}
	}
	if why == "" {
		pairs[0].wanted = firstPairOverlaps
		_, err = g.raceInTurns(ctx, total, pairs[:1], time.Now().Add(firstPairTimeout))
	}
	return why, err
}

// The first pair is two claims of a new message. It gets more overlaps, because it needs no wait, and because its gap may be as
// short as an Unlock before a Lock.
const firstPairOverlaps = 10 * checker.EnoughOverlaps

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
		if err := g.raceOnce(ctx, total, open, until); err != nil {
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
	_, err := g.inSandboxes(ctx, sandboxes, upTo(len(races), 0, until), func(b *sandbox.Sandbox, i int) error {
		return g.runRace(ctx, b, total, races[i])
	})
	return err
}

// It takes many races to hit a gap of nanoseconds.
const plainRaceOverlaps = 50 * checker.EnoughOverlaps

// preferPlainRace tries to replace a failure by a race between two claims of a new message. A Begin that reads first and writes
// afterwards undoes whichever call hits its gap, but two owners show the mistake best.
func (g *Campaign) preferPlainRace(ctx context.Context, total *Totals, plain *race, first *diagnose.Failure) *diagnose.Failure {
	if first.Plan == plain.plans[0] || !slices.ContainsFunc(first.Plan.Race(), func(s plan.Step) bool { return s.Verb.Claims() }) {
		return first
	}
	plain.wanted = plainRaceOverlaps
	_, err := g.raceInTurns(ctx, total, []*race{plain}, time.Now().Add(plainRaceTimeout))
	if plainer := failureIn(err); plainer != nil && plainer.Violated() {
		return plainer
	}
	return first
}

// orInLockstep replaces a random plan that has hit a race by luck. Such a plan hardly shrinks, because each cut makes the race rarer.
func (g *Campaign) orInLockstep(ctx context.Context, lucky *diagnose.Failure) *diagnose.Failure {
	if lucky.Plan.Tier != plan.Concurrent || lucky.Plan.HasLockstep() || !g.racesInProcess() {
		return lucky
	}
	raced := failureIn(g.raceInLockstep(ctx, newTotals(), time.Now().Add(plainRaceTimeout)))
	if raced == nil || !raced.Violated() {
		return lucky
	}
	if id := raced.Judgement.Reason.Invariant; id != lucky.Judgement.Reason.Invariant && id != model.ExclusiveClaim {
		return lucky
	}
	return raced
}

// spareMessages allow for calls that do not overlap. A run with few messages would spend its time on the start.
const spareMessages = 16

func (g *Campaign) runRace(ctx context.Context, b *sandbox.Sandbox, total *Totals, r *race) error {
	messages := r.wanted - r.overlaps + min(spareMessages, r.wanted/8)
	played, err := g.play(ctx, b, r.plans[0], playOptions{fresh: true, inTurn: r.plans[1:], messages: messages})
	if err != nil {
		return err
	}
	result := played.Result
	r.idle = !result.Raced && r.overlaps == 0
	r.overlaps += result.Overlaps
	total.addRaces(played, result.Overlaps)
	if !played.Passed() {
		played.Plan = r.planOf(result, played.Judgement.Reason)
		return failedPlan{played}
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
