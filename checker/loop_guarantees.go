package checker

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model"
)

// guarantees are what a consume loop owes each message. A function returns nil if its guarantee holds. A report names the first
// one that is broken.
func (j *loopJudge) guarantees() []func(*message) *finding {
	return []func(*message) *finding{
		j.effectIsNotRepeated, j.orderlyStopRepeatsNothing, j.deadLetterIsWrittenOnce, j.workIsAcknowledged, j.onlyFailuresArePutAside,
		j.acknowledgedHasEffect, j.brokerGivesNothingUp, j.uncommittedHasEffect, j.loopSurvivesPanic, j.loopGoesOn, j.badMessageEnds,
		j.restartHandlesTheRest,
	}
}

func (j *loopJudge) effectIsNotRepeated(m *message) *finding {
	found := m.atMostOneEffect(j.log)
	if found == nil || m.result != nil {
		return found
	}
	return m.suffers(j.log, found.invariant, found.wrong, func() (string, advice) {
		sentence, a := found.explain()
		return sentence, a.and("If your effects may happen twice, say so with scenarios.AtLeastOnce.")
	})
}

func (j *loopJudge) orderlyStopRepeatsNothing(m *message) *finding {
	if !j.facts.has(model.StopsCleanly) || !j.repeatsAcrossStop(m) {
		return nil
	}
	if m.count(model.Published) > 1 {
		return nil // each copy may have had its effect
	}
	if !j.onlyShutdown || j.killed != never {
		return nil // the stop was not orderly
	}
	if j.facts.severalWorkers {
		return nil // a rebalance may have repeated it
	}
	return m.suffers(j.log, model.AtMostOneEffect, "DOUBLED", func() (string, advice) { return j.explainStop(m) })
}

func (j *loopJudge) explainStop(m *message) (string, advice) {
	back := slices.IndexFunc(j.log.Events, func(e model.DeliveryEvent) bool { return e.What == model.CommittedBack })
	if back >= 0 {
		return j.name(m) + " was handled again after an orderly stop",
			shows("A commit moved the group back to offset %d.", j.log.Events[back].Offset).
				so("Commit no offset below one that is already committed.")
	}
	return fmt.Sprintf("%s was handled again after an orderly stop, because the loop did not %s it before it returned", j.name(m), j.commit),
		j.adviseOnStop(m)
}

// repeatsAcrossStop reports whether the loop returned between two deliveries that made the same effect. A repeat within one run
// of the loop has another cause, such as an ack wait that ended on a busy machine.
func (j *loopJudge) repeatsAcrossStop(m *message) bool {
	for k, second := range m.effects {
		for _, first := range m.effects[:k] {
			a, b := m.deliveries[first.of], m.deliveries[second.of]
			from, until := min(a.begun, b.begun), max(a.begun, b.begun)
			next, _ := slices.BinarySearch(j.facts.returns, from)
			if first.name == second.name && next < len(j.facts.returns) && j.facts.returns[next] <= until {
				return true
			}
		}
	}
	return false
}

