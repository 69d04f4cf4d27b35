package deliveries

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker/internal/advise"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/checker/report"
	"github.com/effectonce/effectonce/model"
)

// This file judges handlers. A handler has no record that the kit could read, so only the outcome counts: what the handler
// returned for a message, and how often the message had its effect. Each guarantee has one function.

// JudgeDeliveries judges what a handler did with its messages.
func JudgeDeliveries(l *model.DeliveryLog) report.Report {
	return judgeDeliveries(l, messagelog.AcceptedIn(l))
}

// judgement is the report of one log while the judge fills it in.
type judgement struct{ report.Report }

func judgeDeliveries(l *model.DeliveryLog, accepted []model.Risk) report.Report {
	r := judgement{report.Report{
		Schema: report.Schema, Store: l.Handler, Scenario: "handler", Seed: l.Seed, Verdict: report.Pass, Reached: map[string]int{},
		Counts: report.Counts{Plans: 1, Operations: 0},
	}}
	if l.OfRelay() {
		r.judgeRelay(l)
		return r.Report
	}
	all := messagelog.Read(l)
	loop, violated := newLoopJudge(l, all), func(m *messagelog.Message) *finding { return violated(m, l) }
	if l.OfLoop() {
		r.Scenario, violated = "loop", loop.violated
	} else if l.Has(model.InLoop) {
		r.Scenario = "loop"
	}
	var worst *finding
	excuses, risks := excusesOfMessage(), newRiskJudge(l, all, accepted)
	for _, m := range all {
		found := violated(m)
		for found != nil {
			needed := risks.excuse(found)
			if needed == nil {
				break
			}
			for _, risk := range needed {
				r.noteAccepted(risk, found)
			}
			found = violated(m)
		}
		r.count(l, m)
		if found != nil && r.excuses(excuses, m.Facts, found) {
			found = everyCallReturns(m, l) // lost data hangs no call
			if found == nil || r.excuses(excuses, m.Facts, found) {
				continue
			}
		}
		unclear, isUnclear := m.Last(model.EndsUnclear)
		switch {
		case found == nil && m.IsOnlySlow(l):
			r.Limit = fmt.Sprintf("an effect happened twice while the work took longer than the lease of %v; use a longer lease, and tell the kit with scenarios.HandlerLease", l.Lease)
		case found == nil && (l.OfLoop() || m.InLoop) && m.Aside && m.Half && m.Result != nil:
			r.setDoubt(report.NoteKind(model.MessageAside), fmt.Sprintf("When %s, a message was put aside with half of its effect: %s. Write all parts in one transaction, or undo the first part before the message becomes a dead letter", l.Scene, m.Result.Detail))
		case found == nil:
		case isUnclear:
			r.Limit = loop.unclearPlace(unclear.Detail)
		case worst == nil || worst.invariant != model.NoLostEffect && found.invariant == model.NoLostEffect:
			worst = found
		}
	}
	if worst = cmp.Or(worst, loop.keyOrderIsKept()); worst != nil {
		r.fail(worst, wrongDelivery(worst.of, l.Lease))
	}
	if r.Verdict == report.Pass && r.Limit != "" {
		r.Verdict = report.Inconclusive
	}
	return r.Report
}

// count counts a message. Forgiven repeats do not count as more effects: [report.Counts.Unavoidable] has them.
func (r *judgement) count(l *model.DeliveryLog, m *messagelog.Message) {
	repeats, forgiven := m.Repeats(l.Lease)
	wrong := len(repeats)
	switch { // the data does not tell how often the effect was repeated
	case m.HasSurplus() && m.Forgotten == messagelog.Never:
		wrong = max(wrong, 1)
	case m.HasSurplus():
		forgiven = max(forgiven, 1)
	}
	if m.Facts.Has(model.MayRepeat) || m.Facts.Has(model.ServerLostData) {
		wrong, forgiven = 0, wrong+forgiven
	}
	r.Counts.Keys++
	r.Counts.Operations += len(m.Deliveries)
	r.Counts.Unavoidable += forgiven
	switch {
	case m.RepeatIsExcused, m.MayBeLost, m.MayBeStuck, m.AcceptedPairs != nil, isRefusedForKey(m): // it proves nothing
	case !m.HadEffect() && (m.Kind == "" || m.Result != nil):
		r.Effects.None++
	case wrong == 0:
		r.Effects.Once++
	default:
		r.Effects.More++
		r.Effects.Extra += wrong + forgiven
	}
}

// violated returns the reason why the outcome of a message is wrong; nil: it is right.
func violated(m *messagelog.Message, l *model.DeliveryLog) *finding {
	return cmp.Or(atMostOneEffect(m, l), noLostEffect(m, l), everyCallReturns(m, l), everyMessageEnds(m, l), resultIsThatOfWork(m, l),
		finishedIsAcknowledged(m, l))
}

// verdictLost says that a message has ended without its effect. Its invariant also covers messages that may still be waiting.
const verdictLost = string(model.Lost)

