package advise

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/deliveries"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file words the violations of a handler.

func explainSurplus(v *deliveries.Violation) (string, Advice) {
	return "the data shows more than one effect: " + v.Of.Result.Detail, OnResult(v.Of, v.Log)
}

func explainRepeat(v *deliveries.Violation) (string, Advice) {
	m, l := v.Of, v.Log
	again, times := v.Repeat.Second, 0
	for _, e := range m.Effects {
		if e.Name == again.Name {
			times++
		}
	}
	sentence := fmt.Sprintf("the %s happened %d times", effectCalled(again.Name), times)
	if again.Transaction {
		sentence = fmt.Sprintf("%d transactions with the %s were committed", times, effectCalled(again.Name))
	}
	a := cmp.Or(OnRepeat(m, l, v.Repeat), Remedy(l.Advice))
	if l.OfLoop() && m.Result == nil {
		a = a.And("If your effects may happen twice, say so with scenarios.AtLeastOnce.")
	}
	return sentence, a
}

func effectCalled(name string) string {
	if name == "" {
		return "effect"
	}
	return fmt.Sprintf("effect %q", name)
}

func explainRefusedDuplicate(v *deliveries.Violation) (string, Advice) {
	status := v.Of.RefusalOfFinished(v.Repeat)
	return fmt.Sprintf("a duplicate of the finished message never got a 2xx, but %d until its record had expired", status), OnRefusedDuplicate()
}

func explainEarlyAck(v *deliveries.Violation) (string, Advice) {
	m, l := v.Of, v.Log
	switch {
	case m.Aside && m.Half:
		return "the message was put aside with half of its effect: " + m.Result.Detail,
			Remedy("Write all parts in one transaction, or undo the first part before the message becomes a dead letter.")
	case m.Aside:
		return "the handler put the message aside, although nothing had failed", Remedy(l.Advice)
	}
	sentence := sentenceOfEarlyAck(m, v.Name)
	a := OnLoss(m, l, v.Delivery, v.Name)
	if m.Overdue == "" {
		return sentence, cmp.Or(a, Remedy(l.Advice))
	}
	return sentence + ". That did not change within " + m.Overdue,
		a.And(HintOfDeadLetters(m) + "The kit cannot tell a lost job from one that waits for a slower sweeper. " +
			"If you have one, give it to the database with Cleanup, or state its period with RecoversWithin.")
}

func sentenceOfEarlyAck(m *messagelog.Message, effect string) string {
	switch {
	case m.Half:
		return "the message was acknowledged with half of its effect: " + m.Result.Detail
	case m.Kind != "" && m.HasShortResult():
		return "all events were acknowledged, but the result is wrong: " + m.Result.Detail
	case m.HasShortResult():
		return "the message was acknowledged, but the data lacks an effect: " + m.Result.Detail
	case slices.ContainsFunc(m.Effects, func(e messagelog.Effect) bool { return e.Name == effect }):
		return fmt.Sprintf("the message was acknowledged without its %s, which happened only because the message came once more", effectCalled(effect))
	case m.Overdue != "":
		return fmt.Sprintf("the message was acknowledged, but its %s is missing", effectCalled(effect))
	}
	return fmt.Sprintf("the message was acknowledged, but its %s never happened", effectCalled(effect))
}

// explainExhaustedPool is for a hang, and for a delivery that returns only because the kit has ended its context.
func explainExhaustedPool() (string, Advice) {
	return "the handler did not return, and each connection of its pool stayed in use",
		Shows("Earlier deliveries of that worker may have leaked them.").
			So("Scan each row of QueryRow, close the rows of each Query, and end each transaction, also after a failure.")
}

func explainHang(v *deliveries.Violation) (string, Advice) {
	if v.Log.Has(deliverylog.PoolExhausted) {
		return explainExhaustedPool()
	}
	return "the handler did not return, although its context had ended",
		Shows("Each worker stands for a process of its own, so a mutex belongs in the function that opens the handler.").
			So("Pass the context to everything that waits.")
}

func explainRefusal(v *deliveries.Violation) (string, Advice) {
	if v.Log.Has(deliverylog.PoolExhausted) {
		return explainExhaustedPool()
	}
	m := v.Of
	refusal := wording.Short(m.LastError)
	switch {
	case m.Half:
		return fmt.Sprintf("the message has half of its effect (%s), and the handler still returns %q", m.Result.Detail, refusal), Remedy(RemedyHalf)
	case m.HadEffect():
		return fmt.Sprintf("the effect has happened, but the handler still returns %q, so the message comes again and again", refusal),
			OnRefusal(m, v.Log)
	}
	return fmt.Sprintf("no worker has the message any more, but the handler still returns %q, and the effect never happened", refusal),
		OnRefusal(m, v.Log)
}

func explainMissingAck(v *deliveries.Violation) (string, Advice) {
	return "the work was done, but " + v.Of.Unacknowledged,
		Shows("The broker keeps such messages for ever. They come again, or block new ones once they fill its limit.").
			So("Acknowledge each message whose work is done, also a duplicate that you skip.")
}

func explainWrongResult(v *deliveries.Violation) (string, Advice) {
	result, _ := v.Delivery.Last(deliverylog.WrapperReturned)
	if v.Of.Facts.Has(deliverylog.OfMiddleware) {
		return "the response to a duplicate was " + wording.Printable(result.Detail), Advice{Line: result.Source}
	}
	got := wording.Short(wording.Escaped(result.Detail))
	if strings.HasPrefix(result.Detail, deliverylog.ResultOfDelivery) {
		got = "that of work which was rolled back"
	}
	return fmt.Sprintf("worker %d got no error, but its result was %s", v.Delivery.Worker, got),
		Remedy("Store the result under the whole key, in the write that marks the work as done. Until then, return an error to a duplicate.")
}
