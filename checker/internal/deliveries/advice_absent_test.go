package deliveries_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// edit changes a recorded log.
type edit func(l *deliverylog.Log)

// replacing changes the text of each statement.
func replacing(before, after string) edit {
	return func(l *deliverylog.Log) {
		for i := range l.Events {
			l.Events[i].Detail = strings.Replace(l.Events[i].Detail, before, after, 1)
		}
	}
}

// renaming replaces each statement that has this beginning.
func renaming(beginning, statement string) edit {
	return func(l *deliverylog.Log) {
		for i, e := range l.Events {
			if strings.HasPrefix(e.Detail, beginning) {
				l.Events[i].Detail = statement
			}
		}
	}
}

// beginningWith gives each transaction another first statement.
func beginningWith(statement string) edit { return replacing("BEGIN → BEGIN", statement) }

func dropping(step deliverylog.Step) edit {
	return func(l *deliverylog.Log) {
		l.Events = slices.DeleteFunc(l.Events, func(e deliverylog.Event) bool { return e.What == step })
	}
}

// committingAtError lets the statements after the server's error run in a second transaction.
func committingAtError(l *deliverylog.Log) {
	failed := slices.IndexFunc(l.Events, func(e deliverylog.Event) bool { return e.What == deliverylog.ServerError })
	l.Events[failed-1].Writes = deliverylog.Kept
	for i := failed; i < len(l.Events); i++ {
		if l.Events[i].Transaction > 0 {
			l.Events[i].Transaction++
		}
	}
}

// inBatch gives the worker a second message. The log has the statements of a batch under its first message.
func inBatch(l *deliverylog.Log) {
	second := l.Events[0]
	second.Message++
	l.Events = slices.Insert(l.Events, 1, second)
}

// Each log still shows its violation, but the remedy of the recorded one would not be sure to mend it.
func TestRemedyNeedsItsEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		log string
		edit
	}{
		"the row is missing":             {"unlocked_row", replacing("→ 1 row", "→ 0 rows")},
		"the row is locked":              {"unlocked_row", replacing("LIMIT ?", "FOR UPDATE")},
		"the read is a count":            {"unlocked_row", replacing(`SELECT "pay_booking"."id"`, "SELECT count(*)")},
		"another table is updated":       {"unlocked_row", replacing(`UPDATE "pay_booking"`, "UPDATE totals")},
		"the check comes before the row": {"unlocked_row", beginningWith("SELECT FROM pay_payment WHERE reference = ? → 0 rows")},
		"a function has checked before":  {"unlocked_row", beginningWith("SELECT is_paid(?) → 1 row: false")},
		"an inbox is ignored":            {"unlocked_row", beginningWith("INSERT INTO inbox VALUES (?) ON CONFLICT DO NOTHING → INSERT 0 1")},

		"the write compares versions":      {"old_event_overwrites", replacing("= excluded.updated_at", "= now() WHERE orders.version < $3")},
		"the write is no claim":            {"takeover_ignores_lease", renaming("INSERT INTO claims", "INSERT INTO attempts VALUES ($1) → INSERT 0 1")},
		"the record is gone":               {"takeover_ignores_done", renaming("INSERT INTO claims", "INSERT INTO claims VALUES ($1) ON CONFLICT DO NOTHING → INSERT 0 1")},
		"the lock is granted":              {"lock_not_held", replacing("1 row: NULL", "1 row: 1")},
		"there is no lock":                 {"check_before_lock", replacing("GET_LOCK", "LENGTH")},
		"the consumer has nothing pending": {"consumer_deleted", replacing("delconsumer ? ? ? → 1", "delconsumer ? ? ? → 0")},

		"two equal writes without an error": {"retry_without_rollback", dropping(deliverylog.ServerError)},
		"each copy has its own transaction": {"retry_without_rollback", committingAtError},
		"the mark is committed first":       {"retry_meets_mark", committingAtError},
		"an equal insert without an error":  {"retry_meets_mark", dropping(deliverylog.ServerError)},
		"the second insert failed, too":     {"retry_meets_mark", replacing("(?) → OK, 0 rows affected", "(?) → error 1021: disk full")},
		"the writes are those of a batch":   {"retry_without_rollback", inBatch},
		"the marks are those of a batch":    {"retry_meets_mark", inBatch},
		"the rollback took no write":        {"retry_after_deadlock", replacing("INSERT IGNORE INTO inbox VALUES (?) → OK, 1 row affected", "SELECT 1 → 1 row: 1")},
	} {
		l := recordedLog(t, c.log)
		remedy := judge.Deliveries(l).Reasons[0].Advice
		c.edit(l)
		r := judge.Deliveries(l)
		if r.Verdict != checker.Violated || r.Reasons[0].Advice == remedy {
			t.Errorf("%s: want a violation without %q:\n%s", name, remedy, r.Explain())
		}
	}
}
