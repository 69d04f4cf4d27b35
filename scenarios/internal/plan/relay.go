package plan

import (
	"fmt"
	"slices"
)

// Relay is the tier of plans for a team's outbox relay. Its workers are relays, and its keys are events.
const Relay Tier = "relay"

// The verbs of the relay tier. A [DeliveryFaultStep] hangs a fault on the publish of an event, or with Step.Request on a later
// request of the same relay.
const (
	WriteStep   Verb = "write"    // a writer writes the event; its fault happens at the commit
	FinishStep  Verb = "finish"   // a stalled writer goes on, with a fault or without
	CatchUpStep Verb = "catch-up" // the relays publish what they can; the first such step starts them
)

// PublishRefused says that the broker refuses Step.Rounds publishes of the event.
const PublishRefused Fault = "publish-refused"

// checkRelay keeps the steps of the relay tier apart from all others.
func (s *Step) checkRelay(tier Tier) error {
	faults, isOwn := map[Verb][]Fault{
		WriteStep: {NoFault, Stall, ServerError, Crash}, FinishStep: {NoFault, ServerError, Crash}, CatchUpStep: {NoFault},
	}[s.Verb]
	switch {
	case tier != Relay && (isOwn || s.Fault == PublishRefused):
		return fmt.Errorf("only a plan of the tier %s can have %q", Relay, s.Line())
	case tier != Relay:
		return nil
	case s.Verb == ClockStep && s.By > 0:
		faults = []Fault{NoFault}
	case s.Verb == DeliveryFaultStep && s.Request > 0:
		faults = []Fault{RequestLost, ReplyLost, ServerError, Crash}
	case s.Verb == DeliveryFaultStep:
		faults = []Fault{PublishRefused, AckLost, Crash, Stall, ContextCancelled, Outage} // an outage lasts until a clock step has ended
	}
	if !slices.Contains(faults, s.Fault) {
		return fmt.Errorf("a plan for a relay cannot have the step %q", s.Line())
	}
	return nil
}
