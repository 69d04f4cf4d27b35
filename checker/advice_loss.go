package checker

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// This file says why a delivery was acknowledged without its effect.

const (
	remedyHalf   = "Write all parts in one transaction, or let each part go on if it is already done."
	remedyMarked = "Mark a message as done only after its effect, or in the same transaction. While there is only a claim, return an error."
)

// adviseOnLoss says why a handler has acknowledged a message without its effect. missing is the name of that effect.
func (m *message) adviseOnLoss(l *model.DeliveryLog, acknowledged *delivery, missing string) advice {
	traces := slices.DeleteFunc(m.traces(), trace.isBrokenPoll)
	by := traceOf(traces, acknowledged)
	fault, failed := by.failure()
	ofOwnRecord, metOwnRecord := adviseOnOwnRecord(l, by)
	isOnlyDelivery := len(traces) == 1
	switch {
	case m.wasOnlyReplayed(missing):
		return adviseOnSharedKey()
	case slices.ContainsFunc(traces, func(t trace) bool { return t.isJob }):
		return cmp.Or(adviseOnOwnMark(traces), adviseOnQueueKeys(l, traces), adviseOnLostJob(traces))
	case metOwnRecord && m.kind == "":
		return ofOwnRecord
	case failed:
		return adviseOnIgnoredError(by, fault)
	case m.kind != "": // the delivery need not be the one that lacks its effect
		return advice{}
	case by.has(model.Retried):
		return adviseOnRetry(by)
	case by.has(model.EffectWritten) && !by.has(model.CommittedEffect) && !m.half:
		return shows("The effect was written, but its transaction was not committed.").so("Return nil only after the commit.")
	case by.leavesWriteOpen():
		return shows("The message was acknowledged while the transaction with its writes was still open.").so("Commit before you answer.")
	case by.has(model.WorkerCrashed) && isOnlyDelivery && m.overdue == "":
		return shows("The worker crashed after it had returned nil.").
			so("Return nil only when the work is done, or stored as a job. Declare such jobs with scenarios.DeferredWork.")
	case isOnlyDelivery && m.isAloneAndUndisturbed(l) && by.changedData():
		return shows("Nothing was broken. If the delivery has stored a job that does the work later, declare its time with scenarios.DeferredWork.")
	case traces[0].delivery == acknowledged && by.isClean() && !by.overlapsAny(traces):
		return m.adviseOnOtherMessage(l, by)
	}
	return m.adviseOnSkip(traces, by)
}

// isAloneAndUndisturbed reports whether this is the log's only message, and it met neither a fault nor a race.
func (m *message) isAloneAndUndisturbed(l *model.DeliveryLog) bool {
	return len(messagesOf(l)) == 1 && !m.disturbed
}

func (t trace) overlapsAny(others []trace) bool {
	return slices.ContainsFunc(others, func(other trace) bool { return t.overlaps(other.delivery) })
}

// isBrokenPoll reports whether a job has only waited at its queue when the connection ended.
func (t trace) isBrokenPoll() bool {
	requests := t.requests()
	isWork := func(e ToldEvent) bool { return !e.isBrokenWait() }
	return t.isJob && len(requests) > 0 && !slices.ContainsFunc(requests, isWork)
}

// isBrokenWait reports whether a blocking command of Redis has ended without an answer.
func (e *ToldEvent) isBrokenWait() bool {
	return e.reply() == "no reply" && blocksRedis.MatchString(e.request())
}

var blocksRedis = regexp.MustCompile(`^(B[LRZ]M?(POP|MOVE)|XREAD.* BLOCK )`)

// leavesWriteOpen reports whether the last request of a delivery is a write, and its transaction has not ended.
func (t trace) leavesWriteOpen() bool {
	requests := t.requests()
	if len(requests) == 0 {
		return false
	}
	last := &requests[len(requests)-1].DeliveryEvent
	return last.Transaction > 0 && last.Writes == "" && isWrite(last)
}

// wasOnlyReplayed reports whether the provider knew the key of an effect that the message never had.
func (m *message) wasOnlyReplayed(name string) bool {
	if slices.ContainsFunc(m.effects, func(e effect) bool { return e.name == name }) {
		return false
	}
	isReplay := func(e model.DeliveryEvent) bool { return e.What == model.EffectReplayed && e.Detail == name }
	return slices.ContainsFunc(m.inOrder(), func(d *delivery) bool { return slices.ContainsFunc(d.events, isReplay) })
}

func adviseOnSharedKey() advice {
	return shows("The provider knew the idempotency key from another request.").
		so("Give each effect of each message its own key.")
}

func adviseOnIgnoredError(by trace, fault model.DeliveryEvent) advice {
	later := by.changes(fault.At, by.returned+1)
	switch {
	case by.triedAgain(fault.At):
		return shows("The delivery met an error, tried again, and returned nil without the effect.")
	case fault.What == model.EffectPanics:
		return shows("The handler recovered from the panic, and returned nil.").so("Turn the panic into an error.")
	case later != nil:
		return shows("The delivery met an error, sent %s, and returned nil without the effect.", later[0].quotedRequest()).
			so("Return the error, so that the message comes again. If you keep it as a dead letter, tell the kit with m.PutAside or DeadLetters.")
	case strings.HasSuffix(strings.ToUpper(fault.Detail), "COMMIT"):
		return shows("The COMMIT failed, and the handler returned nil.").so("Return the error of Commit.")
	}
	return shows("The delivery met an error, and returned nil without the effect.").
		so("Return the error, so that the message comes again.")
}

