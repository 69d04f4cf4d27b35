package target

import (
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// longWaits is how many times the longest wait of a random plan a plan from elsewhere may wait in real time.
const longWaits = 10

// Misfit finds a line of a plan that makes no sense with this target, and says why. Such a step would be skipped, and the plan
// would pass, or it would wait for days. The line is empty if the plan can run.
func (p Profile) Misfit(of *plan.Plan) (line, why string) {
	if of.Tier == plan.Handler || of.Tier == plan.Loop || of.Tier == plan.Relay {
		return "tier " + string(of.Tier), "this test has a store"
	}
	if of.Chaos != nil {
		for i, mode := range of.Chaos.EffectModes {
			if !slices.Contains(p.EffectModes(), mode) {
				return fmt.Sprintf("effect k%d %s", i+1, mode), "the store has no such effect"
			}
		}
	}
	now := time.Duration(0)
	for i := range of.Steps {
		s := &of.Steps[i]
		if s.Verb == plan.ClockStep {
			now += s.By
		}
		needsNetwork := s.Fault.AtRequest() && !s.Fault.IsError() && s.Fault != plan.ReplyLost
		switch {
		case s.IsCall() && s.Verb != model.External && !slices.Contains(p.Operations, s.Verb):
			return s.Line(), "the store has no such operation"
		case p.OnFile && needsNetwork:
			return s.Line(), "a file has no network"
		case s.OtherPayload && !p.Fingerprints:
			return s.Line(), "the store keeps no fingerprint"
		case s.Verb == plan.FloodStep && p.Plug == nil:
			return s.Line(), "a flood needs a store that names its functions"
		case s.Verb == plan.ClockStep && s.By < 0 && p.ServerClock:
			return s.Line(), "the server's clock cannot go back"
		case p.RealTime && now > max(longWaits*p.MaxWait(), 4*p.LongestWindow()):
			return s.Line(), fmt.Sprintf("the test would wait for %v, because the server's clock decides", now)
		}
	}
	return "", ""
}
