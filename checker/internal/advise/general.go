package advise

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file is for a finding that no rule explains. A guessed fix would sound as sure as a true one, so it gets a link instead.

// Complete fills in what the rules have left empty.
func (a Advice) Complete(l *deliverylog.Log, m *messagelog.Message, violated model.InvariantID) Advice {
	// If a rule knows the bug of a loop and names no line, the bug is in its settings or in its calls to the broker.
	isOutsideRequests := l.OfLoop() && a.Remedy != ""
	if a.Remedy == "" {
		a.Remedy = wording.CompareWith(patternOf(l))
		a.isGeneral = true
	}
	if a.Line == "" && !isOutsideRequests {
		a.Line = decidingLine(l, m, violated)
	}
	return a.withMissingTopic(l)
}

// patternOf returns the place in the manual that has right code of the same kind.
func patternOf(l *deliverylog.Log) string {
	switch {
	case l.OfRelay():
		return "patterns.md#outbox"
	case l.Has(deliverylog.OfMiddleware):
		return "patterns.md#idempotency-key"
	case l.Has(deliverylog.OfKind):
		return "events.md"
	case l.Has(deliverylog.JobBegins):
		return "jobs.md"
	case l.Has(deliverylog.KeyedEffect):
		return "patterns.md#provider-key"
	case l.Has(deliverylog.EffectApplied):
		return "patterns.md#claim-with-a-token"
	}
	return "patterns.md"
}

// withMissingTopic is for a loop that may only lack a topic which production has.
func (a Advice) withMissingTopic(l *deliverylog.Log) Advice {
	at := slices.IndexFunc(l.Events, func(e deliverylog.Event) bool { return e.What == deliverylog.TopicMissing })
	if at < 0 {
		return a
	}
	a.Remedy += " If production has that topic, create it when your loop starts in the test, " +
		"or let the client create it, as kgo.AllowAutoTopicCreation does."
	return a.And(fmt.Sprintf("The loop asked for the topic %q, which the test's broker does not have.", l.Events[at].Detail))
}

// decidingLine returns the line of the step on which the verdict rests. For a repeat, that is the check before the last effect.
// Otherwise it is the message's last step, after which the code acknowledged or refused it. It is never the effect's own call, so
// code in memory has no such line. Nor is it a request that has only stored a job.
func decidingLine(l *deliverylog.Log, m *messagelog.Message, violated model.InvariantID) string {
	storesJob := deliveriesThatStoreJobs(l, m)
	steps := slices.DeleteFunc(tell.Events(l), func(e messagelog.Step) bool {
		canDecide := (e.IsRequest() || e.What == deliverylog.StatusWritten) && !storesJob[messagelog.DeliveryOfEvent(&e)]
		return !canDecide || e.Source == "" || e.IsUnowned || e.ControlsTransaction()
	})
	own := slices.DeleteFunc(slices.Clone(steps), func(e messagelog.Step) bool { return e.Message != m.Number || e.IsCheck })
	wrong, _ := m.Repeats(l.Lease)
	if violated != model.AtMostOneEffect || len(wrong) == 0 {
		return cmp.Or(messagelog.Last(own).Source, messagelog.Last(steps).Source)
	}
	again := slices.DeleteFunc(slices.Clone(own), func(e messagelog.Step) bool { return e.Delivery != wrong[0].Second.Of })
	return cmp.Or(first(again).Source, messagelog.Last(own).Source)
}

func deliveriesThatStoreJobs(l *deliverylog.Log, m *messagelog.Message) map[messagelog.DeliveryID]bool {
	if !l.Has(deliverylog.JobBegins) {
		return nil
	}
	found := map[messagelog.DeliveryID]bool{}
	for _, t := range tracesOf(m) {
		if !t.IsJob && t.isClean() && t.changedData() {
			found[messagelog.DeliveryID{Message: m.Number, Number: t.Events[0].Delivery}] = true
		}
	}
	return found
}

// OnUnusualKey replaces the remedy for a message whose key some stores confuse with another one.
func OnUnusualKey(a Advice, l *deliverylog.Log) Advice {
	isPlain := func(e deliverylog.Event) bool {
		return e.What == deliverylog.UnusualKey && e.Detail == deliverylog.PlainKey
	}
	if slices.ContainsFunc(l.Events, isPlain) { // the other key names one of its records
		return a.So("Give each kind of record a prefix of its own, such as lock:KEY and result:KEY, or refuse such a key before the work.")
	}
	return a.So("Store each key byte for byte, in a column with a binary collation, or refuse it with an error before the work.")
}
