package advise

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// OnRefusal says why a handler keeps returning an error, and how long the kit has waited.
func OnRefusal(m *messagelog.Message, l *deliverylog.Log) Advice {
	traces := tracesOf(m)
	if len(traces) == 0 {
		return Advice{}
	}
	found := causeOfRefusal(traces).withIdleTakeover(traces[len(traces)-1])
	if m.OfLoop != nil || !l.Has(deliverylog.TimePasses) {
		return found
	}
	latest := traces[len(traces)-1]
	until := latest.Begun
	if latest.Returned != messagelog.Never && latest.Returned-latest.Begun > time.Second { // it has waited itself
		until = latest.Returned
	}
	waited := (until - traces[0].Begun).Round(100 * time.Millisecond)
	if l.Has(deliverylog.DataAged) {
		return found.And(fmt.Sprintf("The kit kept delivering the message while it made the data %v older.", waited))
	}
	return found.And(fmt.Sprintf("The kit kept delivering the message for %v. If a claim lasts longer, state that with scenarios.HandlerLease.", waited))
}

// OnRefusedDuplicate is for a webhook that gives a duplicate of a finished message no 2xx.
func OnRefusedDuplicate() Advice {
	return Shows("An earlier delivery was acknowledged.").
		So("Answer a finished duplicate with a 2xx. If your sender takes that other answer for a success, say so with scenarios.WebhookUntil.")
}

// withIdleTakeover names a write that should have taken the message over. Either its condition is wrong, or what the claim has stored.
func (a Advice) withIdleTakeover(refused trace) Advice {
	takeover := messagelog.Last(refused.Where(func(e *messagelog.Step) bool {
		return e.IsNoOpWrite() && isOneOf(e.Verb(), "UPDATE", "DELETE")
	}))
	if takeover.Source == "" || takeover.Source == a.Line {
		return a
	}
	return a.And(fmt.Sprintf("The later %s at %s changed no row.", takeover.Verb(), takeover.Source))
}

func causeOfRefusal(traces []trace) Advice {
	first, last := traces[0], traces[len(traces)-1]
	if unlock, found := unlockElsewhere(first); found {
		return Shows("%s went over another connection than its lock.", unlock.QuotedRequest()).
			So("Lock and unlock on one connection, or take a lock of the transaction.").At(unlock)
	}
	if lock, found := unreleasedLock(first, last); found {
		return Shows("The first delivery did not release the lock of %s, which refuses the last one.", lock.QuotedRequest()).
			So("Release the lock on each path, or take a lock of the transaction.").At(lock)
	}
	endless, isEndless := endlessKey(first, last)
	wasAcknowledged := slices.ContainsFunc(traces, func(t trace) bool { return t.Acknowledged })
	refusal, _ := last.Last(deliverylog.HandlerError)
	switch {
	case wasAcknowledged && refusal.Status > 0:
		return OnRefusedDuplicate().At(last.lastRefusedWrite())
	case wasAcknowledged:
		return Shows("An earlier delivery was acknowledged.").
			So("Return nil for a message that is done. If your consumer acknowledges this error, return nil for it in the test.").At(last.lastRefusedWrite())
	case first.Requests() != nil && last.Requests() == nil && first.Has(deliverylog.EffectPanics):
		return Shows("Since the panic, the handler refuses the message without a request, so the cause is in its memory.").
			So("Release such state with defer.")
	case first.Requests() != nil && last.Requests() == nil:
		return Shows("The handler refuses the message without a request, so the cause is in its process.")
	case isEndless:
		return Shows("%s set a key without an expiry, which refuses each later delivery.", endless.QuotedRequest()).
			So("Give the key its expiry in the command that sets it.").withSafeClaim().At(endless)
	}
	return adviseOnBlockingWrite(traces[:len(traces)-1], last)
}

