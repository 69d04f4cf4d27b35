package deliveries

import (
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker/internal/advise"
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
)

// This file reads the log of a consume loop. A loop returns nothing for a single message, so the committed offset counts: a message
// that lies before it is never read again.

// loopJudge has one method for each guarantee.
type loopJudge struct {
	messagelog.Loop
	words advise.Loop // for the text of a violation; no verdict rests on them

	onlyShutdown bool // see [loopJudge.isOnlyShutdown]
	killed       time.Duration
}

func newLoopJudge(l *model.DeliveryLog, all []*messagelog.Message) *loopJudge {
	loop := messagelog.LoopOf(l, all)
	j := &loopJudge{Loop: loop, words: advise.NewLoop(loop)}
	j.onlyShutdown, j.killed = j.isOnlyShutdown()
	return j
}

// violated returns the reason why the outcome of a message is wrong; nil: it is right.
func (j *loopJudge) violated(m *messagelog.Message) *finding {
	for _, guarantee := range j.guarantees() {
		if reason := guarantee(m); reason != nil {
			return reason
		}
	}
	return nil
}

func (j *loopJudge) keepsOwnOffsets() bool { return !j.Acks && j.Facts.Has(model.NeverCommits) }

// lacksEffect reports whether the loop still owes the message an effect.
func lacksEffect(m *messagelog.Message) bool {
	lacksOne := !m.HadEffect() || missingEffect(m) != ""
	return m.Has(model.Published) && lacksOne && !m.Aside && !m.Has(model.NeverWorks)
}

// missingEffect names an observed or a named effect that did not happen; empty: there is no such one.
func missingEffect(m *messagelog.Message) string {
	if m.Result != nil && m.Half {
		return "the data has half of its effect: " + m.Result.Detail
	}
	if m.Result != nil && m.Result.What == model.ResultShort {
		return "the data lacks an effect: " + m.Result.Detail
	}
	for _, name := range m.Expected {
		if (name != "" || m.HadEffect()) && !slices.ContainsFunc(m.Effects, func(e messagelog.Effect) bool { return e.Name == name }) {
			return "its " + effectCalled(name) + " never happened"
		}
	}
	return ""
}

// maySkip reports whether the team accepts that the loop has dropped the message: it failed more than once, or an outage began before
// the loop had passed it.
func (j *loopJudge) maySkip(m *messagelog.Message) bool {
	failures := m.Count(model.EffectFails, model.EffectPanics, model.ServerError, model.LostRequest, model.LostReply)
	passed, isPassed := m.Last(model.OffsetCommitted)
	metOutage := j.Facts.FirstOutage != messagelog.Never && (!isPassed || j.Facts.FirstOutage <= passed.At)
	return j.Facts.Has(model.MaySkip) && (failures > 1 || m.Has(model.EndsDropped) && failures > 0 || metOutage)
}

// isBroken reports whether the plan has broken more than single effects. The steps in but do not count.
func (j *loopJudge) isBroken(but ...model.DeliveryStep) bool {
	for fault := range j.Facts.MessageFaults {
		if fault != model.EffectFails && !slices.Contains(but, fault) {
			return true
		}
	}
	return false
}

// isOnlyShutdown reports whether nothing went wrong but that a consumer was asked to end. The kit fails no effect of such a consumer,
// so a failure there comes from the shutdown. killed is when such a consumer first died before its end, or never.
func (j *loopJudge) isOnlyShutdown() (is bool, killed time.Duration) {
	some, asked := false, map[int]bool{}
	killed = messagelog.Never
	for _, e := range j.Log.Events {
		switch {
		case e.What == model.ContextEnded:
			some, asked[e.Worker] = some || e.Message > 0, true
		case e.What == model.LoopStarted:
			asked[e.Worker] = false
		case e.What == model.WorkerCrashed && asked[e.Worker]:
			killed = min(killed, e.At)
		case e.What == model.NeverWorks, e.What == model.EffectFails && !asked[e.Worker]:
			return false, killed
		}
	}
	return some && !j.isBroken(model.ContextEnded), killed
}

// metOnlyShutdown ignores a kill after the loop had finished the message.
func (j *loopJudge) metOnlyShutdown(m *messagelog.Message) bool {
	commit, isCommitted := m.Last(model.OffsetCommitted)
	return j.onlyShutdown && (j.killed == messagelog.Never || isCommitted && commit.At < j.killed)
}

// unclearPlace says why a message is not proved to be lost.
func (j *loopJudge) unclearPlace(topic string) string {
	return fmt.Sprintf("your loop wrote to the %s %s, but no message of this test can be found in it; if it is for dead letters, call env.PutAside", j.words.Topic, topic)
}
