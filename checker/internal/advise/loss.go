package advise

import (
	"cmp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file says why a delivery was acknowledged without its effect.

const (
	RemedyHalf   = "Write all parts in one transaction, or let each part go on if it is already done."
	remedyMarked = "Mark a message as done only after its effect, or in the same transaction. While there is only a claim, return an error."
)

// OnLoss says why a handler has acknowledged a message without its effect. missing is the name of that effect.
func OnLoss(m *messagelog.Message, l *deliverylog.Log, acknowledged *messagelog.Delivery, missing string) Advice {
	traces := slices.DeleteFunc(tracesOf(m), trace.isBrokenPoll)
	by := traceOf(traces, acknowledged)
	fault, failed := by.failure()
	ofOwnRecord, metOwnRecord := adviseOnOwnRecord(l, by)
	isOnlyDelivery := len(traces) == 1
	dropped := dropOfPendingEntries(l)
	switch {
	case WasOnlyReplayed(m, missing):
		return OnSharedKey(m)
	case isStep(dropped):
		return Shows("%s removed a consumer with its pending entries, so no worker could claim them.", dropped.QuotedRequest()).
			So("Delete a consumer only when it has no pending entry.").At(dropped)
	case slices.ContainsFunc(traces, func(t trace) bool { return t.IsJob }):
		ofLostJob := adviseOnLostJob(traces).afterCrashOfJob(traces)
		return cmp.Or(adviseOnOwnMark(traces), ofLostJob.And(adviseOnQueueKeys(l, traces).Facts))
	case metOwnRecord && m.Kind == "":
		return ofOwnRecord
	case failed && by.wroteStatusBefore(fault.At):
		return adviseOnEarlyStatus(by)
	case failed:
		return adviseOnIgnoredError(by, fault)
	case l.Has(deliverylog.ManyRefusals):
		return Shows("The message was refused again and again while its claim lasted, and was then skipped.").
			So("If you limit the attempts, count only those that get the claim. Keep a message that you give up as a dead letter.")
	case m.Kind != "": // the delivery need not be the one that lacks its effect
		return adviseOnOrder(l)
	case by.Has(deliverylog.Retried):
		return adviseOnRetry(by)
	case by.Has(deliverylog.EffectWritten) && !by.Has(deliverylog.CommittedEffect) && !m.Half:
		return Shows("The effect was written, but its transaction was not committed.").So("Return nil only after the commit.")
	case by.leavesWriteOpen():
		return Shows("The message was acknowledged while the transaction with its writes was still open.").So("Commit before you answer.")
	case by.Has(deliverylog.WorkerCrashed) && isOnlyDelivery && m.Overdue == "":
		return Shows("The worker crashed after it had returned nil.").
			So("Return nil only when the work is done, or stored as a job. Declare such jobs with scenarios.DeferredWork.")
	case isOnlyDelivery && isAloneAndUndisturbed(m, l) && by.changedData():
		return Shows("Nothing was broken. If the delivery has stored a job that does the work later, declare its time with scenarios.DeferredWork.")
	case traces[0].Delivery == acknowledged && by.isClean() && !by.overlapsAny(traces):
		return adviseOnOtherMessage(m, l, by)
	}
	return adviseOnSkip(m, traces, by)
}

// isAloneAndUndisturbed reports whether this is the log's only message, and it met neither a fault nor a race.
func isAloneAndUndisturbed(m *messagelog.Message, l *deliverylog.Log) bool {
	return len(messagelog.Read(l)) == 1 && !m.Disturbed
}

func (t trace) overlapsAny(others []trace) bool {
	return slices.ContainsFunc(others, func(other trace) bool { return t.Overlaps(other.Delivery) })
}

// isBrokenPoll reports whether a job has only waited at its queue when the connection ended.
func (t trace) isBrokenPoll() bool {
	requests := t.Requests()
	isWork := func(e messagelog.Step) bool { return !e.IsBrokenWait() }
	return t.IsJob && len(requests) > 0 && !slices.ContainsFunc(requests, isWork)
}

// leavesWriteOpen reports whether the last request of a delivery is a write, and its transaction has not ended.
func (t trace) leavesWriteOpen() bool {
	requests := t.Requests()
	if len(requests) == 0 {
		return false
	}
	last := &requests[len(requests)-1].Event
	return last.Transaction > 0 && last.Writes == "" && messagelog.IsWrite(last)
}

// WasOnlyReplayed reports whether the provider knew the key of an effect that the message never had.
func WasOnlyReplayed(m *messagelog.Message, name string) bool {
	if slices.ContainsFunc(m.Effects, func(e messagelog.Effect) bool { return e.Name == name }) {
		return false
	}
	isReplay := func(e deliverylog.Event) bool { return e.What == deliverylog.EffectReplayed && e.Detail == name }
	return slices.ContainsFunc(m.InOrder(), func(d *messagelog.Delivery) bool { return slices.ContainsFunc(d.Events, isReplay) })
}

// OnSharedKey is for an effect that the provider ignored, because another message had used its key.
func OnSharedKey(m *messagelog.Message) Advice {
	found := Shows("The provider knew the idempotency key from another request.").So("Give each effect of each message its own key.")
	for _, t := range tracesOf(m) {
		if replayed := t.Where(is(deliverylog.EffectReplayed)); replayed != nil {
			return found.At(messagelog.Last(replayed))
		}
	}
	return found
}

// adviseOnRetry is for a delivery whose last broken request was sent again.
func adviseOnRetry(by trace) Advice {
	requests := by.Requests()
	if len(requests) < 2 || !by.Has(deliverylog.LostReply, deliverylog.LostLastReply) {
		return Advice{}
	}
	for i := 1; i < len(requests); i++ {
		first, again := requests[i-1], requests[i]
		if first.HasSameRequest(again) && first.IsChange() && again.FoundNothing() {
			return Shows("%s was sent again after its reply was lost, so it met its own write.", first.QuotedRequest()).
				So("Take a message for a duplicate only if its work is finished. While there is only a claim, return an error.").withSafeClaim().At(again)
		}
	}
	return Advice{}
}

// adviseOnSkip is for a delivery without a fault, after or beside others that did not finish the message.
func adviseOnSkip(m *messagelog.Message, traces []trace, by trace) Advice {
	others := slices.DeleteFunc(slices.Clone(traces), func(t trace) bool { return t.Delivery == by.Delivery || t.Begun > by.Returned })
	if len(others) == 0 || !by.isClean() {
		return Advice{}
	}
	if m.Half {
		return Remedy(RemedyHalf)
	}
	for _, other := range others {
		stray, found := other.strayWrite()
		if found && by.mentionsTableOf(stray) && !by.changedData() {
			return strayAdvice(stray).And("The next delivery found it.")
		}
	}
	failures := len(slices.DeleteFunc(slices.Clone(others), trace.isClean))
	switch {
	case by.overlapsAny(others) && m.IsOfHandler():
		return Shows("One worker acknowledged the message while another one had not finished it.").
			So("While another worker has the message, return an error and not nil: nobody gets it again if that worker fails.").
			At(by.lastRefusedWrite())
	case failures > 1:
		return Shows("The message was acknowledged after %d failed attempts. "+
			"If it then becomes a dead letter, tell the kit with m.PutAside or DeadLetters.", failures)
	}
	return adviseOnSkipAfterFailure(others[0], by)
}

// adviseOnSkipAfterFailure says what a failed delivery has left behind that made the next one skip the work.
func adviseOnSkipAfterFailure(first, next trace) Advice {
	failedAt := first.failedAt()
	switch {
	case failedAt == messagelog.Never || failedAt > next.Begun:
		return Advice{}
	case next.Requests() == nil && first.Requests() != nil && first.Worker == next.Worker:
		return Shows("The second delivery sent no request, so what made it skip the work is in the worker's memory.").
			So("Remember a message in memory only after its effect is committed.")
	case first.commitAfterError() != nil:
		return Shows("After the error, the first delivery committed its transaction.").So("Roll back after each error and panic.").
			At(first.commitAfterError()[0])
	case first.implicitCommit() != nil:
		return Shows("%s committed the transaction before its work was done.", first.implicitCommit()[0].QuotedRequest()).
			So("Keep that statement out of the transaction.").At(first.implicitCommit()[0])
	case first.Has(deliverylog.EffectPanics) && first.Changes(0, failedAt) != nil && first.Changes(failedAt, messagelog.Never) != nil:
		mark := first.Changes(failedAt, messagelog.Never)[0]
		return Shows("After the panic, the delivery sent %s.", mark.QuotedRequest()).
			So("Mark a message as done only after its effect. A deferred function sees a nil error during a panic.").At(mark)
	case first.Has(deliverylog.TimesOut) && first.Changes(failedAt, messagelog.Never) != nil:
		mark := first.Changes(failedAt, messagelog.Never)[0]
		return Shows("After the timeout, the delivery sent %s, and the next one skipped the work.", mark.QuotedRequest()).
			So("Save DONE only if the work has succeeded, and release the claim otherwise.").At(mark)
	case first.changedData():
		return adviseOnMarkOfFailure(first, next)
	case first.Requests() == nil && next.Requests() == nil:
		return Shows("The delivery after the failed one skipped the work.").So(remedyMarked).withSafeClaim()
	}
	return Advice{}
}

// adviseOnMarkOfFailure names the write of a failed delivery that the next one has met.
func adviseOnMarkOfFailure(first, next trace) Advice {
	changes := first.Changes(0, messagelog.Never)
	beforeFailure := len(first.Changes(0, first.failedAt()))
	candidates := changes[:max(1, beforeFailure)] // later changes may be mere clean-up
	requests := next.work()
	for _, mark := range slices.Backward(candidates) {
		meetings := slices.DeleteFunc(slices.Clone(requests), func(e messagelog.Step) bool { return !e.Touches(mark) })
		if len(meetings) == 0 {
			continue
		}
		found := Shows("The failed delivery had sent %s, and the next one skipped the work.", mark.QuotedRequest()).So(remedyMarked).withSafeClaim()
		if len(meetings) > 1 {
			return found // the write may be a right claim, which a second request has misread
		}
		return found.At(mark)
	}
	return Shows("The delivery after the failed one skipped the work.").So(remedyMarked).withSafeClaim()
}

// commitAfterError returns the end of a transaction that had a write before the delivery's failure, and was committed after it.
func (t trace) commitAfterError() []messagelog.Step {
	before := t.Changes(0, t.failedAt())
	return t.Where(func(e *messagelog.Step) bool {
		isInTransaction := func(write messagelog.Step) bool { return write.Transaction == e.Transaction }
		return commits(e) && e.At > t.failedAt() && slices.ContainsFunc(before, isInTransaction)
	})
}

// commits reports whether a statement has ended a transaction and kept its writes.
func commits(e *messagelog.Step) bool { return e.Transaction > 0 && e.Writes == deliverylog.Kept }

// implicitCommit returns the statements that have committed a transaction without asking for it, as DDL does on MySQL.
func (t trace) implicitCommit() []messagelog.Step {
	return t.Where(func(e *messagelog.Step) bool {
		return commits(e) && isOneOf(e.Verb(), "CREATE", "ALTER", "DROP", "TRUNCATE", "LOCK")
	})
}

// adviseOnOtherMessage is for a first delivery that met no fault.
func adviseOnOtherMessage(m *messagelog.Message, l *deliverylog.Log, by trace) Advice {
	for _, other := range messagelog.Read(l) {
		if other.Number == m.Number {
			continue
		}
		for _, t := range tracesOf(other) {
			if t.Worker != by.Worker && by.Overlaps(t.Delivery) && m.Result != nil {
				return adviseOnTwoMessages(by, t)
			}
		}
	}
	isAfterAnother := slices.ContainsFunc(l.Events, func(e deliverylog.Event) bool {
		return e.What == deliverylog.Acknowledged && e.Message != m.Number && e.At <= by.Begun
	})
	if !isAfterAnother || by.changedData() || by.madeEffect() {
		return Advice{}
	}
	isFault := func(e deliverylog.Event) bool { return e.What.IsFault() }
	if l.Has(deliverylog.TimePasses) || slices.ContainsFunc(l.Events, isFault) {
		return Advice{}
	}
	return Shows("Nothing was broken, and the first delivery of this message changed nothing. Another message had come before it.").
		So("Recognise a duplicate by its whole id: two orders with the same content are two orders.").
		At(by.firstToTouch(changesOfOthers(m, l)))
}

// adviseOnTwoMessages is for two messages that were both acknowledged, although the data lacks the effect of one.
func adviseOnTwoMessages(both ...trace) Advice {
	for _, t := range both {
		if !t.isClean() {
			return Advice{}
		}
	}
	for _, t := range both {
		refused := t.Where(func(e *messagelog.Step) bool {
			return e.IsRequest() && (strings.HasPrefix(e.Reply(), "error ") || e.IsAborted())
		})
		if refused == nil {
			continue
		}
		conflict := messagelog.Last(refused)
		if t.Changes(conflict.At, messagelog.Never) == nil {
			return Shows("%s failed because of another message, and its message was acknowledged.", conflict.QuotedRequest()).
				So("A conflict is a reason to try again, and no duplicate.").At(conflict)
		}
	}
	for _, t := range both {
		missed := t.Where((*messagelog.Step).IsNoOpWrite)
		if missed != nil {
			return Shows("Two messages were handled at once, and %s changed nothing for one of them.", missed[0].QuotedRequest()).At(missed[0])
		}
		if !t.changedData() {
			return Advice{}
		}
	}
	return Shows("Two messages changed the data at once, and both were acknowledged.").
		So("Change the value in one statement, or lock it before you read it.").At(overwritingWrite(both))
}