// adviseOnBlockingWrite blames the last write of a failed delivery to the key or the table that refuses the message.
func adviseOnBlockingWrite(earlier []trace, refused trace) Advice {
	for _, t := range slices.Backward(earlier) {
		write := t.lastWriteThatRefuses(refused)
		fault, hasFailed := t.failure()
		switch {
		case t.isClean() || !isStep(write):
			continue
		case write.IsDeletion():
			return Advice{}
		case hasFailed && write.At > fault.At:
			return Shows("After an error, %s stored the failure, which refuses each later delivery.", write.QuotedRequest()).
				So("Store only a final result. After an error that may pass, release the claim, or let the next delivery take it over.").At(write)
		case setsTTL(&write) && t.Has(deliverylog.WorkerCrashed): // no heartbeat outlives its process
			return Shows("The key of %s outlived its delivery, and refuses the message until it expires.", write.QuotedRequest()).
				So("Give the claim a lease that is much shorter than the TTL of a finished message.").At(write)
		case setsTTL(&write):
			return Shows("The key of %s has an expiry, and still refuses the message. Either a heartbeat has outlived its delivery, "+
				"or the lease is longer than the kit's wait (scenarios.HandlerLease).", write.QuotedRequest()).At(write)
		}
		return Shows("%s outlived its delivery, and the later ones stop where they meet it.", write.QuotedRequest()).
			So("If that is a claim, let a later delivery take it over after a deadline; scenarios.HandlerLease states a long one. " +
				"If it is a part of the work, write all parts in one transaction.").withSafeClaim().
			At(write)
	}
	return Advice{}
}

// lastWriteThatRefuses goes back from the last request of the refused delivery. What that delivery could
// change is a lock or a log.
func (t trace) lastWriteThatRefuses(refused trace) messagelog.Step {
	own := refused.Changes(0, messagelog.Never)
	for _, request := range slices.Backward(refused.work()) {
		write := messagelog.Last(t.Where(func(e *messagelog.Step) bool { return e.IsChange() && request.Touches(*e) }))
		isOnlyRequest := len(refused.work()) == 1 // such as a script or an upsert, which always looks like a change
		if isStep(write) && (isOnlyRequest || !write.TouchesAny(own)) {
			return write
		}
	}
	return messagelog.Step{}
}

// unlockElsewhere finds the release of an advisory lock by a session that does not hold it.
func unlockElsewhere(t trace) (messagelog.Step, bool) {
	holder := 0
	for _, e := range t.Requests() {
		switch {
		case locksSession(&e):
			holder = e.Connection
		case unlocksSession(&e):
			if holder > 0 && e.Connection != holder && t.isClean() {
				return e, true
			}
		}
	}
	return messagelog.Step{}, false
}

// unreleasedLock finds an advisory lock that the first delivery has kept, and that was the last request of the last one.
func unreleasedLock(holder, refused trace) (messagelog.Step, bool) {
	lock, attempt := first(holder.Where(locksSession)), messagelog.Last(refused.work())
	isTaken := isStep(lock) && !lock.FoundNothing()
	isFreed := holder.Where(unlocksSession) != nil || holder.Has(deliverylog.WorkerCrashed)
	if !isTaken || isFreed {
		return lock, false
	}
	return lock, attempt.HasSameRequest(lock) && attempt.FoundNothing()
}

func locksSession(e *messagelog.Step) bool {
	text := strings.ToLower(e.Request())
	return strings.Contains(text, "advisory_lock(") || strings.Contains(text, "get_lock(")
}

func unlocksSession(e *messagelog.Step) bool {
	text := strings.ToLower(e.Request())
	return strings.Contains(text, "advisory_unlock(") || strings.Contains(text, "release_lock(")
}

// endlessKey returns the last change of the first delivery. It reports whether that change set a Redis key without an expiry, and
// the last delivery failed to set the same key.
func endlessKey(first, last trace) (messagelog.Step, bool) {
	changes := first.Changes(0, messagelog.Never)
	if changes == nil {
		return messagelog.Step{}, false
	}
	set := changes[len(changes)-1]
	isRefused := func(e messagelog.Step) bool { return e.HasSameRequest(set) && e.FoundNothing() }
	return set, locksWithoutExpiry(&set) && slices.ContainsFunc(last.Requests(), isRefused)
}

func locksWithoutExpiry(e *messagelog.Step) bool {
	if e.Verb() == "SETNX" {
		return true
	}
	return e.Verb() == "SET" && e.HasWord("NX") && !e.HasAnyWord("EX", "PX", "EXAT", "PXAT")
}
