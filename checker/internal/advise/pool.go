package advise

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file is for a message that was unfinished when the commit of a later one passed it. The usual causes are a loop that goes on
// after an error, and a commit before the work. But a pool of workers may do neither, and still commit out of order.

// adviseOnPool returns no advice unless the log speaks against the usual causes.
func (j *Loop) adviseOnPool(lost *messagelog.Message, commit deliverylog.Event) Advice {
	later := j.messageAt(commit)
	if later == nil || later == lost {
		return Advice{}
	}
	progress := lost.ProgressAt(commit)
	if progress == messagelog.AtWork && wereHandledAtOnce(lost, later, commit) {
		return Shows("The consumer handled both at once, and %s overtook %s.", j.Name(later), j.Name(lost)).So(j.WithLater)
	}
	if progress != messagelog.HadFail && progress != messagelog.Unread {
		return Advice{}
	}
	run := j.runAround(commit)
	if !run.hasWorkedOn(later, commit.At) {
		return Advice{}
	}
	mayComeAgain := lost.HasCopies() || later.HasCopies() || j.Log.Has(deliverylog.OffsetsReset)
	if run.beginsFirst(later, lost) && !mayComeAgain {
		return Shows("The consumer began the messages out of order, and %s overtook %s.", j.Name(later), j.Name(lost)).So(j.WithLater)
	}
	if progress == messagelog.HadFail && run.endsWithError() {
		return Shows("The loop returned an error, but it had handled and committed %s by then.", j.Name(later)).So(j.WithLater)
	}
	return Advice{}
}

// wereHandledAtOnce reports whether the committing consumer did the work of the quick message while the slow one was unfinished.
func wereHandledAtOnce(slow, quick *messagelog.Message, commit deliverylog.Event) bool {
	slowWork, isSlowBegun := lastTraceBefore(slow, commit)
	quickWork, isQuickBegun := lastTraceBefore(quick, commit)
	return isSlowBegun && isQuickBegun && slowWork.isBusyBeside(quickWork, commit)
}

// messageAt returns the message with the offset of a commit, or nil.
func (j *Loop) messageAt(commit deliverylog.Event) *messagelog.Message {
	isThere := func(e deliverylog.Event) bool {
		return e.What == deliverylog.Published && e.Partition == commit.Partition && e.Offset == commit.Offset
	}
	for _, m := range j.Messages {
		if slices.ContainsFunc(m.OfLoop, isThere) {
			return m
		}
	}
	return nil
}

// lastTraceBefore returns the delivery of a message that the committing consumer had begun last.
func lastTraceBefore(m *messagelog.Message, commit deliverylog.Event) (_ trace, found bool) {
	for _, t := range slices.Backward(tracesOf(m)) {
		if t.Worker == commit.Worker && t.Begun <= commit.At {
			return t, true
		}
	}
	return trace{}, false
}

// isBusyBeside reports whether a delivery was unfinished at the commit, although another one had done its work meanwhile.
func (t trace) isBusyBeside(other trace, commit deliverylog.Event) bool {
	hasWorked := other.Changes(0, commit.At) != nil || other.madeEffect()
	pause, hasPaused := t.Last(deliverylog.StandsBefore, deliverylog.LateRequest, deliverylog.Continues)
	isPaused := hasPaused && pause.What != deliverylog.Continues
	goesOn := t.Where(func(e *messagelog.Step) bool { return e.IsRequest() && e.At > commit.At }) != nil
	return hasWorked && (isPaused || goesOn)
}

// loopRun has the events of one consumer, from a start of its loop to the end.
type loopRun []deliverylog.Event

func (j *Loop) runAround(commit deliverylog.Event) (run loopRun) {
	for _, e := range j.Log.Events {
		if e.Worker != commit.Worker {
			continue
		}
		if e.What == deliverylog.LoopStarted {
			if e.At > commit.At {
				break
			}
			run = nil
		}
		run = append(run, e)
	}
	return run
}

// beginsFirst reports whether the run has received both messages, and a before b.
func (run loopRun) beginsFirst(a, b *messagelog.Message) bool {
	receiptOf := func(m *messagelog.Message) int {
		return slices.IndexFunc(run, func(e deliverylog.Event) bool { return e.What == deliverylog.Delivered && e.Message == m.Number })
	}
	return receiptOf(a) >= 0 && receiptOf(a) < receiptOf(b)
}

func (run loopRun) hasWorkedOn(m *messagelog.Message, by time.Duration) bool {
	return slices.ContainsFunc(run, func(e deliverylog.Event) bool {
		isWork := isOneOf(e.What, deliverylog.Statement, deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.EffectWritten)
		return isWork && e.Message == m.Number && e.At <= by
	})
}

// endsWithError is false for a loop that was asked to end, because it then returns the error of its context.
func (run loopRun) endsWithError() bool {
	for _, e := range run {
		switch e.What {
		case deliverylog.ContextEnded, deliverylog.WorkerCrashed:
			return false
		case deliverylog.LoopReturned:
			return e.Detail != "" && e.Detail != deliverylog.EndOfTest
		}
	}
	return false
}
