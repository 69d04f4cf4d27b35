package deliveries

import (
	"slices"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// guarantees are what a consume loop owes each message. A function returns nil if its guarantee holds. A report names the first
// one that is broken.
func (j *loopJudge) guarantees() []func(*messagelog.Message) *Violation {
	return []func(*messagelog.Message) *Violation{
		j.effectIsNotRepeated, j.orderlyStopRepeatsNothing, j.deadLetterIsWrittenOnce, j.workIsAcknowledged, j.onlyFailuresArePutAside,
		j.acknowledgedHasEffect, j.brokerGivesNothingUp, j.uncommittedHasEffect, j.loopSurvivesPanic, j.loopGoesOn, j.badMessageEnds,
		j.restartHandlesTheRest, j.finishedIsAcknowledged,
	}
}

func (j *loopJudge) finishedIsAcknowledged(m *messagelog.Message) *Violation {
	return finishedIsAcknowledged(m, j.Log)
}

func (j *loopJudge) effectIsNotRepeated(m *messagelog.Message) *Violation {
	return atMostOneEffect(m, j.Log)
}

func (j *loopJudge) orderlyStopRepeatsNothing(m *messagelog.Message) *Violation {
	if !j.Facts.Has(deliverylog.StopsCleanly) || !j.repeatsAcrossStop(m) {
		return nil
	}
	if m.Count(deliverylog.Published) > 1 {
		return nil // each copy may have had its effect
	}
	if !j.onlyShutdown || j.killed != messagelog.Never {
		return nil // the stop was not orderly
	}
	if j.Facts.SeveralWorkers {
		return nil // a rebalance may have repeated it
	}
	return j.violates(m, model.AtMostOneEffect, "DOUBLED", RepeatAfterStop)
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
func (j *loopJudge) deadLetterIsWrittenOnce(m *messagelog.Message) *Violation {
	if !m.Has(deliverylog.EndsRepeated) || m.Count(deliverylog.Published) > 1 || m.Has(deliverylog.EndsElsewhere) {
		return nil
	}
	failures := 0
	for _, e := range m.OfLoop {
		if e.What == deliverylog.OffsetCommitted {
			break
		}
		if e.What == deliverylog.EffectFails {
			failures++
		}
	}
	if failures < deliverylog.ManyCopies || j.IsBroken() {
		return nil
	}
	return j.violates(m, model.EveryMessageEnds, "NEVER ENDS", RepeatedDeadLetter)
}

// workIsAcknowledged holds for single acks only. A loop with offsets may keep them in its database.
func (j *loopJudge) workIsAcknowledged(m *messagelog.Message) *Violation {
	if !m.HadEffect() || !j.Acks || !j.Facts.Has(deliverylog.NeverCommits) {
		return nil
	}
	return j.violates(m, model.EveryMessageEnds, "NEVER ENDS", NoAckAtAll)
}

func (j *loopJudge) onlyFailuresArePutAside(m *messagelog.Message) *Violation {
	if !m.Aside || m.HadEffect() || m.Has(deliverylog.NeverWorks) {
		return nil
	}
	switch {
	case j.metOnlyShutdown(m):
		return j.violates(m, model.NoLostEffect, "PUT ASIDE", AsideAtShutdown)
	case !j.IsBroken() && !j.Facts.Has(deliverylog.EffectFails) && !j.Facts.Has(deliverylog.NeverWorks):
		return j.violates(m, model.NoLostEffect, "PUT ASIDE", AsideWithoutFailure)
	}
	return nil
}

func (j *loopJudge) acknowledgedHasEffect(m *messagelog.Message) *Violation {
	if !lacksEffect(m) || j.maySkip(m) {
		return nil
	}
	if j.keepsOwnOffsets() || m.Has(deliverylog.EndsWaiting, deliverylog.EndsDropped) {
		return nil // the broker has no acknowledgement for it
	}
	return j.violates(m, model.NoLostEffect, verdictLost, CommitWithoutEffect)
}

func (j *loopJudge) brokerGivesNothingUp(m *messagelog.Message) *Violation {
	if !m.Has(deliverylog.EndsDropped) || !lacksEffect(m) {
		return nil
	}
	if j.maySkip(m) || m.Has(deliverylog.EndsWaiting) {
		return nil // the test accepts the loss, or another copy still waits
	}
	return j.violates(m, model.NoLostEffect, "GIVEN UP", DroppedByBroker)
}

func (j *loopJudge) uncommittedHasEffect(m *messagelog.Message) *Violation {
	if !lacksEffect(m) || !j.keepsOwnOffsets() {
		return nil
	}
	return j.violates(m, model.NoLostEffect, "MISSING", MissingWithoutCommits)
}

func (j *loopJudge) loopSurvivesPanic(m *messagelog.Message) *Violation {
	if !m.Has(deliverylog.LoopPanicked) {
		return nil
	}
	return j.violates(m, model.EveryCallReturns, "DIES", FatalPanic)
}

func (j *loopJudge) loopGoesOn(m *messagelog.Message) *Violation {
	if !m.Has(deliverylog.LoopStalled) {
		return nil
	}
	return j.violates(m, model.EveryMessageEnds, "STUCK", StalledLoop)
}

// badMessageEnds leaves a message that blocks others to loopGoesOn.
func (j *loopJudge) badMessageEnds(m *messagelog.Message) *Violation {
	if !m.IsWaitingPoison() || j.keepsOwnOffsets() || j.Facts.Has(deliverylog.LoopStalled) {
		return nil
	}
	return j.violates(m, model.EveryMessageEnds, "NEVER ENDS", EndlessPoison)
}

func (j *loopJudge) restartHandlesTheRest(m *messagelog.Message) *Violation {
	if !m.Has(deliverylog.EndsWaiting) || !lacksEffect(m) {
		return nil
	}
	return j.violates(m, model.EveryMessageEnds, "STUCK", NeverHandled)
}

// keyOrderIsKept compares the first effects of messages with the same key. A message with copies in several partitions has no place
// in any order.
func (j *loopJudge) keyOrderIsKept() *Violation {
	if !j.Facts.Has(deliverylog.KeepsOrder) {
		return nil
	}
	type place struct {
		partition int
		key       string
	}
	last := map[place]*messagelog.Message{} // the latest published message that had an effect
	for _, e := range j.Log.Events {
		if e.What != deliverylog.Published {
			continue
		}
		m := j.Messages[e.Message-1]
		at := place{e.Partition, e.Detail}
		if first, _ := m.First(deliverylog.Published); first != e {
			continue
		}
		isSpread := slices.ContainsFunc(m.OfLoop, func(c deliverylog.Event) bool {
			return c.What == deliverylog.Published && c.Partition != e.Partition
		})
		if isSpread || firstEffectLine(m) == 0 {
			continue
		}
		if before := last[at]; before != nil && firstEffectLine(m) < firstEffectLine(before) {
			found := j.violates(m, model.KeyOrderKept, "OUT OF ORDER", EffectsOutOfOrder)
			found.Earlier = before
			return found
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
