package advise

import (
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file is about a retry that does not begin a new transaction.

const remedyNewTransaction = "Roll back after an error, and repeat the whole transaction in each attempt."

// adviseOnWriteAfterError is for a transaction that has kept a write twice. If a second transaction has kept a copy, that one may
// be the duplicate.
func (r repetition) adviseOnWriteAfterError() (found Advice, explains bool) {
	var steps, copies []messagelog.Step
	for _, t := range r.traces {
		steps = append(steps, t.Steps...)
	}
	for _, e := range steps {
		if e.IsChange() && slices.ContainsFunc(r.twice, e.HasSameRequest) {
			copies = append(copies, e)
		}
	}
	if copies == nil || !r.second.Transaction || r.a.isInBatch(r.log) {
		return Advice{}, false
	}
	first, last := copies[0], copies[len(copies)-1]
	isElsewhere := func(e messagelog.Step) bool { return e.Transaction == 0 || e.Transaction != first.Transaction }
	if slices.ContainsFunc(copies, isElsewhere) || !hasErrorBetween(steps, first.At, last.At) {
		return Advice{}, false
	}
	return Shows("After an error, %s was sent again in the same transaction, which kept both.", first.QuotedRequest()).
		So(remedyNewTransaction), true
}

// adviseOnRetryAfterRollback is for a server that has ended a transaction at an error, as MySQL does in a deadlock.
func (r repetition) adviseOnRetryAfterRollback() (found Advice, explains bool) {
	requests := r.a.Requests()
	for i, failed := range requests {
		if failed.Transaction == 0 || failed.Writes != deliverylog.RolledBack {
			continue
		}
		later := requests[i+1:]
		goesOn := slices.ContainsFunc(later, func(e messagelog.Step) bool { return e.Transaction == 0 && e.IsChange() && e.HasSameRequest(failed) })
		lost := slices.IndexFunc(requests[:i], func(e messagelog.Step) bool {
			isLeftOut := e.Transaction == failed.Transaction && e.Fate == deliverylog.RolledBack && !slices.ContainsFunc(later, e.HasSameRequest)
			return isLeftOut && slices.ContainsFunc(r.b.Changes(0, messagelog.Never), e.HasSameRequest)
		})
		if goesOn && lost >= 0 {
			return Shows("The server rolled %s back at the error, and the retry went on without it.", requests[lost].QuotedRequest()).
				So(remedyNewTransaction), true
		}
	}
	return Advice{}, false
}

// adviseOnOwnRecord is for a retry that has skipped the work, because it met the insert of the attempt before.
func adviseOnOwnRecord(l *deliverylog.Log, by trace) (found Advice, explains bool) {
	if by.isInBatch(l) {
		return Advice{}, false
	}
	requests := by.Requests()
	for i, first := range requests {
		if first.Transaction == 0 || first.Verb() != "INSERT" || !first.IsChange() {
			continue
		}
		again := slices.IndexFunc(requests[i+1:], first.HasSameRequest)
		if again < 0 {
			continue
		}
		second := requests[i+1+again]
		isRefused := second.Transaction == first.Transaction && hitDuplicateKey(&second)
		if isRefused && hasErrorBetween(by.Steps, first.At, second.At) && by.Changes(second.At, messagelog.Never) == nil {
			return Shows("After an error, %s was sent again in the same transaction, so it met its own write.", first.QuotedRequest()).
				So(remedyNewTransaction), true
		}
	}
	return Advice{}, false
}

// isInBatch reports whether the worker had another message at the same time. Equal statements may then be for different messages.
func (t trace) isInBatch(l *deliverylog.Log) bool {
	return slices.ContainsFunc(messagelog.Read(l), func(m *messagelog.Message) bool {
		isBeside := func(d *messagelog.Delivery) bool { return d.Worker == t.Worker && d.Overlaps(t.Delivery) }
		return m.Number != t.Events[0].Message && slices.ContainsFunc(m.InOrder(), isBeside)
	})
}

// hitDuplicateKey reports whether an insert has changed nothing because its row exists.
func hitDuplicateKey(e *messagelog.Step) bool {
	replies := []string{"INSERT 0 0", "OK, 0 rows", "0 rows", messagelog.PostgresDuplicateKey, messagelog.MySQLDuplicateKey}
	return slices.ContainsFunc(replies, func(reply string) bool { return strings.HasPrefix(e.Reply(), reply) })
}

// hasErrorBetween looks for an error that a transaction can outlive.
func hasErrorBetween(steps []messagelog.Step, from, until time.Duration) bool {
	return slices.ContainsFunc(steps, func(e messagelog.Step) bool {
		isError := isOneOf(e.What, deliverylog.ServerError, deliverylog.EffectFails, deliverylog.EffectPanics, deliverylog.HandlerError)
		return isError && from <= e.At && e.At <= until
	})
}