// finding is a violation whose text is not written yet. Writing it reads the whole log, so that happens only for the
// finding that is reported.
type finding struct {
	log       *model.DeliveryLog
	of        *messagelog.Message
	invariant model.InvariantID
	wrong     string
	explain   func() (sentence string, a advise.Advice)
}

func (f *finding) reason() report.Reason {
	sentence, a := f.explain()
	if f.of.HasUnusualKey {
		a = advise.OnUnusualKey(a)
	}
	sentence = "When " + f.log.Scene + ", " + sentence + "."
	if f.log.Has(model.OfMiddleware) {
		sentence = tell.InWordsOfHTTP(sentence)
		a = advise.OnMiddleware(a, f.of, f.invariant)
	}
	isBlamed := a.Line != ""
	a = a.Complete(f.log, f.of, f.invariant)
	return report.Reason{
		Invariant: f.invariant, Statement: f.invariant.Statement(), MessageID: wording.MessageName(f.of.Number), Wrong: f.wrong,
		Sentence: sentence, Shows: a.Facts, Advice: a.Remedy, Source: a.Line,
		SourceIsGeneral: a.Line != "" && !isBlamed,
	}
}

func suffers(m *messagelog.Message, l *model.DeliveryLog, id model.InvariantID, wrong string, explain func() (string, advise.Advice)) *finding {
	return &finding{l, m, id, wrong, explain}
}

// violates is [suffers] for a text that is at hand.
func violates(m *messagelog.Message, l *model.DeliveryLog, id model.InvariantID, wrong, sentence string, a advise.Advice) *finding {
	return suffers(m, l, id, wrong, func() (string, advise.Advice) { return sentence, a })
}

// fail reports a finding, unless the log excuses it. operation is [report.Reason.WrongOperation].
func (r *judgement) fail(f *finding, operation int) {
	if r.excuses(excusesOfRun(), messagelog.FactsOf(f.log), f) {
		return
	}
	reason := f.reason()
	reason.WrongOperation = operation
	r.Verdict, r.History, r.Reasons = report.Violated, f.log.Print(), []report.Reason{reason}
}

func atMostOneEffect(m *messagelog.Message, l *model.DeliveryLog) *finding {
	if m.Facts.Has(model.MayRepeat) || m.RepeatIsExcused {
		return nil
	}
	if m.HasSurplus() && m.Forgotten == messagelog.Never {
		return suffers(m, l, model.AtMostOneEffect, "DOUBLED", func() (string, advise.Advice) {
			return "the data shows more than one effect: " + m.Result.Detail, advise.OnResult(m, l)
		})
	}
	wrong, _ := m.Repeats(l.Lease)
	if len(wrong) == 0 {
		return nil
	}
	if status := m.RefusalOfFinished(wrong[0]); status > 0 {
		return violates(m, l, model.EveryMessageEnds, "NEVER ENDS",
			fmt.Sprintf("a duplicate of the finished message never got a 2xx, but %d until its record had expired", status), advise.OnRefusedDuplicate())
	}
	again, times := wrong[0].Second, 0
	for _, e := range m.Effects {
		if e.Name == again.Name {
			times++
		}
	}
	sentence := fmt.Sprintf("the %s happened %d times", effectCalled(again.Name), times)
	if again.Transaction {
		sentence = fmt.Sprintf("%d transactions with the %s were committed", times, effectCalled(again.Name))
	}
	return suffers(m, l, model.AtMostOneEffect, "DOUBLED", func() (string, advise.Advice) {
		return sentence, cmp.Or(advise.OnRepeat(m, l, wrong[0]), advise.Remedy(l.Advice))
	})
}

func effectCalled(name string) string {
	if name == "" {
		return "effect"
	}
	return fmt.Sprintf("effect %q", name)
}

func noLostEffect(m *messagelog.Message, l *model.DeliveryLog) *finding {
	by, name := acknowledgedTooEarly(m)
	if by == nil || m.MayBeLost || m.Aside && (m.Disturbed && !m.Half || m.InLoop) {
		return nil
	}
	sentence := fmt.Sprintf("the message was acknowledged, but its %s never happened", effectCalled(name))
	if m.Overdue != "" {
		sentence = fmt.Sprintf("the message was acknowledged, but its %s is missing", effectCalled(name))
	}
	switch {
	case m.Aside && m.Half:
		return violates(m, l, model.NoLostEffect, verdictLost, "the message was put aside with half of its effect: "+m.Result.Detail,
			advise.Remedy("Write all parts in one transaction, or undo the first part before the message becomes a dead letter."))
	case m.Half:
		sentence = "the message was acknowledged with half of its effect: " + m.Result.Detail
	case m.Aside:
		return violates(m, l, model.NoLostEffect, verdictLost, "the handler put the message aside, although nothing had failed", advise.Remedy(l.Advice))
	case m.Kind != "" && m.Result != nil && m.Result.What == model.ResultShort:
		sentence = "all events were acknowledged, but the result is wrong: " + m.Result.Detail
	case m.Result != nil && m.Result.What == model.ResultShort:
		sentence = "the message was acknowledged, but the data lacks an effect: " + m.Result.Detail
	case slices.ContainsFunc(m.Effects, func(e messagelog.Effect) bool { return e.Name == name }):
		sentence = fmt.Sprintf("the message was acknowledged without its %s, which happened only because the message came once more", effectCalled(name))
	}
	if m.Overdue != "" {
		return suffers(m, l, model.NoLostEffect, verdictLost, func() (string, advise.Advice) {
			return sentence + ". That did not change within " + m.Overdue,
				advise.OnLoss(m, l, by, name).And(advise.HintOfDeadLetters(m) + "The kit cannot tell a lost job from one that waits for a slower sweeper. " +
					"If you have one, give it to the database with Cleanup, or state its period with RecoversWithin.")
		})
	}
	return suffers(m, l, model.NoLostEffect, verdictLost, func() (string, advise.Advice) {
		return sentence, cmp.Or(advise.OnLoss(m, l, by, name), advise.Remedy(l.Advice))
	})
}

