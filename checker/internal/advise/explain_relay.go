package advise

import (
	"fmt"

	"github.com/effectonce/effectonce/checker/internal/deliveries"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file words the violations of an outbox relay.

func explainPhantom(v *deliveries.Violation) (string, Advice) {
	sentence := fmt.Sprintf("%s was published, although its transaction never committed", v.Event)
	return sentence, NewRelay(v.Log, v.Events).OnPhantom(v.Event)
}

func explainNewID(v *deliveries.Violation) (string, Advice) {
	before, after := v.Event.FirstIn(v.Copy.Detail).Ids[v.Name], v.Copy.Ids[v.Name]
	return fmt.Sprintf("%s was published twice, and its %s changed from %q to %q", v.Event, wording.Escaped(v.Name), before, after),
		Shows("A consumer knows a duplicate by its id.").
			So("Make the id when the event is written, store it in the outbox row, and publish that one.")
}

func explainSpreadKey(v *deliveries.Violation) (string, Advice) {
	return fmt.Sprintf("%s and %s have the same key and lie in different partitions, so they have no order", v.Event, v.Later),
		Remedy("Publish with the event's key, and with a partitioner that hashes it.")
}

func explainOvertaking(v *deliveries.Violation) (string, Advice) {
	sentence := fmt.Sprintf("%s was published before %s, which has the same key and was committed before its write began", v.Later, v.Event)
	return sentence, NewRelay(v.Log, v.Events).OnOrder(v.Event, v.Later)
}

func explainUnpublished(v *deliveries.Violation) (string, Advice) {
	stalled, _ := v.Event.Last(deliverylog.LoopStalled)
	sentence := fmt.Sprintf("%s was committed, but not published within %s, nor after a restart of the relay", v.Event, wording.Escaped(stalled.Detail))
	return sentence, NewRelay(v.Log, v.Events).OnMissing(v.Event).And(RecoveryTimeCaveat)
}

func explainStalledRelay(v *deliveries.Violation) (string, Advice) {
	stalled, _ := v.Event.Last(deliverylog.LoopStalled)
	sentence := fmt.Sprintf("%s waited for %s although nothing was broken any more, and was published only after a restart of the relay",
		v.Event, wording.Escaped(stalled.Detail))
	return sentence, Shows(RecoveryTimeCaveat).So("Let the relay resume by itself, or return an error, so that its supervisor starts it again.")
}

func explainEndlessPublish(v *deliveries.Violation) (string, Advice) {
	overdue, _ := v.Event.Last(deliverylog.PublishedOnAndOn)
	sentence := fmt.Sprintf("%s was still published again and again after %s, although the broker had it and nothing was broken",
		v.Event, wording.Escaped(overdue.Detail))
	j := NewRelay(v.Log, v.Events)
	return sentence, Shows("The relay keeps finding its row. " + RecoveryTimeCaveat).
		So("After the broker's ack, take the row out of what the poll selects, whatever its status was.").At(j.pollFor(j.outboxWrites(v.Event)))
}
