package diagnose

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// waitAsRecorded replaces the real time that slow calls and filler have passed by waits. Dropping the filler would not work,
// because the plan needs its time. It first keeps only the calls for the violated messages, and then also the steps without a
// message, such as a prune or a crash.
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
	for _, withoutMessage := range []bool{false, true} {
		keep := func(s plan.Step) bool { return s.Key == 0 && withoutMessage || s.Key != 0 && violated[s.Key] }
		// A store can act at the start of a slow call or at its end.
		for _, p := range []*plan.Plan{r.withAmpleWaits(keep), r.withRecordedWaits(keep, false), r.withRecordedWaits(keep, true)} {
			if text := p.Print(); waits(p) > 0 && !tried[text] {
				if tried[text] = true; r.small.Try(ctx, p) {
					return
				}
			}
		}
	}
}

// canWaitAsRecorded reports whether calls can have passed the time that the plan needs. Interleaved calls get their whole waits.
func (r *Shrinker) canWaitAsRecorded() bool {
	return r.ShortWhile > 0 && r.best.Plan.Tier == plan.Stepped && !slices.ContainsFunc(r.best.Plan.Steps, func(s plan.Step) bool { return s.Stepwise })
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
	all := r.upToViolation(false).Steps
	starts := map[int]model.Instant{} // by step
	for i, at := range r.best.Result.Steps {
		o := &r.best.Result.History.Operations[i]
		if starts[at] = o.CalledAt; atEnd || at == len(all)-1 {
			starts[at] = max(o.CalledAt, o.ReturnedAt)
		}
	}
	var steps []plan.Step
	reached := model.NoInstant // by the waits so far
	for at, s := range all {
		if s.Verb == plan.ClockStep || !keep(s) {
			continue
		}
		switch start := starts[at]; {
		case reached == model.NoInstant:
			reached = start
		case start.Sub(reached) >= r.ShortWhile/10:
			steps = append(steps, plan.Step{Verb: plan.ClockStep, By: start.Sub(reached).Truncate(waitUnit) + waitUnit})
			reached = start
		}
		steps = append(steps, s)
	}
	// An error of unknown outcome may belong to any later time, until another call has returned.
	if first := slices.IndexFunc(steps, func(s plan.Step) bool { return s.Key != 0 }); first >= 0 && !r.violatedOperation().Known() {
		steps = append(steps, steps[first])
	}
	return plan.With(r.best.Plan, steps)
}
