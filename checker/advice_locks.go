package checker

import (
	"slices"
	"strings"
)

// adviseOnUnlockedRow is for two deliveries at once that decide by a row which exists, and then update it.
func adviseOnUnlockedRow(a, b trail) advice {
	read, found := a.decidingRead()
	same, foundToo := b.decidingRead()
	if !found || !foundToo || !read.isLike(same) || a.hasDedupRecord() {
		return advice{}
	}
	return shows("Both workers read the same row with %s, and then updated it.", read.quotedRequest()).
		so("Lock that row: read it with SELECT … FOR UPDATE, in the transaction that makes the effect.")
}

// decidingRead returns the first read of a table that the delivery updates later, if it found one row. An earlier request that
// found nothing may be the real check, and the lock would come too late for it.
func (t trail) decidingRead() (ToldEvent, bool) {
	for _, e := range t.requests() {
		updates := t.where(func(update *ToldEvent) bool {
			return update.isChange() && update.verb() == "UPDATE" && e.names(update.table())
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
func (t trail) hasDedupRecord() bool {
	all := t.requests()
	return slices.ContainsFunc(all, func(insert ToldEvent) bool {
		isGuarded := slices.ContainsFunc([]string{"CONFLICT", "IGNORE", "DUPLICATE", "EXISTS"}, insert.names)
		isRead := slices.ContainsFunc(all, func(e ToldEvent) bool { return e.verb() == "SELECT" && e.names(insert.table()) })
		return insert.names("INSERT") && (isGuarded || isRead)
	})
}

// readsOneUnlockedRow is false for an aggregate, which answers with a row even if the table has none.
func (e *ToldEvent) readsOneUnlockedRow() bool {
	isOneRow := e.reply() == "1 row" || strings.HasPrefix(e.reply(), "1 row: ")
	return e.verb() == "SELECT" && isOneRow && !slices.ContainsFunc([]string{"FOR", "LOCK", "EXISTS", "COUNT", "SUM", "MAX", "MIN"}, e.names)
}
