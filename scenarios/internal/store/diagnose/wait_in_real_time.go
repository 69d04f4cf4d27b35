package diagnose

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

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

func waits(p *plan.Plan) (sum time.Duration) {
	for _, s := range p.Steps {
		if s.Verb == plan.ClockStep {
			sum += s.By
		}
	}
	return sum
}

// failsInTime is [Shrinker.Fails] for a plan that has lost a wait. In real time, slow calls could stand in for that wait.
func (r *Shrinker) failsInTime(ctx context.Context, p *plan.Plan) (f *Failure) {
	result, _ := r.repeater.Repeat(ctx, func() (intime.Try, error) {
		f = nil
		if time.Now().Before(r.Until) {
			f = r.Fails(ctx, p)
		}
		if f == nil || r.ShortWhile == 0 {
			return intime.Try{}, nil
		}
		h := f.Result.History
		last := &h.Operations[len(h.Operations)-1]
		call := intime.Call{Planned: waits(p), Ended: h.Offset(max(last.CalledAt, last.ReturnedAt))}
		return intime.Try{IsLate: call.ReplacesWait(r.ShortWhile)}, nil
	})
	if result != intime.InTime {
		return nil
	}
	return f
}
