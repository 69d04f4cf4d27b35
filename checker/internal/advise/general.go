package advise

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file has the advice for a finding that no special rule explains. It follows from the finding's cell alone.

// Complete fills in the remedy and the line that the special rules have left empty.
func (a Advice) Complete(l *deliverylog.Log, m *messagelog.Message, violated model.InvariantID) Advice {
	// If a rule knows the bug of a loop and names no line, the bug is in its settings or in its calls to the broker.
	isOutsideRequests := l.OfLoop() && a.Remedy != ""
	if a.Remedy == "" {
		a = a.inGeneral(generalRemedy(l, violated))
	}
	if a.Line == "" && !isOutsideRequests {
		a.Line = decidingLine(l, m, violated)
	}
	return a.withMissingTopic(l)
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

func generalRemedy(l *deliverylog.Log, violated model.InvariantID) Advice {
	causes := messagelog.CausesIn(l)
	switch {
	case violated == model.KeyOrderKept:
		return Remedy("finish each message of a key before you begin the next one, also after an error.")
	case violated == model.EveryCallReturns:
		return Remedy("pass the context to everything that waits.")
	case l.OfRelay():
		return Remedy("publish only committed rows, mark a row only after the broker has confirmed it, and try again after each error.")
	case violated == model.AtMostOneEffect:
		return Remedy(remedyOfRepeat(l, causes))
	case violated == model.NoLostEffect && l.OfLoop():
		return Remedy("commit or acknowledge a message only after its effect, and try it again after each error.")
	case violated == model.NoLostEffect:
		return Remedy(remedyOfLoss(causes))
	case causes.Include(model.CrashedWorker):
		return Remedy("give each claim a lease, after which another worker takes the message over.").withSafeClaim()
	}
	return Remedy("release the claim after each failure, and give it a lease in case that fails, too. Acknowledge a message that is done.").withSafeClaim()
}

func remedyOfRepeat(l *deliverylog.Log, causes messagelog.Causes) string {
	switch {
	case causes.Include(model.ExpiredLease) && l.Has(deliverylog.EffectApplied):
		return "let each write after the claim check that the claim is still yours. Save the result also if the key is free."
	case causes.Include(model.ExpiredLease):
		return "let each write after the claim check that the claim is still yours."
	case causes.Include(model.Race) && !l.Has(deliverylog.Statement):
		return "check and claim the message in one atomic step, such as under one mutex."
	case causes.Include(model.Race):
		return "check and claim the message in one atomic step, such as an INSERT under a unique index or SET NX."
	case causes.Include(model.StoreError):
		return "return an error if the store cannot say whether the message is new, and save the record in one transaction with the effect."
	case causes.Include(model.Shutdown):
		return "save the record in one transaction with the effect, or else with context.WithoutCancel."
	case len(causes) > 0:
		return "save the record in one transaction with the effect, or give the effect an idempotency key."
	}
	return "record each message under its own id, and keep that record for as long as the message can come again."
}

func remedyOfLoss(causes messagelog.Causes) string {
	switch {
	case slices.Equal(causes, messagelog.Causes{model.Race}):
		return "change shared data in one statement or under a lock, and acknowledge a duplicate only when the work is done."
	case len(causes) > 0:
		return "mark and acknowledge a message only after its effect, and return each error."
	}
	return "acknowledge a message only after its effect, and skip it only if its whole id is marked as done."
}

// decidingLine returns the line of the step on which the verdict rests. For a repeat, that is the check before the last effect.
// Otherwise it is the message's last step, after which the code acknowledged or refused it. It is never the effect's own call, so
// code in memory has no such line.
func decidingLine(l *deliverylog.Log, m *messagelog.Message, violated model.InvariantID) string {
	steps := slices.DeleteFunc(tell.Events(l), func(e messagelog.Step) bool {
		canDecide := e.IsRequest() || e.What == deliverylog.StatusWritten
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
