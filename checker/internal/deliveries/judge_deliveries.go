package deliveries

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file judges handlers. A handler has no record that the kit could read, so only the outcome counts: what the handler
// returned for a message, and how often the message had its effect. Each guarantee has one function.

// JudgeDeliveries judges what a handler did with its messages.
func JudgeDeliveries(l *deliverylog.Log, explainer Explainer) checker.Report {
	return judgeDeliveries(l, messagelog.AcceptedIn(l), explainer)
}

// judgement is the report of one log while the judge fills it in.
type judgement struct {
	checker.Report
	explainer Explainer
}

func judgeDeliveries(l *deliverylog.Log, accepted []model.Risk, explainer Explainer) checker.Report {
	r := judgement{explainer: explainer, Report: checker.Report{
		Schema: checker.Schema, Store: l.Handler, Scenario: "handler", Seed: l.Seed, Verdict: checker.Pass, Reached: map[string]int{},
		Counts: checker.Counts{Plans: 1, Operations: 0},
	}}
	if l.OfRelay() {
		r.judgeRelay(l)
		return r.Report
	}
	all := messagelog.Read(l)
	loop, violated := newLoopJudge(l, all), func(m *messagelog.Message) *Violation { return violated(m, l) }
	if l.OfLoop() {
		r.Scenario, violated = "loop", loop.violated
	} else if l.Has(deliverylog.InLoop) {
		r.Scenario = "loop"
	}
	var worst *Violation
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
		unclear, isUnclear := m.Last(deliverylog.EndsUnclear)
		switch {
		case found == nil && m.IsOnlySlow(l):
			r.Limit = fmt.Sprintf("an effect happened twice while the work took longer than the lease of %v; use a longer lease, and tell the kit with scenarios.HandlerLease", l.Lease)
			r.Verdict = checker.Inconclusive
		case found == nil && (l.OfLoop() || m.InLoop) && m.Aside && m.Half && m.Result != nil:
			r.setDoubt(checker.NoteKind(deliverylog.MessageAside), fmt.Sprintf("When %s, a message was put aside with half of its effect: %s. Write all parts in one transaction, or undo the first part before the message becomes a dead letter", l.Scene, m.Result.Detail))
		case found == nil:
		case isUnclear:
			r.Limit = explainer.UnclearPlace(l, unclear.Detail)
			r.Verdict = checker.Inconclusive
		case worst == nil || worst.Invariant != model.NoLostEffect && found.Invariant == model.NoLostEffect:
			worst = found
		}
	}
	if worst = cmp.Or(worst, loop.keyOrderIsKept()); worst != nil {
		r.fail(worst, wrongDelivery(worst.Of, l.Lease))
	}
	return r.Report
}

// count counts a message. Forgiven repeats do not count as more effects: [checker.Counts.Unavoidable] has them.
func (r *judgement) count(l *deliverylog.Log, m *messagelog.Message) {
	repeats, forgiven := m.Repeats(l.Lease)
	wrong := len(repeats)
	switch { // the data does not tell how often the effect was repeated
	case m.HasSurplus() && m.Forgotten == messagelog.Never:
		wrong = max(wrong, 1)
	case m.HasSurplus():
		forgiven = max(forgiven, 1)
	}
	if m.Facts.Has(deliverylog.MayRepeat) || m.Facts.Has(deliverylog.ServerLostData) {
		wrong, forgiven = 0, wrong+forgiven
	}
	r.Counts.Keys++
	r.Counts.Operations += len(m.Deliveries)
	r.Counts.Unavoidable += forgiven
	if m.Forgotten != messagelog.Never {
		r.Counts.LateRepeated += forgiven
	}
	if m.Facts.Has(deliverylog.MaySkip) && !m.HadEffect() && !m.Aside {
		r.Counts.Dropped++
	}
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
func violated(m *messagelog.Message, l *deliverylog.Log) *Violation {
	return cmp.Or(atMostOneEffect(m, l), noLostEffect(m, l), everyCallReturns(m, l), everyMessageEnds(m, l), resultIsThatOfWork(m, l),
		finishedIsAcknowledged(m, l))
}

// fail reports a finding, unless the log excuses it. operation is [checker.Reason.WrongOperation].
func (r *judgement) fail(f *Violation, operation int) {
	if r.excuses(excusesOfRun(), messagelog.FactsOf(f.Log), f) {
		return
	}
	reason := r.reasonOf(f)
	reason.WrongOperation = operation
	r.Verdict, r.History, r.Reasons = checker.Violated, f.Log.Print(), []checker.Reason{reason}
}

func atMostOneEffect(m *messagelog.Message, l *deliverylog.Log) *Violation {
	if m.Facts.Has(deliverylog.MayRepeat) || m.RepeatIsExcused {
		return nil
	}
	if m.HasSurplus() && m.Forgotten == messagelog.Never {
		return violates(m, l, model.AtMostOneEffect, "DOUBLED", SurplusInData)
	}
	wrong, _ := m.Repeats(l.Lease)
	if len(wrong) == 0 {
		return nil
	}
	found := violates(m, l, model.AtMostOneEffect, "DOUBLED", RepeatedEffect)
	if m.RefusalOfFinished(wrong[0]) > 0 {
		found = violates(m, l, model.EveryMessageEnds, "NEVER ENDS", RefusedDuplicate)
	}
	found.Repeat = wrong[0]
	return found
}

func noLostEffect(m *messagelog.Message, l *deliverylog.Log) *Violation {
	by, name := acknowledgedTooEarly(m)
	if by == nil || m.MayBeLost || m.Aside && (m.Disturbed && !m.Half || m.InLoop) {
		return nil
	}
	found := violates(m, l, model.NoLostEffect, verdictLost, AckWithoutEffect)
	found.Delivery = by
	found.Name = name
	return found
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
		if m.HasShortResult() {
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

func everyCallReturns(m *messagelog.Message, l *deliverylog.Log) *Violation {
	if !m.Hangs {
		return nil
	}
	return violates(m, l, model.EveryCallReturns, "HANGS", Hang)
}

func everyMessageEnds(m *messagelog.Message, l *deliverylog.Log) *Violation {
	switch {
	case !m.GivenUp, m.MayBeStuck, isRefusedForKey(m):
		return nil
	case m.HadEffect() && !m.Half:
		return violates(m, l, model.EveryMessageEnds, "NEVER ENDS", EndlessRefusal)
	}
	return violates(m, l, model.EveryMessageEnds, "STUCK", EndlessRefusal)
}

// finishedIsAcknowledged is for a broker that holds each message until its own acknowledgement comes.
func finishedIsAcknowledged(m *messagelog.Message, l *deliverylog.Log) *Violation {
	if m.Unacknowledged == "" || m.MayBeStuck {
		return nil
	}
	return violates(m, l, model.EveryMessageEnds, "NEVER ENDS", MissingAck)
}

// isRefusedForKey reports whether a wrapper has refused a key that it need not hold.
func isRefusedForKey(m *messagelog.Message) bool {
	mayBeRefused := (m.HasUnusualKey && !m.HasPlainKey) || m.ReusesKey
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