// deadLetterIsWrittenOnce blames the dead letters on a missing commit only if nothing else explains them: each published copy may
// become a dead letter, and a message that ends in the other topic was committed.
func (j *loopJudge) deadLetterIsWrittenOnce(m *message) *finding {
	again, isRepeated := m.last(model.EndsRepeated)
	if !isRepeated || m.count(model.Published) > 1 || m.has(model.EndsElsewhere) {
		return nil
	}
	failures := 0
	for _, e := range m.ofLoop {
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
	return m.violates(j.log, model.EveryMessageEnds, "NEVER ENDS",
		fmt.Sprintf("the loop wrote %s to the %s %q again and again, because it did not %s it", j.name(m), j.Topic, again.Detail, j.commit),
		remedy(fmt.Sprintf("Once a message is in a dead-letter %s, %s, and go on with the next message.", j.Topic, j.commitOffset)))
}

// workIsAcknowledged holds for single acks only. A loop with offsets may keep them in its database.
func (j *loopJudge) workIsAcknowledged(m *message) *finding {
	if !m.hadEffect() || !j.acks || !j.facts.has(model.NeverCommits) {
		return nil
	}
	return m.violates(j.log, model.EveryMessageEnds, "NEVER ENDS",
		fmt.Sprintf("the effect of %s happened, but the loop acknowledges no message, so each comes again", j.name(m)),
		remedy("Call Ack once the work is done."))
}

func (j *loopJudge) onlyFailuresArePutAside(m *message) *finding {
	if !m.aside || m.hadEffect() || m.has(model.NeverWorks) {
		return nil
	}
	moved := fmt.Sprintf("the loop moved %s to another place, although ", j.name(m))
	switch {
	case j.metOnlyShutdown(m):
		return m.violates(j.log, model.NoLostEffect, "PUT ASIDE", moved+"it had only been asked to end",
			remedy(fmt.Sprintf("Do not count an error as a failure of the message once the context has ended. "+
				"Return and do not %s, and the message comes again.", j.commitOffset)))
	case !j.isBroken() && !j.facts.has(model.EffectFails) && !j.facts.has(model.NeverWorks):
		return m.violates(j.log, model.NoLostEffect, "PUT ASIDE", moved+"nothing had failed",
			shows("The messages have the kit's format, unless the test gives its own with the option Body."))
	}
	return nil
}

func (j *loopJudge) acknowledgedHasEffect(m *message) *finding {
	if !m.lacksEffect() || j.maySkip(m) {
		return nil
	}
	if j.keepsOwnOffsets() || m.has(model.EndsWaiting, model.EndsDropped) {
		return nil // the broker has no acknowledgement for it
	}
	return m.suffers(j.log, model.NoLostEffect, "LOST", func() (string, advice) { return j.explainLoss(m) })
}

func (j *loopJudge) explainLoss(m *message) (sentence string, found advice) {
	switch {
	case m.has(model.EndsRetried):
		sentence, found = j.howCopyEnded(m)
	case j.acks:
		sentence, found = j.howAcked(m)
	default:
		sentence, found = j.howLost(m)
	}
	missing := m.missingEffect()
	if missing != "" && (j.isBroken(model.LateRequest, model.StandsBefore) || j.facts.has(model.EffectFails)) {
		sentence += "; " + missing
	} else if missing != "" { // nothing failed, so the log does not show how far the work was
		sentence = fmt.Sprintf("%s counts as done, but %s", j.name(m), missing)
		if !m.wasPassedBeforeWork() {
			found = advice{}
		}
		if both := racing(j.messages); len(both) > 0 {
			sentence = "two consumers handled different messages at once, and " + missing
			found = j.adviseOnRace(both)
		}
	}
	if slices.ContainsFunc(m.expected, m.wasOnlyReplayed) {
		found = adviseOnSharedKey()
	}
	return sentence, found
}

func (j *loopJudge) brokerGivesNothingUp(m *message) *finding {
	dropped, isDropped := m.last(model.EndsDropped)
	if !isDropped || !m.lacksEffect() {
		return nil
	}
	if j.maySkip(m) || m.has(model.EndsWaiting) {
		return nil // the test accepts the loss, or another copy still waits
	}
	sentence := fmt.Sprintf("the server gave up on %s after %s, and its effect never happened", j.name(m), dropped.Detail)
	return m.violates(j.log, model.NoLostEffect, "GIVEN UP", sentence, remedy(j.GivenUp))
}

func (j *loopJudge) uncommittedHasEffect(m *message) *finding {
	if !m.lacksEffect() || !j.keepsOwnOffsets() {
		return nil
	}
	outcome := "never happened"
	if stalled, ok := m.last(model.LoopStalled); ok {
		outcome = "did not happen within " + stalled.Detail
	}
	sentence := fmt.Sprintf("the effect of %s %s, and the loop never commits an offset", j.name(m), outcome)
	return m.violates(j.log, model.NoLostEffect, "MISSING", sentence,
		shows("Without a committed offset the kit cannot tell a lost message from one that still waits.").and(recoveryTimeCaveat))
}

func (j *loopJudge) loopSurvivesPanic(m *message) *finding {
	if !m.has(model.LoopPanicked) {
		return nil
	}
	return m.violates(j.log, model.EveryCallReturns, "DIES", fmt.Sprintf("the panic at %s ended the loop", j.name(m)),
		shows("The option RecoversPanics demands that the loop survives.").
			so("Recover around the handler, and treat the panic as an error of the message."))
}

func (j *loopJudge) loopGoesOn(m *message) *finding {
	stalled, isStalled := m.last(model.LoopStalled)
	if !isStalled {
		return nil
	}
	return m.suffers(j.log, model.EveryMessageEnds, "STUCK", func() (string, advice) { return j.explainStall(m, stalled) })
}

func (j *loopJudge) explainStall(m *message, stalled model.DeliveryEvent) (string, advice) {
	sentence := fmt.Sprintf("%s was not handled for %s, although nothing was broken any more", j.name(m), stalled.Detail)
	var found advice
	if bad := slices.IndexFunc(j.messages, (*message).isWaitingPoison); bad >= 0 {
		sentence = fmt.Sprintf("%s was not handled for %s, because the loop did not get past %s",
			j.name(m), stalled.Detail, j.name(j.messages[bad]))
		found = j.adviceForPoison()
	} else if m.hadEffect() {
		sentence += "; only a restart helped"
		found = remedy("Let the loop resume by itself, or return an error, so that its supervisor starts it again.")
	}
	return sentence, found.and(recoveryTimeCaveat)
}

func (m *message) isWaitingPoison() bool { return m.has(model.NeverWorks) && m.has(model.EndsWaiting) }

func (j *loopJudge) adviceForPoison() advice {
	return shows("Neither a retry nor a restart mends such a message.").
		so(fmt.Sprintf("Move it to a dead-letter %s or skip it, and %s.", j.Topic, j.commitOffset))
}

// badMessageEnds leaves a message that blocks others to loopGoesOn.
func (j *loopJudge) badMessageEnds(m *message) *finding {
	if !m.isWaitingPoison() || j.keepsOwnOffsets() || j.facts.has(model.LoopStalled) {
		return nil
	}
	sentence := fmt.Sprintf("the loop never gave up on %s, so it comes again and again", j.name(m))
	return m.violates(j.log, model.EveryMessageEnds, "NEVER ENDS", sentence, j.adviceForPoison().and(recoveryTimeCaveat))
}

func (j *loopJudge) restartHandlesTheRest(m *message) *finding {
	waiting, isWaiting := m.last(model.EndsWaiting)
	if !isWaiting || !m.lacksEffect() {
		return nil
	}
	sentence := fmt.Sprintf("%s %d was never handled, although nothing was broken any more and a new consumer had started",
		j.offset, waiting.Offset)
	if failed, ok := m.last(model.HandlerError); ok {
		sentence += fmt.Sprintf("; its last error was %q", short(failed.Detail))
	}
	return m.violates(j.log, model.EveryMessageEnds, "STUCK", sentence, shows(recoveryTimeCaveat))
}

// keyOrderIsKept compares the first effects of messages with the same key. A message with copies in several partitions has no place
// in any order.
func (j *loopJudge) keyOrderIsKept() *finding {
	if !j.facts.has(model.KeepsOrder) {
		return nil
	}
	type place struct {
		partition int
		key       string
	}
	last := map[place]*message{} // the latest published message that had an effect
	for _, e := range j.log.Events {
		if e.What != model.Published {
			continue
		}
		m := j.messages[e.Message-1]
		at := place{e.Partition, e.Detail}
		if first, _ := m.first(model.Published); first != e {
			continue
		}
		isSpread := slices.ContainsFunc(m.ofLoop, func(c model.DeliveryEvent) bool {
			return c.What == model.Published && c.Partition != e.Partition
		})
		if isSpread || m.firstEffectLine() == 0 {
			continue
		}
		if before := last[at]; before != nil && m.firstEffectLine() < before.firstEffectLine() {
			earlier, _ := before.first(model.Published)
			return m.violates(j.log, model.KeyOrderKept, "OUT OF ORDER",
				fmt.Sprintf("the effect of %[1]s %[2]d happened before that of %[1]s %[3]d, and both have the key %[4]q",
					j.offset, e.Offset, earlier.Offset, e.Detail),
				remedy("Let one worker handle all messages of a key, one after the other, and finish a failed message before the next one."))
		}
		last[at] = m
	}
	return nil
}

// firstEffectLine returns 0 if the log shows no effect, or does not show when it happened.
func (m *message) firstEffectLine() int {
	if len(m.effects) == 0 {
		return 0
	}
	return slices.MinFunc(m.effects, func(a, b effect) int { return a.line - b.line }).line
}
