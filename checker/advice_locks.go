package checker

import (
	"slices"
	"strings"
)

// adviseOnUnlockedRow is for two deliveries at once that decide by a row which exists, and then update it.
func adviseOnUnlockedRow(a, b trace) advice {
	read, found := a.decidingRead()
	otherRead, foundOther := b.decidingRead()
	isSameRead := found && foundOther && read.hasSameRequest(otherRead)
	if !isSameRead || a.hasDedupRecord() {
		return advice{}
	}
	return shows("Both workers read the same row with %s, and then updated it.", read.quotedRequest()).
		so("Lock that row: read it with SELECT … FOR UPDATE, in the transaction that makes the effect.")
}

// decidingRead returns the first read of a table that the delivery updates later, if it found one row. An earlier request that
// found nothing may be the real check, and the lock would come too late for it.
func (t trace) decidingRead() (ToldEvent, bool) {
	for _, e := range t.requests() {
		updates := t.where(func(update *ToldEvent) bool {
			return update.isChange() && update.verb() == "UPDATE" && e.hasWord(update.table())
		})
		if updates != nil {
			return e, e.readsOneUnlockedRow() && e.At <= updates[0].At
		}
		if e.foundNothing() && !strings.HasPrefix(e.reply(), "OK") { // MySQL answers BEGIN with "OK, 0 rows affected"
			break
		}
	}
	return ToldEvent{}, false
}

// hasDedupRecord reports whether the delivery inserts a row under a guard, or into a table that it reads.
func (t trace) hasDedupRecord() bool {
	requests := t.requests()
	return slices.ContainsFunc(requests, func(insert ToldEvent) bool {
		isGuarded := insert.hasAnyWord("CONFLICT", "IGNORE", "DUPLICATE", "EXISTS")
		isRead := slices.ContainsFunc(requests, func(e ToldEvent) bool { return e.verb() == "SELECT" && e.hasWord(insert.table()) })
		return insert.hasWord("INSERT") && (isGuarded || isRead)
	})
}

// readsOneUnlockedRow is false for an aggregate, which answers with a row even if the table has none.
func (e *ToldEvent) readsOneUnlockedRow() bool {
	isOneRow := e.reply() == "1 row" || strings.HasPrefix(e.reply(), "1 row: ")
	return e.verb() == "SELECT" && isOneRow && !e.hasAnyWord("FOR", "LOCK", "EXISTS", "COUNT", "SUM", "MAX", "MIN")
}