// adviseOnRetry is for a delivery whose last broken request was sent again.
func adviseOnRetry(by trace) advice {
	requests := by.requests()
	if len(requests) < 2 || !by.has(model.LostReply, model.LostLastReply) {
		return advice{}
	}
	for i := 1; i < len(requests); i++ {
		first, again := requests[i-1], requests[i]
		if first.hasSameRequest(again) && first.isChange() && again.foundNothing() {
			return shows("%s was sent again after its reply was lost, so it met its own write.", first.quotedRequest()).
				so("Take a message for a duplicate only if its work is finished. While there is only a claim, return an error.")
		}
	}
	return advice{}
}

// adviseOnSkip is for a delivery without a fault, after or beside others that did not finish the message.
func (m *message) adviseOnSkip(traces []trace, by trace) advice {
	others := slices.DeleteFunc(slices.Clone(traces), func(t trace) bool { return t.delivery == by.delivery || t.begun > by.returned })
	if len(others) == 0 || !by.isClean() {
		return advice{}
	}
	if m.half {
		return remedy(remedyHalf)
	}
	for _, other := range others {
		stray, found := other.strayWrite()
		if found && by.mentionsTableOf(stray) && !by.changedData() {
			return strayAdvice(stray).and("The next delivery found it.")
		}
	}
	failures := len(slices.DeleteFunc(slices.Clone(others), trace.isClean))
	switch {
	case by.overlapsAny(others) && m.isOfHandler():
		return shows("One worker acknowledged the message while another one had not finished it.").
			so("While another worker has the message, return an error and not nil: nobody gets it again if that worker fails.")
	case failures > 1:
		return shows("The message was acknowledged after %d failed attempts. "+
			"If it then becomes a dead letter, tell the kit with m.PutAside or DeadLetters.", failures)
	}
	return adviseOnSkipAfterFailure(others[0], by)
}

// adviseOnSkipAfterFailure says what a failed delivery has left behind that made the next one skip the work.
func adviseOnSkipAfterFailure(first, next trace) advice {
	failedAt := first.failedAt()
	switch {
	case failedAt == never || failedAt > next.begun:
		return advice{}
	case next.requests() == nil && first.requests() != nil && first.worker == next.worker:
		return shows("The second delivery sent no request, so what made it skip the work is in the worker's memory.").
			so("Remember a message in memory only after its effect is committed.")
	case first.commitAfterError() != nil:
		return shows("After the error, the first delivery committed its transaction.").so("Roll back after each error and panic.")
	case first.implicitCommit() != nil:
		return shows("%s committed the transaction before its work was done.", first.implicitCommit()[0].quotedRequest()).
			so("Keep that statement out of the transaction.")
	case first.has(model.EffectPanics) && first.changes(0, failedAt) != nil && first.changes(failedAt, never) != nil:
		return shows("After the panic, the delivery sent %s.", first.changes(failedAt, never)[0].quotedRequest()).
			so("Mark a message as done only after its effect. A deferred function sees a nil error during a panic.")
	case first.changedData():
		return shows("The failed delivery had sent %s, and the next one skipped the work.", first.likelyDedupMark(next).quotedRequest()).
			so(remedyMarked)
	case first.requests() == nil && next.requests() == nil:
		return shows("The delivery after the failed one skipped the work.").so(remedyMarked)
	}
	return advice{}
}

// likelyDedupMark returns the change that has most likely made another delivery skip the work. That is the last change before the
// failure, preferably to a table that the other delivery names. Changes after the failure may be mere clean-up.
func (t trace) likelyDedupMark(other trace) *ToldEvent {
	changes := t.changes(0, never)
	beforeFailure := len(t.changes(0, t.failedAt()))
	candidates := changes[:max(1, beforeFailure)]
	for _, change := range slices.Backward(candidates) {
		if other.mentionsTableOf(change) {
			return &change
		}
	}
	return &candidates[len(candidates)-1]
}

// commitAfterError returns the end of a transaction that had a write before the delivery's failure, and was committed after it.
func (t trace) commitAfterError() []ToldEvent {
	before := t.changes(0, t.failedAt())
	return t.where(func(e *ToldEvent) bool {
		isInTransaction := func(write ToldEvent) bool { return write.Transaction == e.Transaction }
		return e.commits() && e.At > t.failedAt() && slices.ContainsFunc(before, isInTransaction)
	})
}

// commits reports whether a statement has ended a transaction and kept its writes.
func (e *ToldEvent) commits() bool { return e.Transaction > 0 && e.Writes == model.Kept }

