// Package shrink makes a failing plan small. It serves stores, handlers and loops alike, because it knows only plans and a
// function that says whether one still fails.
package shrink

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Shrinker replaces Plan by smaller plans that fail in the same way.
type Shrinker struct {
	// Plan is the smallest failing plan so far.
	Plan *plan.Plan
	// FirstFailing runs candidates and returns the index of the first one that fails in the same way, or -1. That
	// candidate becomes Plan, so the function can keep its result. A candidate that cannot run does not fail.
	FirstFailing func(ctx context.Context, candidates []*plan.Plan) int
	// AtOnce is how many candidates FirstFailing gets at most. Plans that mostly wait can run side by side. Zero means one.
	AtOnce int
	// Until is the deadline for starting a candidate.
	Until time.Time

	calls int
}

// maxCalls ends the shrinking of fast plans at the same point on every machine.
const maxCalls = 400

// Pass tries one kind of change on the shrinker's plan.
type Pass func(ctx context.Context, s *Shrinker)

// Shrink drops steps and messages and runs the other passes, until that gains nothing or the time is over.
func (s *Shrinker) Shrink(ctx context.Context, others ...Pass) *plan.Plan {
	for before := -1; before != size(s.Plan) && !s.Spent(ctx); {
		before = size(s.Plan)
		DropSteps(ctx, s)
		dropStepsOfOneKey(ctx, s)
		for _, pass := range others {
			pass(ctx, s)
		}
	}
	return s.Plan
}

// size is what the shrinker brings down. Steps count most.
func size(p *plan.Plan) int { return 1000*len(p.Steps) + len(p.Print()) }

// Spent reports whether the shrinker starts no more candidates.
func (s *Shrinker) Spent(ctx context.Context) bool {
	return s.calls >= maxCalls || time.Now().After(s.Until) || ctx.Err() != nil
}

// Try keeps a candidate if it fails. nil is no candidate.
func (s *Shrinker) Try(ctx context.Context, p *plan.Plan) bool {
	return p != nil && s.keepFirst(ctx, []*plan.Plan{p}) == 0
}

func (s *Shrinker) keepFirst(ctx context.Context, candidates []*plan.Plan) int {
	if len(candidates) == 0 || s.Spent(ctx) {
		return -1
	}
	s.calls++
	i := s.FirstFailing(ctx, candidates)
	if i >= 0 {
		s.Plan = candidates[i]
	}
	return i
}

// sweep tries the variants of the plan from 0 to count. A variant is nil or simpler than the plan. After a gain the same
// number is tried again, because it names another variant of the new plan.
func (s *Shrinker) sweep(ctx context.Context, count func() int, variant func(n int) *plan.Plan) {
	for next := 0; next < count() && !s.Spent(ctx); {
		var candidates []*plan.Plan
		var numbers []int
		for ; next < count() && len(candidates) < max(1, s.AtOnce); next++ {
			if p := variant(next); p != nil {
				candidates = append(candidates, p)
				numbers = append(numbers, next)
			}
		}
		if i := s.keepFirst(ctx, candidates); i >= 0 {
			next = numbers[i]
		}
	}
}
