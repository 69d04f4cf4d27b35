package shrink

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// simplifySteps tries simpler variants of each step.
func (r *Shrinker) simplifySteps(ctx context.Context) {
	for i := 0; i < len(r.best.Plan.Steps) && !r.spent(ctx); i++ {
		for _, simpler := range simplerSteps(r.best.Plan.Steps, i) {
			r.try(ctx, plan.With(r.best.Plan, simpler))
			if i >= len(r.best.Plan.Steps) {
				break
			}
		}
	}
}

// simplerSteps returns the steps with simpler variants of step i.
func simplerSteps(steps []plan.Step, i int) [][]plan.Step {
	var all [][]plan.Step
	for _, change := range []func(*plan.Step){
		func(s *plan.Step) { s.Fault, s.Request, s.Commands = plan.NoFault, 0, 0 },
		func(s *plan.Step) {
			if s.Fault.AtRequest() {
				s.Fault, s.Commands = plan.ReplyLost, 0
			}
		},
		func(s *plan.Step) {
			if s.Fault.AtRequest() {
				s.Fault, s.Request, s.Commands = plan.Unseen, 0, 0
			}
		},
		func(s *plan.Step) { s.Held = 0 },
		func(s *plan.Step) { s.Cancelled = false },
		func(s *plan.Step) { s.Claim = plan.Latest },
		(*plan.Step).WithoutEdgeValues,
		func(s *plan.Step) {
			if s.Verb == model.BeginAs {
				s.Verb, s.Nonce = model.Begin, 0
			}
		},
		func(s *plan.Step) {
			if s.IsCall() && s.Worker > 1 {
				s.Worker--
			}
		},
		func(s *plan.Step) {
			if s.Verb == plan.ClockStep && s.By > time.Second {
				s.By = s.By.Truncate(time.Second)
			}
		},
	} {
		simpler := slices.Clone(steps)
		if change(&simpler[i]); simpler[i] != steps[i] {
			all = append(all, simpler)
		}
	}
	if i > 0 && steps[i].Verb == plan.ClockStep && steps[i-1].Verb == plan.ClockStep {
		joined := slices.Concat(steps[:i], steps[i+1:])
		joined[i-1].By += steps[i].By
		all = append(all, joined)
	}
	return all
}

// simplifyDurations makes each odd duration a plain one, wherever the plan has it. The clock often moves by exactly the
// length of a lease, so both have to change together.
func (r *Shrinker) simplifyDurations(ctx context.Context) {
	if r.ShortWhile > 0 {
		return // such durations are short, and a plain one would be waited for
	}
	var odd []time.Duration
	for _, s := range r.best.Plan.Steps {
		for _, d := range []time.Duration{s.Lease, s.By} {
			if d > 0 && (d%time.Second != 0 || d > 24*time.Hour && d%time.Hour != 0) && !slices.Contains(odd, d) {
				odd = append(odd, d)
			}
		}
	}
	for _, d := range odd {
		steps := slices.Clone(r.best.Plan.Steps)
		for i := range steps {
			if steps[i].Lease == d {
				steps[i].Lease = plainDuration
			}
			if steps[i].By == d {
				steps[i].By = plainDuration
			}
		}
		r.try(ctx, plan.With(r.best.Plan, steps))
	}
}

const plainDuration = 30 * time.Second

// shortenKeys cuts long keys that cannot be replaced by simple ones. Some stores cut or hash a key, so that two keys are
// equal only from a certain length on. All long keys get shorter by the same number of bytes.
func (r *Shrinker) shortenKeys(ctx context.Context) {
	longest := 0
	for _, k := range r.best.Plan.Keys {
		longest = max(longest, len(k.Consumer), len(k.ID))
	}
	for cut := longest / 2; cut > 0 && longest > shortKey; cut /= 2 {
		for r.try(ctx, plan.WithShorterKeys(r.best.Plan, cut, shortKey)) {
			longest -= cut
		}
	}
}

// shortKey is the length up to which a key is not worth shortening.
const shortKey = 40
