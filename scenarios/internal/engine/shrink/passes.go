package shrink

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// DropSteps leaves out runs of steps, long ones first.
func DropSteps(ctx context.Context, s *Shrinker) {
	s.dropRuns(ctx, func() int { return len(s.Plan.Steps) }, func(from, to int) *plan.Plan {
		return plan.With(s.Plan, slices.Concat(s.Plan.Steps[:from], s.Plan.Steps[to:]))
	})
}

// DropMessages leaves out runs of messages with their steps, long ones first.
func DropMessages(ctx context.Context, s *Shrinker) {
	s.dropRuns(ctx, func() int { return len(s.Plan.Keys) }, func(from, to int) *plan.Plan {
		return plan.OnlyKeys(s.Plan, func(key int) bool { return key <= from || key > to })
	})
}

// dropRuns removes halves of a list, then quarters, and so on. One element always stays.
func (s *Shrinker) dropRuns(ctx context.Context, length func() int, without func(from, to int) *plan.Plan) {
	for run := (length() + 1) / 2; run >= 1; run /= 2 {
		s.sweep(ctx, func() int { return (length() + run - 1) / run }, func(n int) *plan.Plan {
			if run >= length() {
				return nil
			}
			return without(n*run, min((n+1)*run, length()))
		})
	}
}

// maxKeysDropped leaves calls for the other passes if a failure needs thousands of messages.
const maxKeysDropped = 20

// dropStepsOfOneKey leaves out all steps of one message, because a claim and its completion may be needless only together.
func dropStepsOfOneKey(ctx context.Context, s *Shrinker) {
	keys := min(len(s.Plan.Keys), maxKeysDropped)
	if keys < 2 {
		return
	}
	s.sweep(ctx, func() int { return keys }, func(n int) *plan.Plan {
		fewer := slices.DeleteFunc(slices.Clone(s.Plan.Steps), func(step plan.Step) bool { return step.Key == keys-n })
		if len(fewer) == 0 || len(fewer) == len(s.Plan.Steps) {
			return nil
		}
		return plan.With(s.Plan, fewer)
	})
}

// SimplifySteps tries each change on each step. A change makes a step simpler or leaves it alone.
func SimplifySteps(changes ...func(*plan.Step)) Pass {
	return func(ctx context.Context, s *Shrinker) {
		s.sweep(ctx, func() int { return len(s.Plan.Steps) * len(changes) }, func(n int) *plan.Plan {
			at := n / len(changes)
			simpler := s.Plan.Steps[at]
			changes[n%len(changes)](&simpler)
			if simpler == s.Plan.Steps[at] {
				return nil
			}
			return plan.With(s.Plan, slices.Replace(slices.Clone(s.Plan.Steps), at, at+1, simpler))
		})
	}
}

// Rewrite applies a change to the whole plan for as long as the result fails. The change returns nil if it has nothing to do.
func Rewrite(change func(*plan.Plan) *plan.Plan) Pass {
	return func(ctx context.Context, s *Shrinker) {
		s.sweep(ctx, func() int { return 1 }, func(int) *plan.Plan { return change(s.Plan) })
	}
}

// JoinClockSteps adds adjacent clock steps together.
func JoinClockSteps(ctx context.Context, s *Shrinker) {
	s.sweep(ctx, func() int { return len(s.Plan.Steps) - 1 }, func(at int) *plan.Plan {
		steps := s.Plan.Steps
		if steps[at].Verb != plan.ClockStep || steps[at+1].Verb != plan.ClockStep {
			return nil
		}
		joined := slices.Concat(steps[:at], steps[at+1:])
		joined[at].By += steps[at].By
		return plan.With(s.Plan, joined)
	})
}
