package advise

import (
	"cmp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
)

// This file is for a loop that has committed past a message which the kit did not fail.

// OnUnfinished looks for the other message or the rebalance that has led to the commit.
func (j *Loop) OnUnfinished(m *messagelog.Message) Advice {
	own, _ := m.Last(model.EndsPassed)
	commit, isPassed := m.Passing(own.Partition, own.Offset)
	if !isPassed || j.Acks {
		return Advice{}
	}
	return cmp.Or(j.adviseOnRebalance(m, commit), j.adviseOnOvertaking(m, commit))
}

// adviseOnOvertaking is for a consumer that has handled a later message beside this one.
func (j *Loop) adviseOnOvertaking(m *messagelog.Message, commit model.DeliveryEvent) Advice {
	quick := j.messageAt(commit)
	if quick == nil || quick == m || m.ProgressAt(commit) != messagelog.AtWork {
		return Advice{}
	}
	slowWork, isSlowBegun := lastTraceBefore(m, commit)
	quickWork, isQuickBegun := lastTraceBefore(quick, commit)
	if !isSlowBegun || !isQuickBegun || !slowWork.isBusyBeside(quickWork, commit) {
		return Advice{}
	}
	return Shows("The consumer handled both at once, and %s overtook %s.", j.Name(quick), j.Name(m)).So(j.WithLater)
}

// messageAt returns the message with the offset of a commit, or nil.
func (j *Loop) messageAt(commit model.DeliveryEvent) *messagelog.Message {
	isThere := func(e model.DeliveryEvent) bool {
		return e.What == model.Published && e.Partition == commit.Partition && e.Offset == commit.Offset
	}
	for _, m := range j.Messages {
		if slices.ContainsFunc(m.OfLoop, isThere) {
			return m
		}
	}
	return nil
}

// lastTraceBefore returns the delivery of a message that the committing consumer had begun last.
func lastTraceBefore(m *messagelog.Message, commit model.DeliveryEvent) (_ Trace, found bool) {
	for _, t := range slices.Backward(Traces(m)) {
		if t.Worker == commit.Worker && t.Begun <= commit.At {
			return t, true
		}
	}
	return Trace{}, false
}

// isBusyBeside reports whether a delivery was unfinished at the commit, although another one had done its work meanwhile.
func (t Trace) isBusyBeside(other Trace, commit model.DeliveryEvent) bool {
	hasWorked := other.Changes(0, commit.At) != nil || other.madeEffect()
	pause, hasPaused := t.Last(model.StandsBefore, model.LateRequest, model.Continues)
	isPaused := hasPaused && pause.What != model.Continues
	goesOn := t.where(func(e *messagelog.Step) bool { return e.IsRequest() && e.At > commit.At }) != nil
	return hasWorked && (isPaused || goesOn)
}

// adviseOnRebalance is for a consumer that has given a message up at a rebalance, and has committed past it.
func (j *Loop) adviseOnRebalance(m *messagelog.Message, commit model.DeliveryEvent) Advice {
	rebalance, found := j.rebalanceBefore(m, commit)
	if !found || wasCutShort(m, j.Log, commit) {
		return Advice{}
	}
	for _, e := range m.OfLoop {
		if hasOtherCause(e, rebalance) {
			return Advice{}
		}
	}
	if m.CameAgain(commit.At) {
		return Advice{} // the loop may have taken it for a duplicate
	}
	return Shows("The commit came after a rebalance had begun, and the consumer did not finish %s.", j.Name(m)).
		So("When a partition is revoked, stop at the first unfinished message. Mark and commit only those before it.")
}

// hasOtherCause reports whether an event is a failure that did not come from a context which the rebalance has ended.
func hasOtherCause(e, rebalance model.DeliveryEvent) bool {
	switch e.What {
	case model.EffectFails:
		return e.At < rebalance.At || !strings.Contains(e.Detail, "context canceled")
	case model.LostRequest, model.LostReply: // a driver drops its connection when the context ends
		return e.At < rebalance.At
	}
	return isOneOf(e.What, model.ServerError, model.NetworkBroken, model.EffectPanics, model.NeverWorks)
}

// rebalanceBefore returns the event that began a rebalance while the committing consumer had the message or its partition.
func (j *Loop) rebalanceBefore(m *messagelog.Message, commit model.DeliveryEvent) (rebalance model.DeliveryEvent, found bool) {
	published, _ := m.First(model.Published)
	isAtWork := false
	for _, e := range j.Log.Events {
		if e.At > commit.At {
			break
		}
		isOwn := e.Worker == commit.Worker
		if isOwn && (e.What == model.Delivered || e.What == model.LoopStarted) {
			isAtWork = e.What == model.Delivered
			found = found && isAtWork
		}
		isJoin := !isOwn && e.What == model.LoopStarted
		isExpiry := isOwn && e.What == model.SessionOver
		mayHaveMessage := isAtWork && e.At >= published.At
		if mayHaveMessage && (isJoin || isExpiry) {
			rebalance, found = e, true
		}
	}
	return rebalance, found
}
