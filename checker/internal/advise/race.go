package advise

import (
	"cmp"
	"slices"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
)

// This file is for two overlapping deliveries that met no fault and no expired claim. Each has passed some guard, and the steps show
// which one.

const bothPassed = "Both workers passed the dedup check."

func (r repetition) adviseOnRacingChecks(owner, rival trace) Advice {
	if unwatched, isUnwatched := owner.transactionBesideWatch(); isUnwatched {
		return Shows("%s went over another connection than WATCH, so the watch guarded nothing.", unwatched.QuotedRequest()).
			So("Send MULTI and EXEC through the connection that watches the key, and not through the pool.").At(unwatched)
	}
	if owner.Requests() == nil && rival.Requests() == nil {
		return Shows("One worker had the message, and nothing stopped the other one.").
			So("While a worker has the message, refuse each other one with an error.").withSafeClaim()
	}
	return cmp.Or(r.adviseOnServerLock(), r.adviseOnGuard(owner, rival))
}

// lastBeforeEffect returns the last such request with which the second effect's delivery has named what the deliveries write.
func (r repetition) lastBeforeEffect(holds func(*messagelog.Step) bool) messagelog.Step {
	writes := slices.Concat(r.a.Changes(0, messagelog.Never), r.b.Changes(0, messagelog.Never))
	return messagelog.Last(r.b.Where(func(e *messagelog.Step) bool {
		isEarlierRequest := e.IsRequest() && e.At < r.second.At
		return isEarlierRequest && e.TouchesAny(writes) && holds(e)
	}))
}

// lastCheck returns the read that has found no record for the second effect's delivery.
func (r repetition) lastCheck() messagelog.Step {
	return r.lastBeforeEffect(func(e *messagelog.Step) bool { return !e.IsChange() && e.Table() == "" && e.FoundNothing() })
}

// adviseOnGuard names the request that should have stopped the delivery with the second effect.
func (r repetition) adviseOnGuard(owner, rival trace) Advice {
	both := Shows(bothPassed)
	refused := r.lastBeforeEffect((*messagelog.Step).IsNoOpWrite)
	claim := r.lastBeforeEffect(func(e *messagelog.Step) bool { return e.IsChange() && !r.second.Transaction })
	check := r.lastCheck()
	waited := r.b.writeAfterWait()
	switch {
	case isStep(waited) && slices.ContainsFunc(r.twice, waited.HasSameRequest) && waited.HasWord("EXISTS"):
		both = both.And(waited.QuotedRequest() + " waited for a lock, and then checked the data as it was before the wait.").At(waited)
		return r.withAtomicCheck(both)
	case isStep(refused) && refused.At > claim.At:
		return both.And(refused.QuotedRequest() + " changed nothing for one of them, which went on all the same.").
			So("Skip the work if that statement changes nothing: another worker was first.").At(refused)
	case isStep(check) && isStep(claim) && claim.At < check.At:
		return r.adviseOnCheckUnderLock(claim)
	case isStep(check) && isGuarded(claim) && isStep(r.releaseBefore(claim)):
		return adviseOnCheckBeforeLock(check, claim)
	case r.second.Transaction && (r.deletion(owner) != nil || r.deletion(rival) != nil):
		return both
	case isStep(check) && !isGuarded(claim):
		both = both.And(check.QuotedRequest() + " found nothing, and the other worker's write came after it.").At(check)
		return cmp.Or(r.adviseOnUnlockedRow(owner, rival), r.withAtomicCheck(both))
	}
	if granted := r.repeatedClaim(); isStep(granted) {
		return both.And(granted.QuotedRequest() + " succeeded for both, although no time had passed.").
			So("Let that request refuse a message whose claim is live. If it does, stop at its refusal.").At(granted)
	}
	return cmp.Or(r.adviseOnUnlockedRow(owner, rival), both)
}

// withAtomicCheck is for a check that is a step of its own.
func (r repetition) withAtomicCheck(a Advice) Advice {
	switch {
	case !r.second.Transaction:
		return a.So("Claim the message before the work, in one atomic step with the check.").withSafeClaim()
	case slices.ContainsFunc(r.b.Requests(), func(e messagelog.Step) bool { return e.IsSQL() }):
		return a.So("Insert the record first, in the effect's transaction, and stop if that inserts nothing: " +
			"a unique key makes the second worker wait.")
	}
	return a.So("Check and write in one atomic step: a script, or a transaction that watches the key before it reads it.")
}

// releaseBefore returns the request with which the first effect's delivery has freed a lock for the other one.
func (r repetition) releaseBefore(lock messagelog.Step) messagelog.Step {
	return first(r.a.Where(func(e *messagelog.Step) bool {
		isBetween := r.first.At < e.At && e.At < lock.At
		return e.IsChange() && isBetween && e.Touches(lock)
	}))
}

// adviseOnCheckUnderLock is for a check that has found nothing, although its worker had written a lock before.
func (r repetition) adviseOnCheckUnderLock(lock messagelog.Step) Advice {
	release := r.releaseBefore(lock)
	if !isStep(release) {
		return Shows("Both workers got the lock with %s, and neither had released it.", lock.QuotedRequest()).At(lock)
	}
	early := Shows(bothPassed).And("One had sent " + release.QuotedRequest() + " before the other one could see that it was done.").At(release)
	if r.a.Changes(release.At+1, messagelog.Never) == nil { // no mark came later, so it may lie under another key
		return early
	}
	return early.So(remedyMarkInsideLock)
}

// repeatedClaim returns the guarded write that has succeeded for both deliveries, as the last change before each external effect.
func (r repetition) repeatedClaim() messagelog.Step {
	ofFirst := messagelog.Last(r.a.Changes(0, r.first.At))
	ofSecond := messagelog.Last(r.b.Changes(0, r.second.At))
	if r.second.Transaction || !isGuarded(ofSecond) || ofFirst.Detail != ofSecond.Detail {
		return messagelog.Step{}
	}
	return ofSecond
}

// isGuarded reports whether a write has a condition under which it changes nothing.
func isGuarded(write messagelog.Step) bool {
	return write.HasAnyWord("WHERE", "CONFLICT", "DUPLICATE", "IGNORE", "NX", "SETNX", "EVAL", "EVALSHA")
}
