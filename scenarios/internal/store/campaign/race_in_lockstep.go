package campaign

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// racedPair is a plan in lockstep, with what its runs have shown.
type racedPair struct {
	plan     *plan.Plan
	overlaps int
	idle     bool // a worker has no call to make, for example because it lacks a claim
}

// turnsInVain is how many runs in a row may have no overlap at all. A busy machine has one within a few.
const turnsInVain = 200

// raceInLockstep is the pair search of a store in the test's process. Each pair runs once, and then again until it has overlapped
// often enough or the time is over. The pairs take turns, so that a run that is cut short has seen them all.
func (g *Campaign) raceInLockstep(ctx context.Context, total *Totals, until time.Time) (err error) {
	if g.Target.Upstream != "" || !g.Config.HasTier(plan.Concurrent) || !g.Config.Shard.IsFirst() || g.spoiled {
		return nil
	}
	if (g.waits() || g.isSlow()) && !g.Config.Complete { // one run of a pair would take longer than the budget
		return nil
	}
	plans, gap := handwritten.InLockstep(g.Planner.Profile)
	if gap != "" {
		total.gaps = append(total.gaps, gap)
	}
	var all []*racedPair
	for _, p := range plans {
		all = append(all, &racedPair{plan: p})
	}
	b, why := g.newSandbox(), "the time budget ended"
	defer func() {
		total.lockstep = lockstepOf(all, why)
		err = errors.Join(err, b.Close(context.WithoutCancel(ctx)))
	}()
	inVain, overlapped := 0, false
	for runs, open := 0, slices.Clone(all); len(open) > 0 && (runs < len(all) || time.Now().Before(until)); runs++ {
		if runs == len(all) && !overlapped && !worker.HasTwoCores() || inVain == turnsInVain {
			why = "two goroutines never ran at the same moment; the test needs two cores, and GOMAXPROCS above 1"
			return nil
		}
		pair, before := open[0], open[0].overlaps
		if err := g.racePair(ctx, b, pair, total); err != nil {
			return err
		}
		if total.failure != nil {
			g.preferPlainRace(ctx, b, all[0], total)
			return nil
		}
		if inVain++; pair.overlaps > before {
			inVain, overlapped = 0, true
		}
		if open = open[1:]; !pair.idle && pair.overlaps < checker.EnoughOverlaps {
			open = append(open, pair)
		}
	}
	if len(all) == 0 || !time.Now().Before(until) {
		return nil
	}
	return g.raceFirstPairLonger(ctx, b, all[0], total)
}

// The first pair is two claims of a new message. It needs no wait, and its gap may be only an Unlock before a Lock.
const firstPairOverlaps, firstPairLimit = 10 * checker.EnoughOverlaps, 2 * time.Second

func (g *Campaign) raceFirstPairLonger(ctx context.Context, b *sandbox.Sandbox, first *racedPair, total *Totals) (err error) {
	until := time.Now().Add(firstPairLimit)
	for err == nil && total.failure == nil && first.overlaps < firstPairOverlaps && time.Now().Before(until) {
		err = g.racePair(ctx, b, first, total)
	}
	return err
}

// A gap of nanoseconds takes many races. The violation is certain by then, so the search for a plainer one is bounded in time, too.
const plainOverlaps, plainLimit = 50 * checker.EnoughOverlaps, 10 * time.Second

// preferPlainRace replaces a failure by one of two claims for a new message. A Begin that looks first and writes afterwards undoes
// whichever call hits its gap, but two owners show the mistake best.
func (g *Campaign) preferPlainRace(ctx context.Context, b *sandbox.Sandbox, plain *racedPair, total *Totals) {
	first := total.failure
	if first.Plan == plain.plan || !slices.ContainsFunc(first.Plan.Steps, func(s plan.Step) bool { return s.Lockstep && s.Verb.Claims() }) {
		return
	}
	for until := time.Now().Add(plainLimit); total.failure == first && plain.overlaps < plainOverlaps && time.Now().Before(until); {
		if g.racePair(ctx, b, plain, total) != nil {
			break // the first failure counts, whatever happens here
		}
	}
	if total.failure.Judgement.Verdict != checker.Violated {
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

func (g *Campaign) racePair(ctx context.Context, b *sandbox.Sandbox, pair *racedPair, total *Totals) error {
	b.Discard()
	r, j, err := runAndJudge(ctx, b, pair.plan, pair.plan.OneLine, &checker.Judge{})
	if err != nil {
		return err
	}
	r.History.Seed = g.Config.Seed
	pair.overlaps, pair.idle = pair.overlaps+r.Overlaps, !r.Raced && pair.overlaps == 0
	g.progress.races.Add(int64(r.Overlaps))
	j.Counts.Plans = 0 // the report counts the races by themselves
	total.tally.Counts.Add(j.Counts)
	total.tally.Effects.Add(j.Effects)
	total.tally.noteExcused(r.History, &j)
	if j.Verdict != checker.Pass {
		total.failure = &diagnose.Failure{Plan: pair.plan, Result: r, Judgement: j}
	}
	return nil
}

func lockstepOf(pairs []*racedPair, why string) *checker.Lockstep {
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
