package deliveries

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/internal/advise"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// guarantees are what a consume loop owes each message. A function returns nil if its guarantee holds. A report names the first
// one that is broken.
func (j *loopJudge) guarantees() []func(*messagelog.Message) *finding {
	return []func(*messagelog.Message) *finding{
		j.effectIsNotRepeated, j.orderlyStopRepeatsNothing, j.deadLetterIsWrittenOnce, j.workIsAcknowledged, j.onlyFailuresArePutAside,
		j.acknowledgedHasEffect, j.brokerGivesNothingUp, j.uncommittedHasEffect, j.loopSurvivesPanic, j.loopGoesOn, j.badMessageEnds,
		j.restartHandlesTheRest, j.finishedIsAcknowledged,
	}
}

func (j *loopJudge) finishedIsAcknowledged(m *messagelog.Message) *finding {
	return finishedIsAcknowledged(m, j.Log)
}

func (j *loopJudge) effectIsNotRepeated(m *messagelog.Message) *finding {
	found := atMostOneEffect(m, j.Log)
	if found == nil || m.Result != nil {
		return found
	}
	return suffers(m, j.Log, found.invariant, found.wrong, func() (string, advise.Advice) {
		sentence, a := found.explain()
		return sentence, a.And("If your effects may happen twice, say so with scenarios.AtLeastOnce.")
	})
}

func (j *loopJudge) orderlyStopRepeatsNothing(m *messagelog.Message) *finding {
	if !j.Facts.Has(model.StopsCleanly) || !j.repeatsAcrossStop(m) {
		return nil
	}
	if m.Count(model.Published) > 1 {
		return nil // each copy may have had its effect
	}
	if !j.onlyShutdown || j.killed != messagelog.Never {
		return nil // the stop was not orderly
	}
	if j.Facts.SeveralWorkers {
		return nil // a rebalance may have repeated it
	}
	return suffers(m, j.Log, model.AtMostOneEffect, "DOUBLED", func() (string, advise.Advice) { return j.explainStop(m) })
}

func (j *loopJudge) explainStop(m *messagelog.Message) (string, advise.Advice) {
	back := slices.IndexFunc(j.Log.Events, func(e model.DeliveryEvent) bool { return e.What == model.CommittedBack })
	if back >= 0 {
		return j.words.Name(m) + " was handled again after an orderly stop",
			advise.Shows("A commit moved the group back to offset %d.", j.Log.Events[back].Offset).
				So("Commit no offset below one that is already committed.")
	}
	return fmt.Sprintf("%s was handled again after an orderly stop, because the loop did not %s it before it returned", j.words.Name(m), j.words.Commit),
		j.words.OnStop(m)
}

// repeatsAcrossStop reports whether the loop returned between two deliveries that made the same effect. A repeat within one run
// of the loop has another cause, such as an ack wait that ended on a busy machine.
func (j *loopJudge) repeatsAcrossStop(m *messagelog.Message) bool {
	for k, second := range m.Effects {
		for _, first := range m.Effects[:k] {
			a, b := m.Deliveries[first.Of], m.Deliveries[second.Of]
			from, until := min(a.Begun, b.Begun), max(a.Begun, b.Begun)
			next, _ := slices.BinarySearch(j.Facts.Returns, from)
			if first.Name == second.Name && next < len(j.Facts.Returns) && j.Facts.Returns[next] <= until {
				return true
			}
		}
	}
	return false
}

// deadLetterIsWrittenOnce blames the dead letters on a missing commit only if nothing else explains them: each published copy may
// become a dead letter, and a message that ends in the other topic was committed.
func (j *loopJudge) deadLetterIsWrittenOnce(m *messagelog.Message) *finding {
	again, isRepeated := m.Last(model.EndsRepeated)
	if !isRepeated || m.Count(model.Published) > 1 || m.Has(model.EndsElsewhere) {
		return nil
	}
	failures := 0
	for _, e := range m.OfLoop {
		if e.What == model.OffsetCommitted {
			break
		}
		if e.What == model.EffectFails {
			failures++
		}
	}
	if failures < model.ManyCopies || j.isBroken() {
		return nil
	}
	return violates(m, j.Log, model.EveryMessageEnds, "NEVER ENDS",
		fmt.Sprintf("the loop wrote %s to the %s %q again and again, because it did not %s it", j.words.Name(m), j.words.Topic, again.Detail, j.words.Commit),
		advise.Remedy(fmt.Sprintf("Once a message is in a dead-letter %s, %s, and go on with the next message.", j.words.Topic, j.words.CommitOffset)))
}