// implicitCommit returns the statements that have committed a transaction without asking for it, as DDL does on MySQL.
func (t trace) implicitCommit() []ToldEvent {
	return t.where(func(e *ToldEvent) bool {
		return e.commits() && isOneOf(e.verb(), "CREATE", "ALTER", "DROP", "TRUNCATE", "LOCK")
	})
}

// adviseOnOtherMessage is for a first delivery that met no fault.
func (m *message) adviseOnOtherMessage(l *model.DeliveryLog, by trace) advice {
	for _, other := range messagesOf(l) {
		if other.number == m.number {
			continue
		}
		for _, t := range other.traces() {
			if t.worker != by.worker && by.overlaps(t.delivery) && m.result != nil {
				return adviseOnTwoMessages(by, t)
			}
		}
	}
	isAfterAnother := slices.ContainsFunc(l.Events, func(e model.DeliveryEvent) bool {
		return e.What == model.Acknowledged && e.Message != m.number && e.At <= by.begun
	})
	if !isAfterAnother || by.changedData() || by.madeEffect() {
		return advice{}
	}
	isFault := func(e model.DeliveryEvent) bool { return e.What.IsFault() }
	if l.Has(model.TimePasses) || slices.ContainsFunc(l.Events, isFault) {
		return advice{}
	}
	return shows("Nothing was broken, and the first delivery of this message changed nothing. Another message had come before it.").
		so("Recognise a duplicate by its whole id: two orders with the same content are two orders.")
}

// adviseOnTwoMessages is for two messages that were both acknowledged, although the data lacks the effect of one.
func adviseOnTwoMessages(both ...trace) advice {
	for _, t := range both {
		if !t.isClean() {
			return advice{}
		}
	}
	for _, t := range both {
		refused := t.where(func(e *ToldEvent) bool {
			return e.isRequest() && (strings.HasPrefix(e.reply(), "error ") || e.isAborted())
		})
		if refused == nil {
			continue
		}
		last := refused[len(refused)-1]
		if t.changes(last.At, never) == nil {
			return shows("%s failed because of another message, and its message was acknowledged.", last.quotedRequest()).
				so("A conflict is a reason to try again, and no duplicate.")
		}
	}
	for _, t := range both {
		missed := t.where((*ToldEvent).isNoOpWrite)
		if missed != nil {
			return shows("Two messages were handled at once, and %s changed nothing for one of them.", missed[0].quotedRequest())
		}
		if !t.changedData() {
			return advice{}
		}
	}
	return shows("Two messages changed the data at once, and both were acknowledged.").
		so("Change the value in one statement, or lock it before you read it.")
}

// hintOfDeadLetters is for a job that has met an error and has survived it. It ends with a space, unless it is empty.
func (m *message) hintOfDeadLetters() string {
	for _, t := range m.traces() {
		_, failed := t.failure()
		survivedError := failed && !t.has(model.WorkerCrashed)
		if t.isJob && survivedError && !slices.ContainsFunc(t.requests(), isPop) {
			return `If a job may end in a state such as "failed", name that state with DeadLetters. `
		}
	}
	return ""
}

func isPop(e ToldEvent) bool { return e.removes() }

// adviseOnOwnMark is for a job that has met what an earlier try had written for its message, and has not tried again.
func adviseOnOwnMark(traces []trace) advice {
	var marks, refusals []ToldEvent
	for _, t := range traces {
		for _, e := range t.requests() {
			isMark := strings.HasPrefix(e.verb(), "SET") && strings.Contains(e.request(), "<m")
			if !t.isJob || !isMark {
				continue
			}
			switch {
			case e.isChange():
				marks = append(marks, e)
			case slices.ContainsFunc(marks, e.hasSameRequest):
				refusals = append(refusals, e)
			}
		}
	}
	if len(refusals) != 1 {
		return advice{}
	}
	return shows("The job ran again, and %s met what an earlier try had left.", refusals[0].quotedRequest()).so(remedyMarked)
}

// adviseOnQueueKeys is for a test that accepts [model.QueueLosesJob], and whose job was lost at a request to other keys.
func adviseOnQueueKeys(l *model.DeliveryLog, traces []trace) advice {
	var named []string
	for _, risk := range acceptedIn(l) {
		_, keys := risk.Split()
		named = append(named, keys...)
	}
	if named == nil {
		return advice{}
	}
	for _, t := range traces {
		fault, failed := t.failure()
		if !t.isJob || !failed || fault.What == model.EffectFails {
			continue
		}
		sent := t.where(func(e *ToldEvent) bool { return e.isRequest() && e.At <= fault.At })
		if sent == nil {
			continue
		}
		hit := sent[len(sent)-1]
		if !hit.isSQL() && !hit.namesKey(named) {
			return shows("The fault hit %s. If the queue's library sends that request, add its keys to QueueLosesJob.", hit.quotedRequest())
		}
	}
	return advice{}
}

func adviseOnLostJob(traces []trace) advice {
	for _, t := range slices.Backward(traces) {
		fault, failed := t.failure()
		if !t.isJob || !failed {
			continue
		}
		if later := t.changes(fault.At, never); later != nil {
			return shows("After its error, the job sent %s.", later[0].quotedRequest())
		}
	}
	return advice{}
}
