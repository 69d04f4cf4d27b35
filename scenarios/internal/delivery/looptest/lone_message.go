package looptest

import (
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A delivery usually begins when the loop names its message. So the delivery of faultedMessage lacks some requests without an id:
// those for a whole batch, those that fill a cache, and those that all messages of a batch send at once. If a new consumer has
// received only one message, each request belongs to that one. The point before-begin makes a fault count requests in this way.

func lonePath() path {
	return path{name: " for a message that came alone", steps: "publish k1", message: 1, delivery: 1, isLone: true}
}

// beginLoneDelivery is called at each request. The caller holds x.Mu.
func (x *execution) beginLoneDelivery(c *consumer) {
	if len(x.messages) == 0 || x.hasBegun() {
		return
	}
	m := x.messages[0]
	learnsPath := x.learns != nil && x.learns.isLone
	hasFaultOnPath := slices.ContainsFunc(m.faults, func(f *fault) bool { return f.Point == plan.BeforeBegin })
	if (learnsPath || hasFaultOnPath) && c.Client.Received() != "" {
		x.deliver(c, m)
	}
}

// isUnnamed reports whether a lone delivery has begun, and the loop has yet to name its message. The caller holds x.Mu.
func (d *delivery) isUnnamed() bool { return d.firstRequest == "" && !d.isReceived }

// needsLonePath reports whether the clean path lacks the latest request, or has it under another message. The caller holds x.Mu.
func (d *delivery) needsLonePath(s *instance.Stop) bool {
	if s.IsIncidental {
		return false
	}
	if d.isUnnamed() && !s.IsPreamble() { // a BEGIN is the same for each message
		return true
	}
	return !hasKind(d.execution.suite.cleanPath().requests, d.latestName())
}

func (s *suite) hasLonePlaces() bool {
	return slices.ContainsFunc(s.branches, func(p path) bool { return p.isLone && len(p.requests) > 0 })
}
