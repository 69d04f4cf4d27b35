package diagnose

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// waitAsRecorded shrinks a plan that needs real time to pass. Slow calls and filler, the calls for other messages, may have passed
// that time, so dropping them would let the plan pass. They are replaced by waits instead.
//
// The first candidates keep only the calls for the violated messages. The next ones also keep the steps without a message, such as
// a prune or a crash.
func (r *Shrinker) waitAsRecorded(ctx context.Context) {
	if !r.canWaitAsRecorded() {
		return
	}
	violated := map[int]bool{}
	for _, id := range r.best.Judgement.Reason.Operations {
		if at := r.best.Result.Steps[id-1]; at >= 0 {
			violated[r.best.Plan.Steps[at].Key] = true
		}
	}
	tried := map[string]bool{}
	for _, keepsStepsWithoutMessage := range []bool{false, true} {
		keep := func(s plan.Step) bool {
			if s.Key == 0 {
				return keepsStepsWithoutMessage
			}
			return violated[s.Key]
		}
		// A store can act at the start of a slow call or at its end.
		candidates := []*plan.Plan{r.withAmpleWaits(keep), r.withRecordedWaits(keep, false), r.withRecordedWaits(keep, true)}
		for _, p := range candidates {
			text := p.Print()
			if waits(p) <= 0 || tried[text] {
				continue
			}
			tried[text] = true
			if r.small.Try(ctx, p) {
				return
			}
		}
	}
}

// canWaitAsRecorded reports whether calls can have passed the time that the plan needs. Interleaved calls get their whole waits.
func (r *Shrinker) canWaitAsRecorded() bool {
	isStepwise := func(s plan.Step) bool { return s.Stepwise }
	return r.ShortWhile > 0 && r.best.Plan.Tier == plan.Stepped && !slices.ContainsFunc(r.best.Plan.Steps, isStepwise)
}

// withAmpleWaits is withRecordedWaits with a longer last wait. Filler ends right after the instant that matters, so a slow call
// before the same wait would make the plan pass.
func (r *Shrinker) withAmpleWaits(keep func(plan.Step) bool) *plan.Plan {
	p := r.withRecordedWaits(keep, false)
	for at, s := range slices.Backward(p.Steps) {
		if s.Verb == plan.ClockStep {
			p.Steps[at].By += 2 * r.ShortWhile
			break
		}
	}
	return p
}

// waitUnit is what a measured wait is rounded up to.
const waitUnit = 10 * time.Millisecond

// withRecordedWaits returns the kept steps up to the violation, with waits that start each call when the history did. If atEnd is
// set, a call starts when it returned. The last call always does, because it has to come late enough.
func (r *Shrinker) withRecordedWaits(keep func(plan.Step) bool, atEnd bool) *plan.Plan {
	original := r.upToViolation(false).Steps
	starts := map[int]model.Instant{} // by step
	for i, at := range r.best.Result.Steps {
		o := &r.best.Result.History.Operations[i]
		starts[at] = o.CalledAt
		if atEnd || at == len(original)-1 {
			starts[at] = max(o.CalledAt, o.ReturnedAt)
		}
	}
	var steps []plan.Step
	reached := model.NoInstant // by the waits so far
	for at, s := range original {
		if s.Verb == plan.ClockStep || !keep(s) {
			continue
		}
		start := starts[at]
		switch {
		case reached == model.NoInstant:
			reached = start
		case start.Sub(reached) >= r.ShortWhile/10:
			steps = append(steps, plan.Step{Verb: plan.ClockStep, By: start.Sub(reached).Truncate(waitUnit) + waitUnit})
			reached = start
		}
		steps = append(steps, s)
	}
	// A call with an unknown outcome may take effect at any later time, until another call has returned. So the plan gets one more call.
	first := slices.IndexFunc(steps, func(s plan.Step) bool { return s.Key != 0 })
	if first >= 0 && !r.violatedOperation().Known() {
		steps = append(steps, steps[first])
	}
	return plan.With(r.best.Plan, steps)
}