// workIsAcknowledged holds for single acks only. A loop with offsets may keep them in its database.
func (j *loopJudge) workIsAcknowledged(m *messagelog.Message) *finding {
	if !m.HadEffect() || !j.Acks || !j.Facts.Has(model.NeverCommits) {
		return nil
	}
	return violates(m, j.Log, model.EveryMessageEnds, "NEVER ENDS",
		fmt.Sprintf("the effect of %s happened, but the loop acknowledges no message, so each comes again", j.words.Name(m)),
		advise.Remedy("Call Ack once the work is done."))
}

func (j *loopJudge) onlyFailuresArePutAside(m *messagelog.Message) *finding {
	if !m.Aside || m.HadEffect() || m.Has(model.NeverWorks) {
		return nil
	}
	moved := fmt.Sprintf("the loop moved %s to another place, although ", j.words.Name(m))
	switch {
	case j.metOnlyShutdown(m):
		return violates(m, j.Log, model.NoLostEffect, "PUT ASIDE", moved+"it had only been asked to end",
			advise.Remedy(fmt.Sprintf("Do not count an error as a failure of the message once the context has ended. "+
				"Return and do not %s, and the message comes again.", j.words.CommitOffset)))
	case !j.isBroken() && !j.Facts.Has(model.EffectFails) && !j.Facts.Has(model.NeverWorks):
		return violates(m, j.Log, model.NoLostEffect, "PUT ASIDE", moved+"nothing had failed",
			advise.Shows("The messages have the kit's format, unless the test gives its own with the option Body."))
	}
	return nil
}

func (j *loopJudge) acknowledgedHasEffect(m *messagelog.Message) *finding {
	if !lacksEffect(m) || j.maySkip(m) {
		return nil
	}
	if j.keepsOwnOffsets() || m.Has(model.EndsWaiting, model.EndsDropped) {
		return nil // the broker has no acknowledgement for it
	}
	return suffers(m, j.Log, model.NoLostEffect, verdictLost, func() (string, advise.Advice) { return j.explainLoss(m) })
}

func (j *loopJudge) explainLoss(m *messagelog.Message) (sentence string, found advise.Advice) {
	switch {
	case m.Has(model.EndsRetried):
		sentence, found = j.words.HowCopyEnded(m)
	case j.Acks:
		sentence, found = j.words.HowAcked(m)
	default:
		sentence, found = j.words.HowLost(m)
	}
	missing := missingEffect(m)
	if missing != "" && (j.isBroken(model.LateRequest, model.StandsBefore) || j.Facts.Has(model.EffectFails)) {
		sentence += "; " + missing
	} else if missing != "" { // nothing failed, so the log does not show how far the work was
		sentence = fmt.Sprintf("%s counts as done, but %s", j.words.Name(m), missing)
		if !advise.WasPassedBeforeWork(m) {
			found = j.words.OnUnfinished(m)
		}
		if both := messagelog.Racing(j.Messages); len(both) > 0 {
			sentence = "two consumers handled different messages at once, and " + missing
			found = j.words.OnRace(both)
		}
	}
	if slices.ContainsFunc(m.Expected, func(effect string) bool { return advise.WasOnlyReplayed(m, effect) }) {
		found = advise.OnSharedKey(m)
	}
	return sentence, found
}

func (j *loopJudge) brokerGivesNothingUp(m *messagelog.Message) *finding {
	dropped, isDropped := m.Last(model.EndsDropped)
	if !isDropped || !lacksEffect(m) {
		return nil
	}
	if j.maySkip(m) || m.Has(model.EndsWaiting) {
		return nil // the test accepts the loss, or another copy still waits
	}
	sentence := fmt.Sprintf("the server gave up on %s after %s, and its effect never happened", j.words.Name(m), dropped.Detail)
	return violates(m, j.Log, model.NoLostEffect, "GIVEN UP", sentence, advise.Remedy(j.words.GivenUp))
}

func (j *loopJudge) uncommittedHasEffect(m *messagelog.Message) *finding {
	if !lacksEffect(m) || !j.keepsOwnOffsets() {
		return nil
	}
	outcome := "never happened"
	if stalled, ok := m.Last(model.LoopStalled); ok {
		outcome = "did not happen within " + stalled.Detail
	}
	sentence := fmt.Sprintf("the effect of %s %s, and the loop never commits an offset", j.words.Name(m), outcome)
	return violates(m, j.Log, model.NoLostEffect, "MISSING", sentence,
		advise.Shows("Without a committed offset the kit cannot tell a lost message from one that still waits.").And(advise.RecoveryTimeCaveat))
}

func (j *loopJudge) loopSurvivesPanic(m *messagelog.Message) *finding {
	if !m.Has(model.LoopPanicked) {
		return nil
	}
	return violates(m, j.Log, model.EveryCallReturns, "DIES", fmt.Sprintf("the panic at %s ended the loop", j.words.Name(m)),
		advise.Shows("The option RecoversPanics demands that the loop survives.").
			So("Recover around the handler, and treat the panic as an error of the message."))
}

