package plan

import "slices"

// IsFaultless reports whether the steps of a handler's plan only deliver messages one after the other, and let time pass.
func (p *Plan) IsFaultless() bool {
	return !slices.ContainsFunc(p.Steps, func(s Step) bool {
		isCrash := s.Verb == CrashStep || s.Verb == ServerCrashStep
		isHeld := s.Held > 0 || s.Stepwise || s.Lockstep
		fails := s.Fault != NoFault || s.FailedEffect > 0
		return fails || isCrash || isHeld
	})
}

// IsUndisturbed reports whether a handler's plan is a single delivery without a fault.
func (p *Plan) IsUndisturbed() bool { return len(p.Steps) <= 1 && p.IsFaultless() }

// SharesProcess reports whether two deliveries of a handler's plan run in one process.
func (p *Plan) SharesProcess() bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Shared })
}
