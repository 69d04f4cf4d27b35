package advise

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/internal/deliveries"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file words the violations of a consume loop.

func (j *Loop) explainStop(m *messagelog.Message) (string, Advice) {
	back := slices.IndexFunc(j.Log.Events, func(e deliverylog.Event) bool { return e.What == deliverylog.CommittedBack })
	if back >= 0 {
		return j.Name(m) + " was handled again after an orderly stop",
			Shows("A commit moved the group back to offset %d.", j.Log.Events[back].Offset).
				So("Commit no offset below one that is already committed.")
	}
	return fmt.Sprintf("%s was handled again after an orderly stop, because the loop did not %s it before it returned", j.Name(m), j.Commit),
		j.OnStop(m)
}

func (j *Loop) explainDeadLetters(m *messagelog.Message) (string, Advice) {
	again, _ := m.Last(deliverylog.EndsRepeated)
	return fmt.Sprintf("the loop wrote %s to the %s %q again and again, because it did not %s it", j.Name(m), j.Topic, again.Detail, j.Commit),
		Remedy(fmt.Sprintf("Once a message is in a dead-letter %s, %s, and go on with the next message.", j.Topic, j.CommitOffset))
}

func (j *Loop) explainNoAck(m *messagelog.Message) (string, Advice) {
	return fmt.Sprintf("the effect of %s happened, but the loop acknowledges no message, so each comes again", j.Name(m)),
		Remedy("Call Ack once the work is done.")
}

func (j *Loop) explainAsideAtShutdown(m *messagelog.Message) (string, Advice) {
	return fmt.Sprintf("the loop moved %s to another place, although it had only been asked to end", j.Name(m)),
		Remedy(fmt.Sprintf("Do not count an error as a failure of the message once the context has ended. "+
			"Return and do not %s, and the message comes again.", j.CommitOffset))
}

func (j *Loop) explainNeedlessAside(m *messagelog.Message) (string, Advice) {
	return fmt.Sprintf("the loop moved %s to another place, although nothing had failed", j.Name(m)),
		Shows("The messages have the kit's format, unless the test gives its own with the option Body.")
}

func (j *Loop) explainLoss(m *messagelog.Message) (sentence string, found Advice) {
	switch {
	case m.Has(deliverylog.EndsRetried):
		sentence, found = j.HowCopyEnded(m)
	case j.Acks:
		sentence, found = j.HowAcked(m)
	default:
		sentence, found = j.HowLost(m)
	}
	missing := missingPart(m)
	hasFailed := j.IsBroken(deliverylog.LateRequest, deliverylog.StandsBefore) || j.Facts.Has(deliverylog.EffectFails)
	if missing != "" && hasFailed {
		sentence += "; " + missing
	} else if missing != "" { // nothing failed, so the log does not show how far the work was
		sentence = fmt.Sprintf("%s counts as done, but %s", j.Name(m), missing)
		if !WasPassedBeforeWork(m) {
			found = j.OnUnfinished(m)
		}
		if both := messagelog.Racing(j.Messages); len(both) > 0 {
			sentence = "two consumers handled different messages at once, and " + missing
			found = j.OnRace(both)
		}
	}
	if slices.ContainsFunc(m.Expected, func(effect string) bool { return WasOnlyReplayed(m, effect) }) {
		found = OnSharedKey(m)
	}
	return sentence, found
}

// missingPart names an observed or a named effect that did not happen. It is empty if there is no such one.
func missingPart(m *messagelog.Message) string {
	name, isMissing := m.MissingEffect()
	switch {
	case m.HasHalfResult():
		return "the data has half of its effect: " + m.Result.Detail
	case m.HasShortResult():
		return "the data lacks an effect: " + m.Result.Detail
	case isMissing:
		return "its " + effectCalled(name) + " never happened"
	}
	return ""
}

func (j *Loop) explainDrop(m *messagelog.Message) (string, Advice) {
	dropped, _ := m.Last(deliverylog.EndsDropped)
	return fmt.Sprintf("the server gave up on %s after %s, and its effect never happened", j.Name(m), dropped.Detail), Remedy(j.GivenUp)
}

func (j *Loop) explainMissing(m *messagelog.Message) (string, Advice) {
	outcome := "never happened"
	if stalled, ok := m.Last(deliverylog.LoopStalled); ok {
		outcome = "did not happen within " + stalled.Detail
	}
	return fmt.Sprintf("the effect of %s %s, and the loop never commits an offset", j.Name(m), outcome),
		Shows("Without a committed offset the kit cannot tell a lost message from one that still waits.").And(RecoveryTimeCaveat)
}

func (j *Loop) explainPanic(m *messagelog.Message) (string, Advice) {
	return fmt.Sprintf("the panic at %s ended the loop", j.Name(m)),
		Shows("The option RecoversPanics demands that the loop survives.").
			So("Recover around the handler, and treat the panic as an error of the message.")
}

func (j *Loop) explainStall(m *messagelog.Message) (string, Advice) {
	stalled, _ := m.Last(deliverylog.LoopStalled)
	sentence := fmt.Sprintf("%s was not handled for %s, although nothing was broken any more", j.Name(m), stalled.Detail)
	var found Advice
	if bad := slices.IndexFunc(j.Messages, (*messagelog.Message).IsWaitingPoison); bad >= 0 {
		sentence = fmt.Sprintf("%s was not handled for %s, because the loop did not get past %s",
			j.Name(m), stalled.Detail, j.Name(j.Messages[bad]))
		found = j.adviceForPoison()
	} else if m.HadEffect() {
		sentence += "; only a restart helped"
		found = Remedy("Let the loop resume by itself, or return an error, so that its supervisor starts it again.")
	}
	return sentence, found.And(RecoveryTimeCaveat)
}

func (j *Loop) explainPoison(m *messagelog.Message) (string, Advice) {
	return fmt.Sprintf("the loop never gave up on %s, so it comes again and again", j.Name(m)), j.adviceForPoison().And(RecoveryTimeCaveat)
}

func (j *Loop) adviceForPoison() Advice {
	return Shows("Neither a retry nor a restart mends such a message.").
		So(fmt.Sprintf("Move it to a dead-letter %s or skip it, and %s.", j.Topic, j.CommitOffset))
}

func (j *Loop) explainNeverHandled(m *messagelog.Message) (string, Advice) {
	waiting, _ := m.Last(deliverylog.EndsWaiting)
	sentence := fmt.Sprintf("%s %d was never handled, although nothing was broken any more and a new consumer had started",
		j.Offset, waiting.Offset)
	if failed, ok := m.Last(deliverylog.HandlerError); ok {
		sentence += fmt.Sprintf("; its last error was %q", wording.Short(failed.Detail))
	}
	return sentence, Shows(RecoveryTimeCaveat)
}

func explainOrderOfEffects(v *deliveries.Violation) (string, Advice) {
	later, _ := v.Of.First(deliverylog.Published)
	earlier, _ := v.Earlier.First(deliverylog.Published)
	sentence := fmt.Sprintf("the effect of %[1]s %[2]d happened before that of %[1]s %[3]d, and both have the key %[4]q",
		tell.TermsOf(v.Log).Offset, later.Offset, earlier.Offset, later.Detail)
	return sentence, Remedy("Let one worker handle all messages of a key, one after the other, and finish a failed message before the next one.")
}