func (j *loopJudge) loopGoesOn(m *messagelog.Message) *finding {
	stalled, isStalled := m.Last(model.LoopStalled)
	if !isStalled {
		return nil
	}
	return suffers(m, j.Log, model.EveryMessageEnds, "STUCK", func() (string, advise.Advice) { return j.explainStall(m, stalled) })
}

func (j *loopJudge) explainStall(m *messagelog.Message, stalled model.DeliveryEvent) (string, advise.Advice) {
	sentence := fmt.Sprintf("%s was not handled for %s, although nothing was broken any more", j.words.Name(m), stalled.Detail)
	var found advise.Advice
	if bad := slices.IndexFunc(j.Messages, isWaitingPoison); bad >= 0 {
		sentence = fmt.Sprintf("%s was not handled for %s, because the loop did not get past %s",
			j.words.Name(m), stalled.Detail, j.words.Name(j.Messages[bad]))
		found = j.adviceForPoison()
	} else if m.HadEffect() {
		sentence += "; only a restart helped"
		found = advise.Remedy("Let the loop resume by itself, or return an error, so that its supervisor starts it again.")
	}
	return sentence, found.And(advise.RecoveryTimeCaveat)
}

func isWaitingPoison(m *messagelog.Message) bool {
	return m.Has(model.NeverWorks) && m.Has(model.EndsWaiting)
}

func (j *loopJudge) adviceForPoison() advise.Advice {
	return advise.Shows("Neither a retry nor a restart mends such a message.").
		So(fmt.Sprintf("Move it to a dead-letter %s or skip it, and %s.", j.words.Topic, j.words.CommitOffset))
}

// badMessageEnds leaves a message that blocks others to loopGoesOn.
func (j *loopJudge) badMessageEnds(m *messagelog.Message) *finding {
	if !isWaitingPoison(m) || j.keepsOwnOffsets() || j.Facts.Has(model.LoopStalled) {
		return nil
	}
	sentence := fmt.Sprintf("the loop never gave up on %s, so it comes again and again", j.words.Name(m))
	return violates(m, j.Log, model.EveryMessageEnds, "NEVER ENDS", sentence, j.adviceForPoison().And(advise.RecoveryTimeCaveat))
}

func (j *loopJudge) restartHandlesTheRest(m *messagelog.Message) *finding {
	waiting, isWaiting := m.Last(model.EndsWaiting)
	if !isWaiting || !lacksEffect(m) {
		return nil
	}
	sentence := fmt.Sprintf("%s %d was never handled, although nothing was broken any more and a new consumer had started",
		j.words.Offset, waiting.Offset)
	if failed, ok := m.Last(model.HandlerError); ok {
		sentence += fmt.Sprintf("; its last error was %q", wording.Short(failed.Detail))
	}
	return violates(m, j.Log, model.EveryMessageEnds, "STUCK", sentence, advise.Shows(advise.RecoveryTimeCaveat))
}

// keyOrderIsKept compares the first effects of messages with the same key. A message with copies in several partitions has no place
// in any order.
func (j *loopJudge) keyOrderIsKept() *finding {
	if !j.Facts.Has(model.KeepsOrder) {
		return nil
	}
	type place struct {
		partition int
		key       string
	}
	last := map[place]*messagelog.Message{} // the latest published message that had an effect
	for _, e := range j.Log.Events {
		if e.What != model.Published {
			continue
		}
		m := j.Messages[e.Message-1]
		at := place{e.Partition, e.Detail}
		if first, _ := m.First(model.Published); first != e {
			continue
		}
		isSpread := slices.ContainsFunc(m.OfLoop, func(c model.DeliveryEvent) bool {
			return c.What == model.Published && c.Partition != e.Partition
		})
		if isSpread || firstEffectLine(m) == 0 {
			continue
		}
		if before := last[at]; before != nil && firstEffectLine(m) < firstEffectLine(before) {
			earlier, _ := before.First(model.Published)
			return violates(m, j.Log, model.KeyOrderKept, "OUT OF ORDER",
				fmt.Sprintf("the effect of %[1]s %[2]d happened before that of %[1]s %[3]d, and both have the key %[4]q",
					j.words.Offset, e.Offset, earlier.Offset, e.Detail),
				advise.Remedy("Let one worker handle all messages of a key, one after the other, and finish a failed message before the next one."))
		}
		last[at] = m
	}
	return nil
}

// firstEffectLine returns 0 if the log shows no effect, or does not show when it happened.
func firstEffectLine(m *messagelog.Message) int {
	if len(m.Effects) == 0 {
		return 0
	}
	return slices.MinFunc(m.Effects, func(a, b messagelog.Effect) int { return a.Line - b.Line }).Line
}