// acknowledgedTooEarly returns a delivery that was acknowledged before any delivery with the named effect had begun. A broker
// forgets an acknowledged message. If the kit delivers it again all the same, and the effect happens then, that was luck.
func acknowledgedTooEarly(m *messagelog.Message) (by *messagelog.Delivery, name string) {
	expected := m.Expected
	if expected == nil && m.Result == nil && m.Kind == "" {
		expected = []string{""}
	}
	for _, d := range m.InOrder() {
		if !d.Acknowledged {
			continue
		}
		if m.Result != nil && m.Result.What == model.ResultShort {
			return d, ""
		}
		for _, name := range expected {
			if !slices.ContainsFunc(m.Effects, func(e messagelog.Effect) bool {
				of := m.Deliveries[e.Of]
				return (e.Name == name || m.Expected == nil) && (of.IsJob || of.Number <= d.Number || of.Begun < d.Returned)
			}) {
				return d, name
			}
		}
	}
	return nil, ""
}

func everyCallReturns(m *messagelog.Message, l *model.DeliveryLog) *finding {
	if !m.Hangs {
		return nil
	}
	return violates(m, l, model.EveryCallReturns, "HANGS", "the handler did not return, although its context had ended",
		advise.Shows("Each worker stands for a process of its own, so a mutex belongs in the function that opens the handler.").So("Pass the context to everything that waits."))
}

func everyMessageEnds(m *messagelog.Message, l *model.DeliveryLog) *finding {
	switch {
	case !m.GivenUp, m.MayBeStuck, isRefusedForKey(m):
		return nil
	case m.Half:
		return violates(m, l, model.EveryMessageEnds, "STUCK",
			fmt.Sprintf("the message has half of its effect (%s), and the handler still returns %q", m.Result.Detail, wording.Short(m.LastError)),
			advise.Remedy(advise.RemedyHalf))
	case m.HadEffect():
		return suffers(m, l, model.EveryMessageEnds, "NEVER ENDS", func() (string, advise.Advice) {
			return fmt.Sprintf("the effect has happened, but the handler still returns %q, so the message comes again and again", wording.Short(m.LastError)), advise.OnRefusal(m, l)
		})
	}
	return suffers(m, l, model.EveryMessageEnds, "STUCK", func() (string, advise.Advice) {
		return fmt.Sprintf("no worker has the message any more, but the handler still returns %q, and the effect never happened", wording.Short(m.LastError)), advise.OnRefusal(m, l)
	})
}

// finishedIsAcknowledged is for a broker that holds each message until its own acknowledgement comes.
func finishedIsAcknowledged(m *messagelog.Message, l *model.DeliveryLog) *finding {
	if m.Unacknowledged == "" || m.MayBeStuck {
		return nil
	}
	return violates(m, l, model.EveryMessageEnds, "NEVER ENDS", "the work was done, but "+m.Unacknowledged,
		advise.Shows("The broker keeps such messages for ever. They come again, or block new ones once they fill its limit.").
			So("Acknowledge each message whose work is done, also a duplicate that you skip."))
}

// isRefusedForKey reports whether a wrapper has refused a key that it need not hold.
func isRefusedForKey(m *messagelog.Message) bool {
	mayBeRefused := m.HasUnusualKey || m.ReusesKey
	return mayBeRefused && m.GivenUp && !m.HadEffect()
}

// wrongDelivery returns the number of the delivery that shows the violation: it repeated the effect, or it was acknowledged
// without the effect, or it was the last one. It returns 0 if the message was never delivered.
func wrongDelivery(m *messagelog.Message, lease time.Duration) (last int) {
	if wrong, _ := m.Repeats(lease); len(wrong) > 0 {
		return m.Deliveries[wrong[0].Second.Of].Number
	}
	for _, d := range m.InOrder() {
		if last = d.Number; d.Acknowledged && !m.HadEffect() {
			break
		}
	}
	return last
}

// ExcusedByDelay reports whether a repeated effect was excused only because the machine or the handler was slow: its deliveries
// took longer than their leases, and they took up to this delay longer than the plan asked for.
func ExcusedByDelay(l *model.DeliveryLog, delay time.Duration) bool {
	return messagelog.ExcusedByDelay(l, delay)
}
