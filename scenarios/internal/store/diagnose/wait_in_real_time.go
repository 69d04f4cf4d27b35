package diagnose

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// maxSlowRuns is how often a plan may have slow calls before it is given up.
const maxSlowRuns = 3

// waitLonger moves calls away from the instant at which a lease ends. In real time it is luck on which side of it they are,
// and a candidate that fails by luck misleads the search.
func (r *Shrinker) waitLonger(ctx context.Context) {
	if r.ShortWhile == 0 {
		return
	}
	longer := func(chosen func(at int) bool) *plan.Plan {
		steps := slices.Clone(r.best.Plan.Steps)
		for at := range steps {
			if steps[at].Verb == plan.ClockStep && chosen(at) {
				steps[at].By += r.ShortWhile
			}
		}
		return plan.With(r.best.Plan, steps)
	}
	if r.small.Try(ctx, longer(func(int) bool { return true })) {
		return
	}
	for at, s := range r.best.Plan.Steps {
		if s.Verb == plan.ClockStep {
			r.small.Try(ctx, longer(func(i int) bool { return i == at }))
		}
	}
}

// callsWereSlow reports whether the calls passed so much time that they can replace a wait. That happens on a busy machine, and
// only in real time.
func (r *Shrinker) callsWereSlow(f *Failure) bool {
	if r.ShortWhile == 0 {
		return false
	}
	h := f.Result.History
	last := &h.Operations[len(h.Operations)-1]
	return h.Offset(max(last.CalledAt, last.ReturnedAt))-waits(f.Plan) >= r.ShortWhile
}

func waits(p *plan.Plan) (sum time.Duration) {
	for _, s := range p.Steps {
		if s.Verb == plan.ClockStep {
			sum += s.By
		}
	}
	return sum
}

// withFastCalls repeats a failed plan until it fails with fast calls. Otherwise a plan could lose a wait that it needs.
func (r *Shrinker) withFastCalls(ctx context.Context, f *Failure) *Failure {
	for runs := 1; f != nil && r.callsWereSlow(f); runs++ {
		if runs == maxSlowRuns {
			return nil
		}
		f = r.failsOnce(ctx, f.Plan, true)
	}
	return f
}
