package deliveries

import (
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file reads the log of a consume loop. A loop returns nothing for a single message, so the committed offset counts: a message
// that lies before it is never read again.

// loopJudge has one method for each guarantee.
type loopJudge struct {
	messagelog.Loop

	onlyShutdown bool // see [loopJudge.isOnlyShutdown]
	killed       time.Duration
}

func newLoopJudge(l *deliverylog.Log, all []*messagelog.Message) *loopJudge {
	j := &loopJudge{Loop: messagelog.LoopOf(l, all)}
	j.onlyShutdown, j.killed = j.isOnlyShutdown()
	return j
}

// violated returns the reason why the outcome of a message is wrong; nil: it is right.
func (j *loopJudge) violated(m *messagelog.Message) *Violation {
	for _, guarantee := range j.guarantees() {
		if reason := guarantee(m); reason != nil {
			return reason
		}
	}
	return nil
}

func (j *loopJudge) violates(m *messagelog.Message, id model.InvariantID, wrong string, kind Kind) *Violation {
	found := violates(m, j.Log, id, wrong, kind)
	found.Messages = j.Messages
	return found
}

func (j *loopJudge) keepsOwnOffsets() bool { return !j.Acks && j.Facts.Has(deliverylog.NeverCommits) }

// lacksEffect reports whether the loop still owes the message an effect.
func lacksEffect(m *messagelog.Message) bool {
	_, lacksNamedOne := m.MissingEffect()
	lacksOne := !m.HadEffect() || lacksNamedOne || m.HasHalfResult() || m.HasShortResult()
	return m.Has(deliverylog.Published) && lacksOne && !m.Aside && !m.Has(deliverylog.NeverWorks)
}

// maySkip reports whether the team accepts that the loop has dropped the message: it failed more than once, or an outage began before
// the loop had passed it.
func (j *loopJudge) maySkip(m *messagelog.Message) bool {
	failures := m.Count(deliverylog.EffectFails, deliverylog.EffectPanics, deliverylog.ServerError, deliverylog.LostRequest, deliverylog.LostReply)
	passed, isPassed := m.Last(deliverylog.OffsetCommitted)
	metOutage := j.Facts.FirstOutage != messagelog.Never && (!isPassed || j.Facts.FirstOutage <= passed.At)
	return j.Facts.Has(deliverylog.MaySkip) && (failures > 1 || m.Has(deliverylog.EndsDropped) && failures > 0 || metOutage)
}

// isOnlyShutdown reports whether nothing went wrong but that a consumer was asked to end. The kit fails no effect of such a consumer,
// so a failure there comes from the shutdown. killed is when such a consumer first died before its end, or never.
func (j *loopJudge) isOnlyShutdown() (is bool, killed time.Duration) {
	some, asked := false, map[int]bool{}
	killed = messagelog.Never
	for _, e := range j.Log.Events {
		switch {
		case e.What == deliverylog.ContextEnded:
			some, asked[e.Worker] = some || e.Message > 0, true
		case e.What == deliverylog.LoopStarted:
			asked[e.Worker] = false
		case e.What == deliverylog.WorkerCrashed && asked[e.Worker]:
			killed = min(killed, e.At)
		case e.What == deliverylog.NeverWorks, e.What == deliverylog.EffectFails && !asked[e.Worker]:
			return false, killed
		}
	}
	return some && !j.IsBroken(deliverylog.ContextEnded), killed
}

// metOnlyShutdown ignores a kill after the loop had finished the message.
func (j *loopJudge) metOnlyShutdown(m *messagelog.Message) bool {
	commit, isCommitted := m.Last(deliverylog.OffsetCommitted)
	return j.onlyShutdown && (j.killed == messagelog.Never || isCommitted && commit.At < j.killed)
}
