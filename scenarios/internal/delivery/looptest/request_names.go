package looptest

import (
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// latestName names the consumer's latest request among those since the delivery began. The caller holds x.Mu.
func (d *delivery) latestName() plan.RequestName {
	name := d.to.latestName
	name.Nth -= d.namesBefore[name.Kind]
	return name
}

// isAtRequest reports whether a fault names the consumer's latest request. The caller holds x.Mu.
func (d *delivery) isAtRequest(f *fault) bool {
	if d.of.suite.usualKinds[f.Sent.Kind] {
		return f.Sent == d.latestName()
	}
	return f.Request == d.to.requests-d.before
}

// learnRequestNames keeps the names whose kind each message of the first plan can have had. The caller holds x.Mu.
func (x *execution) learnRequestNames() {
	s := x.suite
	s.sent, s.usualKinds = x.sent, map[string]bool{}
	for kind, times := range x.allNames {
		s.usualKinds[kind] = times >= len(x.Plan.Keys)
	}
}

// withRequestName names the request of a scene's last step. Its number remains for a consumer that does not send it.
func (s *suite) withRequestName(byNumber playscenes.Scene) playscenes.Scene {
	steps := slices.Clone(byNumber.Plan.Steps)
	last := &steps[len(steps)-1]
	last.Sent = s.sent[last.Request]
	if !s.usualKinds[last.Sent.Kind] {
		return byNumber
	}
	byName := byNumber.With(plan.With(byNumber.Plan, steps))
	byName.Otherwise = &byNumber
	return byName
}
