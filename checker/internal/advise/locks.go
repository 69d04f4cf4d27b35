package advise

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// adviseOnUnlockedRow is for two deliveries at once that decide by a row which exists, and then update it.
func adviseOnUnlockedRow(a, b trace) Advice {
	read, found := a.decidingRead()
	otherRead, foundOther := b.decidingRead()
	isSameRead := found && foundOther && read.HasSameRequest(otherRead)
	if !isSameRead || a.hasDedupRecord() {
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
