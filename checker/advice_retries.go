package checker

import (
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file is about a retry that does not begin a new transaction.

const remedyNewTransaction = "Roll back after an error, and repeat the whole transaction in each attempt."

// adviseOnWriteAfterError is for a transaction that has kept a write twice. If a second transaction has kept a copy, that one may
// be the duplicate.
func (r repetition) adviseOnWriteAfterError() (found advice, explains bool) {
	var steps, copies []ToldEvent
	for _, t := range r.traces {
		steps = append(steps, t.steps...)
	}
	for _, e := range steps {
		if e.isChange() && slices.ContainsFunc(r.twice, e.hasSameRequest) {
			copies = append(copies, e)
		}
	}
	if copies == nil || !r.second.transaction || r.a.isInBatch(r.log) {
		return advice{}, false
	}
	first, last := copies[0], copies[len(copies)-1]
	isElsewhere := func(e ToldEvent) bool { return e.Transaction == 0 || e.Transaction != first.Transaction }
	if slices.ContainsFunc(copies, isElsewhere) || !hasErrorBetween(steps, first.At, last.At) {
		return advice{}, false
	}
	return shows("After an error, %s was sent again in the same transaction, which kept both.", first.quotedRequest()).
		so(remedyNewTransaction), true
}

// adviseOnRetryAfterRollback is for a server that has ended a transaction at an error, as MySQL does in a deadlock.
func (r repetition) adviseOnRetryAfterRollback() (found advice, explains bool) {
	requests := r.a.requests()
	for i, failed := range requests {
		if failed.Transaction == 0 || failed.Writes != model.RolledBack {
			continue
		}
		later := requests[i+1:]
		goesOn := slices.ContainsFunc(later, func(e ToldEvent) bool { return e.Transaction == 0 && e.isChange() && e.hasSameRequest(failed) })
		lost := slices.IndexFunc(requests[:i], func(e ToldEvent) bool {
			isLeftOut := e.Transaction == failed.Transaction && e.fate == model.RolledBack && !slices.ContainsFunc(later, e.hasSameRequest)
			return isLeftOut && slices.ContainsFunc(r.b.changes(0, never), e.hasSameRequest)
		})
		if goesOn && lost >= 0 {
			return shows("The server rolled %s back at the error, and the retry went on without it.", requests[lost].quotedRequest()).
				so(remedyNewTransaction), true
		}
	}
	return advice{}, false
}

// adviseOnOwnRecord is for a retry that has skipped the work, because it met the insert of the attempt before.
func adviseOnOwnRecord(l *model.DeliveryLog, by trace) (found advice, explains bool) {
	if by.isInBatch(l) {
		return advice{}, false
	}
	requests := by.requests()
	for i, first := range requests {
		if first.Transaction == 0 || first.verb() != "INSERT" || !first.isChange() {
			continue
		}
		again := slices.IndexFunc(requests[i+1:], first.hasSameRequest)
		if again < 0 {
			continue
		}
		second := requests[i+1+again]
		isRefused := second.Transaction == first.Transaction && second.hitDuplicateKey()
		if isRefused && hasErrorBetween(by.steps, first.At, second.At) && by.changes(second.At, never) == nil {
			return shows("After an error, %s was sent again in the same transaction, so it met its own write.", first.quotedRequest()).
				so(remedyNewTransaction), true
		}
	}
	return advice{}, false
}

// isInBatch reports whether the worker had another message at the same time. Equal statements may then be for different messages.
func (t trace) isInBatch(l *model.DeliveryLog) bool {
	return slices.ContainsFunc(messagesOf(l), func(m *message) bool {
		isBeside := func(d *delivery) bool { return d.worker == t.worker && d.overlaps(t.delivery) }
		return m.number != t.events[0].Message && slices.ContainsFunc(m.inOrder(), isBeside)
	})
}

// hitDuplicateKey reports whether an insert has changed nothing because its row exists.
func (e *ToldEvent) hitDuplicateKey() bool {
	replies := []string{"INSERT 0 0", "OK, 0 rows", "0 rows", postgresDuplicateKey, mySQLDuplicateKey}
	return slices.ContainsFunc(replies, func(reply string) bool { return strings.HasPrefix(e.reply(), reply) })
}

// hasErrorBetween looks for an error that a transaction can outlive.
func hasErrorBetween(steps []ToldEvent, from, until time.Duration) bool {
	return slices.ContainsFunc(steps, func(e ToldEvent) bool {
		isError := isOneOf(e.What, model.ServerError, model.EffectFails, model.EffectPanics, model.HandlerError)
		return isError && from <= e.At && e.At <= until
	})
}
