package handlertest

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// broker says how messages can reach the code. A [Loop] has the limits of its real broker, and a handler has [anyBroker].
type broker interface {
	// overlaps reports whether two consumers can have two messages at once. Messages with the same key share a partition.
	overlaps(haveSameKey bool) bool
	// marksRedelivery reports whether the code can tell a redelivery from the first delivery.
	marksRedelivery() bool
	// place reserves partitions and offsets for the messages of a plan.
	place(p *plan.Plan, m mode, in *lane) offsetPlan
	// consumerFor returns a running consumer that can get the message of a step.
	consumerFor(context.Context, *execution, *plan.Step) (*consumer, error)
	// whySearchEnds returns an error for a violation that the kit's stand-in for the broker may have caused.
	whySearchEnds(*playscenes.Outcome) error
}

// The arguments of [broker.overlaps].
const sameKey, otherKeys = true, false

// anyBroker may hand any message to any worker, at any time.
type anyBroker struct{}

func (anyBroker) overlaps(bool) bool                       { return true }
func (anyBroker) marksRedelivery() bool                    { return false }
func (anyBroker) place(*plan.Plan, mode, *lane) offsetPlan { return offsetPlan{} }
func (anyBroker) whySearchEnds(*playscenes.Outcome) error  { return nil }

func (anyBroker) consumerFor(ctx context.Context, x *execution, step *plan.Step) (*consumer, error) {
	return x.consumer(ctx, step)
}

// waitsForItsTurn reports whether the real broker would hold a message back, because it has handed out another one.
func (x *execution) waitsForItsTurn(s *plan.Step) bool {
	return slices.ContainsFunc(x.begunDeliveries(), func(d *delivery) bool {
		k := d.parts[0].message
		isOther := k != s.Key || d.step.Nonce != s.Nonce
		if !isOther || x.suite.broker.overlaps(k == s.Key) {
			return false
		}
		return !d.IsOver() || !x.happened(k, deliverylog.Acknowledged)
	})
}
