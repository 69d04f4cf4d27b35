package plan

import (
	"slices"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
)

// The plans of this file differ from a given one in one thing. If they end alike, that thing does not matter.

// disturbance is a kind of fault, a step that is one by itself, or a race in lockstep.
type disturbance struct {
	fault      Fault
	verb       Verb
	isLockstep bool
}

// disturbancesOf counts a held request as a stall, and a failed effect as a lost request for it.
func disturbancesOf(s Step) (all []disturbance) {
	if s.Verb == ClockStep || s.Verb == CrashStep || s.Verb == ServerCrashStep {
		return []disturbance{{verb: s.Verb}}
	}
	if s.Fault != NoFault {
		all = append(all, disturbance{fault: s.Fault})
	}
	if s.Held > 0 {
		all = append(all, disturbance{fault: Stall})
	}
	if s.FailedEffect > 0 {
		all = append(all, disturbance{fault: EffectRequestLost})
	}
	if s.Lockstep {
		all = append(all, disturbance{isLockstep: true})
	}
	return all
}

// WithoutEachDisturbance returns the controls for each kind of fault or pause that a plan for deliveries has. Without its fault, a
// delivery may finish its message, so that the other faults find no work. So a second control lacks that whole delivery.
func WithoutEachDisturbance(p *Plan) (controls []*Plan) {
	for _, d := range p.disturbances() {
		controls = append(controls, d.leftOutOf(p))
		rest := slices.DeleteFunc(slices.Clone(p.Steps), func(s Step) bool {
			return s.Verb == model.Deliver && s.Batch == 0 && slices.Contains(disturbancesOf(s), d)
		})
		if len(rest) < len(p.Steps) && slices.ContainsFunc(rest, func(s Step) bool { return s.Verb == model.Deliver }) {
			controls = append(controls, With(p, rest))
		}
	}
	return controls
}

// InSeparateProcesses gives each worker of a handler's plan a process of its own.
func InSeparateProcesses(p *Plan) *Plan {
	steps := slices.Clone(p.Steps)
	for i := range steps {
		steps[i].Shared = false
	}
	return With(p, steps)
}

// HasLonePause reports whether a plan for deliveries has one kind of pause, and no other disturbance.
func (p *Plan) HasLonePause() bool {
	kinds := p.disturbances()
	return len(kinds) == 1 && (kinds[0].fault == Stall || kinds[0].isLockstep || kinds[0].verb == ClockStep)
}

func (p *Plan) disturbances() (kinds []disturbance) {
	for _, step := range p.Steps {
		kinds = wording.AppendNew(kinds, disturbancesOf(step)...)
	}
	return kinds
}

func (d disturbance) leftOutOf(p *Plan) *Plan {
	var steps []Step
	for _, s := range p.Steps {
		switch {
		case !slices.Contains(disturbancesOf(s), d):
			steps = append(steps, s)
		case d.isLockstep:
			s.Lockstep = false
			steps = append(steps, s)
		case s.Verb != d.verb && s.Verb != DeliveryFaultStep:
			steps = append(steps, s.without(d.fault))
		}
	}
	return With(p, steps)
}

func (s Step) without(f Fault) Step {
	if f == EffectRequestLost {
		s.FailedEffect = 0
	}
	if f == Stall {
		s.Held = 0
	}
	if f == s.Fault {
		s.Fault = NoFault
		s.Point = ""
		s.When = ""
		s.Request, s.Statement = 0, 0
		s.HitsRetries, s.HoldsNext = false, false
		s.Renewal = ""
	}
	if s.Request == 0 && s.Held == 0 && s.Verb != NextStep {
		s.Sent = RequestName{}
	}
	return s
}

// AtEachRequest returns the plans in which one step holds or breaks another request of its call, up to a number.
func AtEachRequest(p *Plan, requests int) (moved []*Plan) {
	for i, s := range p.Steps {
		for n := 1; n <= requests && s.CountsRequests(); n++ {
			steps := slices.Clone(p.Steps)
			step := &steps[i]
			step.Sent = RequestName{}
			if s.Held > 0 {
				step.Held = n
			} else {
				step.Request = n
			}
			moved = append(moved, With(p, steps))
		}
	}
	return moved
}

// CountsRequests reports whether the step finds its place by the number of a request.
func (s Step) CountsRequests() bool { return s.Held > 0 || (s.Request > 0 && s.Point == "") }

// IsSchedule reports whether the plan moves calls one request at a time.
func (p *Plan) IsSchedule() bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Stepwise })
}

// SplitSchedule returns the plan up to the last call that begins stepwise, and the steps after that.
func (p *Plan) SplitSchedule() (start *Plan, moves []Step) {
	end := 0
	for i, s := range p.Steps {
		if s.Stepwise {
			end = i + 1
		}
	}
	return With(p, slices.Clone(p.Steps[:end])), p.Steps[end:]
}

// SearchedAgain is for the failure of a replay whose own plan has passed.
const SearchedAgain = "The plan of EFFECTONCE_PLAN passed. But it counts requests, and yours may have changed, so the kit searched again from its start."
