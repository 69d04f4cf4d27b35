package advise

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

const remedyMarkInsideLock = "Mark the message as done before you release its lock."

// adviseOnServerLock is for two deliveries that have asked an SQL server for the same lock, and still made the effect.
func (r repetition) adviseOnServerLock() Advice {
	earlier, later := r.a, r.b
	if earlier.firstLock().At > later.firstLock().At {
		earlier, later = later, earlier
	}
	held, lock := earlier.firstLock(), later.firstLock()
	if !isStep(held) || !held.HasSameRequest(lock) {
		return Advice{}
	}
	if check := r.lastCheck(); isStep(check) && check.At < r.b.firstLock().At {
		return adviseOnCheckBeforeLock(check, lock)
	}
	isForSession := locksSession(&lock)
	inside := Shows("Both workers were inside the lock of %s at once.", lock.QuotedRequest()).At(lock)
	release := first(earlier.Where(func(e *messagelog.Step) bool {
		endsTransaction := e.Transaction == held.Transaction && e.Writes != ""
		return e.At >= held.At && (unlocksSession(e) || !isForSession && endsTransaction)
	}))
	switch {
	case isOneOf(lock.Reply(), "1 row: NULL", "1 row: false", "1 row: 0"):
		return inside.And("The server had not granted it.").So("Read the answer, and go on only if the lock is granted.")
	case lock.Reply() == "0 rows":
		return inside.So("A row that does not exist has no lock. Insert it first, or take an advisory lock.")
	case !isForSession && lock.Transaction == 0:
		return inside.So("Outside a transaction, that lock ends with its statement. Take it in the transaction that saves the record.")
	case !isStep(release) || release.At > lock.At:
		return inside.So("Lock the same name in each delivery of a message, and hold it on one connection.")
	case earlier.Changes(release.At+1, messagelog.Never) != nil || earlier.commitsAfter(release):
		return Shows("One worker sent %s before its record was saved.", release.QuotedRequest()).So(remedyMarkInsideLock).At(release)
	}
	return Advice{}
}

func adviseOnCheckBeforeLock(check, lock messagelog.Step) Advice {
	return Shows("%s found nothing before its worker had the lock of %s.", check.QuotedRequest(), lock.QuotedRequest()).
		So("Take the lock first, and ask and mark inside it.").At(check)
}

// firstLock returns the request with which a delivery has asked for an advisory lock or the lock of a row.
func (t trace) firstLock() messagelog.Step {
	return first(t.Where(func(e *messagelog.Step) bool {
		text := strings.ToLower(e.Request())
		locksRow := strings.Contains(text, " for update") && e.Verb() == "SELECT"
		return e.IsRequest() && (locksSession(e) || locksRow || strings.Contains(text, "advisory_xact_lock("))
	}))
}

func (t trace) commitsAfter(step messagelog.Step) bool {
	return t.Where(func(e *messagelog.Step) bool { return e.At > step.At && commits(e) }) != nil
}

// adviseOnUnlockedRow is for two deliveries at once that decide by a row which exists, and then update it.
func (r repetition) adviseOnUnlockedRow(a, b trace) Advice {
	read, found := a.decidingRead()
	otherRead, foundOther := b.decidingRead()
	isSameRead := found && foundOther && read.HasSameRequest(otherRead)
	if !isSameRead || !r.second.Transaction || a.hasDedupRecord() {
		return Advice{}
	}
	return Shows("Both workers read the same row with %s, and then updated it.", read.QuotedRequest()).
		So("Lock that row: read it with SELECT … FOR UPDATE, in the transaction that makes the effect.").At(read)
}

// decidingRead returns the first read of a table that the delivery updates later, if it found one row. An earlier request that
// found nothing may be the real check, and the lock would come too late for it.
func (t trace) decidingRead() (messagelog.Step, bool) {
	for _, e := range t.Requests() {
		updates := t.Where(func(update *messagelog.Step) bool {
			return update.IsChange() && update.Verb() == "UPDATE" && e.HasWord(update.Table())
		})
		if updates != nil {
			return e, readsOneUnlockedRow(&e) && e.At <= updates[0].At
		}
		if e.FoundNothing() && !strings.HasPrefix(e.Reply(), "OK") { // MySQL answers BEGIN with "OK, 0 rows affected"
			break
		}
	}
	return messagelog.Step{}, false
}

// hasDedupRecord reports whether the delivery inserts a row under a guard, or into a table that it reads.
func (t trace) hasDedupRecord() bool {
	requests := t.Requests()
	return slices.ContainsFunc(requests, func(insert messagelog.Step) bool {
		isGuarded := insert.HasAnyWord("CONFLICT", "IGNORE", "DUPLICATE", "EXISTS")
		isRead := slices.ContainsFunc(requests, func(e messagelog.Step) bool { return e.Verb() == "SELECT" && e.HasWord(insert.Table()) })
		return insert.HasWord("INSERT") && (isGuarded || isRead)
	})
}

// readsOneUnlockedRow is false for an aggregate, which answers with a row even if the table has none.
func readsOneUnlockedRow(e *messagelog.Step) bool {
	isOneRow := e.Reply() == "1 row" || strings.HasPrefix(e.Reply(), "1 row: ")
	return e.Verb() == "SELECT" && isOneRow && !e.HasAnyWord("FOR", "LOCK", "EXISTS", "COUNT", "SUM", "MAX", "MIN")
}

// transactionBesideWatch returns a transaction of Redis that followed a WATCH on another connection.
func (t trace) transactionBesideWatch() (messagelog.Step, bool) {
	watcher := 0
	for _, e := range t.Requests() {
		switch {
		case e.Verb() == "WATCH":
			watcher = e.Connection
		case e.Verb() == "MULTI" && watcher > 0:
			return e, e.Connection != watcher
		}
	}
	return messagelog.Step{}, false
}

// writeAfterWait returns the write that the delivery made right after it had waited for a lock, or the zero step.
func (t trace) writeAfterWait() messagelog.Step {
	wait, hasWaited := t.Last(deliverylog.WaitsForLock)
	resumed := first(t.Where(func(e *messagelog.Step) bool { return e.IsRequest() && e.At >= wait.At }))
	if !hasWaited || !resumed.IsChange() {
		return messagelog.Step{}
	}
	return resumed
}
