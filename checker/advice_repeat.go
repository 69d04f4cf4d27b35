package checker

import (
	"cmp"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file says why a second effect was not prevented, in a handler or a loop.

const (
	remedyOneTransaction = "Write the effect and its dedup record in one transaction."
	remedyFailsOpen      = "If a request of the dedup check fails, treat the message as failed."
)

// repetition is an effect that happened twice, with the deliveries that made it.
type repetition struct {
	log           *model.DeliveryLog
	message       *message
	traces        []trace // all deliveries of the message
	a, b          trace   // a made the first effect, and b the second; they may be the same delivery
	first, second effect
	twice         []ToldEvent // the changes of a that were made again
}

func (m *message) adviseOnRepeat(l *model.DeliveryLog, r repeat) advice {
	switch {
	case r.second.keyed:
		return shows("The provider got the effect under two idempotency keys.").so("Derive the key from the message alone.")
	case r.first.lacksKey:
		return shows("The provider honours idempotency keys, and got none.").
			so("Send one that is derived from the message alone. If this request cannot have one, say so with Provider.Keyless.")
	}
	traces := m.traces()
	a := traceOf(traces, m.deliveries[r.first.of])
	b := traceOf(traces, m.deliveries[r.second.of])
	return repetition{log: l, message: m, traces: traces, a: a, b: b, first: r.first, second: r.second, twice: changedTwice(a, b)}.advise()
}

// adviseOnResult is for watched data with too many effects. The kit does not know which deliveries wrote them, so one pair has to have
// more changes in common than any other.
func (m *message) adviseOnResult(l *model.DeliveryLog) advice {
	traces := m.traces()
	writers := slices.DeleteFunc(slices.Clone(traces), func(t trace) bool {
		return t.isJob != m.hasJob || t.changes(0, m.result.At+1) == nil
	})
	if len(writers) > 2 {
		writers = closestPair(writers)
	}
	if len(writers) == 0 || m.kind != "" {
		return advice{}
	}
	a, b := writers[0], writers[len(writers)-1]
	r := repetition{log: l, message: m, traces: traces, a: a, b: b, twice: changedTwice(a, b)}
	if len(r.twice) == 0 {
		return r.adviseOnChangeOfDuplicate()
	}
	again := b.where(func(e *ToldEvent) bool { return e.isChange() && e.hasSameRequest(r.twice[0]) })
	r.first = effect{at: r.twice[0].At, transaction: true}
	r.second = effect{at: again[len(again)-1].At, transaction: true}
	found := r.advise()
	if found.shows == "" && len(r.twice) == 1 {
		found.shows = r.twice[0].quotedRequest() + " changed the data twice."
	}
	return found
}

// closestPair returns the two deliveries with the most changes in common, or nil if there is a tie.
func closestPair(writers []trace) (pair []trace) {
	most := 0
	for i, a := range writers {
		for _, b := range writers[i+1:] {
			common := len(changedTwice(a, b))
			switch {
			case common > most:
				pair = []trace{a, b}
				most = common
			case common == most:
				pair = nil
			}
		}
	}
	return pair
}

// changedTwice returns the changes of a that b has made, too. If a and b are the same delivery, the copy has to come later.
func changedTwice(a, b trace) []ToldEvent {
	again := b.changes(0, never)
	return slices.DeleteFunc(a.changes(0, never), func(first ToldEvent) bool {
		return !slices.ContainsFunc(again, func(e ToldEvent) bool {
			return e.hasSameRequest(first) && (a.delivery != b.delivery || e.At > first.At)
		})
	})
}

func (r repetition) advise() advice {
	if found, explains := r.adviseOnWriteAfterError(); explains {
		return found
	}
	if found, explains := r.adviseOnRetryAfterRollback(); explains {
		return found
	}
	stray, isStray := r.a.strayWrite()
	isSingleWrite := r.first.transaction && len(r.twice) == 1
	switch {
	case isStray && isSingleWrite && r.twice[0].hasSameRequest(stray):
		return strayAdvice(stray).and("The next attempt made it again.")
	case r.a.isJob || r.b.isJob:
		return r.adviseOnJob()
	case r.a.delivery == r.b.delivery:
		return r.adviseOnOneDelivery()
	case r.a.events[0].Detail == model.UnderNewID || r.b.events[0].Detail == model.UnderNewID:
		return shows("The event came under two message ids.").so("Recognise a duplicate by the event, in one atomic step.")
	}
	if found, explains := adviseOnErrorBefore(r.a, r.first.at); explains {
		return found
	}
	if found, explains := adviseOnErrorBefore(r.b, r.second.at); explains {
		return found
	}
	workersOverlap := r.a.worker != r.b.worker && r.a.overlaps(r.b.delivery)
	if workersOverlap || r.b.events[0].Detail == model.InSameProcess {
		return r.adviseOnOverlap()
	}
	if r.isCutByShutdown() {
		return shows("The context ended, and nothing was written after the first effect.").
			so("Write the dedup record with context.WithoutCancel.")
	}
	if !r.a.isClean() {
		return r.adviseOnFailureAfterEffect()
	}
	return r.adviseOnCleanDuplicate()
}

// adviseOnErrorBefore is for a delivery that went on to its effect after an error.
func adviseOnErrorBefore(t trace, effectAt time.Duration) (found advice, explains bool) {
	changedData := t.changedData()
	for _, e := range t.steps {
		if e.fate != model.RolledBack || e.At >= effectAt {
			continue
		}
		isSentAgain := slices.ContainsFunc(t.steps, func(again ToldEvent) bool { return again.At > e.At && again.hasSameRequest(e) })
		if changedData && !isSentAgain && t.triedAgain(e.At) {
			return shows("%s was rolled back, and the retry left it out.", e.quotedRequest()).
				so("Repeat the whole transaction in each attempt."), true
		}
	}
	fault, failed := t.failure()
	if !failed || fault.At >= effectAt {
		return advice{}, false
	}
	if isOneOf(fault.What, model.ContextEnded, model.EffectFails, model.EffectPanics) {
		return advice{}, false // no request of the dedup check has failed
	}
	sqlAfterFault := t.where(func(e *ToldEvent) bool {
		isBetween := fault.At < e.At && e.At < effectAt
		return e.isRequest() && isBetween && e.isSQL()
	})
	if sqlAfterFault != nil {
		return advice{}, false // a retry may have made up for the error
	}
	return shows("A delivery met an error, and did the work all the same.").so(remedyFailsOpen), true
}

func (r repetition) adviseOnJob() advice {
	if !r.first.transaction || r.a.delivery == r.b.delivery {
		return advice{}
	}
	failedAt := r.a.failedAt()
	failedBetween := r.first.at <= failedAt && failedAt <= r.b.begun
	if failedBetween && r.a.changes(failedAt, never) == nil {
		return shows("A job ended after its effect, and the next run made the effect again.").so(remedyOneTransaction)
	}
	return advice{}
}

func (r repetition) adviseOnOneDelivery() advice {
	switch {
	case r.a.isClean() && r.message.isOfHandler() && r.message.result == nil:
		return shows("One delivery made the effect twice, without a fault. If these are different effects, name them with m.Named.")
	case r.a.isClean():
		return advice{}
	case !r.first.transaction && (r.a.requests() == nil || r.a.repeatsNoStatement(r.first.at, r.second.at)):
		return shows("A retry repeated an effect that had succeeded.").
			so("Keep the effect out of what is retried, or give it an idempotency key.")
	}
	return shows("A retry repeated work that had succeeded.").
		so("Check the dedup record in each attempt, and write it in one step with the effect.")
}

// isCutByShutdown reports whether a shutdown kept the first delivery from writing its dedup record. The second delivery shows that
// this record comes after the effect.
func (r repetition) isCutByShutdown() bool {
	contextEnded := slices.ContainsFunc(r.log.Events, func(e model.DeliveryEvent) bool {
		isBetween := r.a.begun <= e.At && e.At <= r.b.begun
		return e.What == model.ContextEnded && e.Worker == r.a.worker && isBetween
	})
	marksAfterEffect := r.b.changes(r.second.at, never) != nil || (r.b.requests() == nil && r.message.ofLoop == nil)
	if !contextEnded || !marksAfterEffect || r.first.transaction {
		return false
	}
	return !r.a.has(model.EffectFails, model.ServerError) && r.a.changes(r.first.at, never) == nil
}

func (r repetition) adviseOnFailureAfterEffect() advice {
	a := r.a
	failedAt := a.failedAt()
	fault, _ := a.failure()
	later := a.changes(failedAt, never)
	switch {
	case failedAt == never, failedAt < r.first.at && fault.What != model.ContextEnded:
		return advice{}
	case later != nil:
		return shows("The first delivery failed after its effect, and then sent %s.", later[0].quotedRequest())
	case !a.acknowledged && len(r.message.expected) > 1 && fault.What == model.EffectFails:
		return shows("The delivery failed between two effects, and the next one repeated the first.").
			so("Keep a dedup record for each effect.")
	case !r.first.transaction:
		return advice{}
	case !r.log.Has(model.TimePasses) || len(r.b.changes(0, never)) > len(a.changes(0, never)):
		return shows("The first delivery ended after its effect was kept, and nothing stopped the next one.").so(remedyOneTransaction)
	}
	return advice{}
}

// adviseOnCleanDuplicate is for a duplicate that came after a delivery without a fault.
func (r repetition) adviseOnCleanDuplicate() advice {
	a, b := r.a, r.b
	between := slices.IndexFunc(r.traces, func(t trace) bool {
		return t.delivery != a.delivery && t.delivery != b.delivery && t.changes(a.returned, b.begun) != nil
	})
	hasWaited := slices.ContainsFunc(r.log.Events, func(e model.DeliveryEvent) bool {
		return e.What == model.TimePasses && e.At >= a.begun && e.At <= b.begun
	})
	isExternalInLoop := r.message.ofLoop != nil && !r.first.transaction
	switch {
	case !b.isClean() || r.log.Has(model.ServerCrashed):
		return advice{}
	case between >= 0 && !r.traces[between].acknowledged:
		return shows("After the message was done, another delivery sent %s.", r.traces[between].changes(a.returned, b.begun)[0].quotedRequest()).
			so("Release or overwrite a claim only if it is still yours.")
	case len(r.traces) > 2 && r.traces[0].delivery != a.delivery:
		return advice{}
	case !haveSameRequestsAndReplies(a, b):
		return r.adviseOnChangeOfDuplicate()
	case r.deletion(a) != nil && !hasWaited:
		return shows("The first delivery sent %s, and the duplicate went the way of a new message.", r.deletion(a)[0].quotedRequest())
	case hasWaited:
		delay := (b.begun - a.returned).Round(100 * time.Millisecond)
		return shows("The duplicate came %v later, and went the way of a new message.", delay).
			so("Remember a message that is done for as long as your broker may repeat it.")
	case isExternalInLoop && r.log.Has(model.ContextEnded) && a.changedData():
		return advice{}
	}
	return adviseOnUndetectedDuplicate(b)
}

// adviseOnUndetectedDuplicate is for a duplicate that sent the same requests as the first delivery, and got the same replies.
func adviseOnUndetectedDuplicate(duplicate trace) advice {
	guards := duplicate.where(func(e *ToldEvent) bool {
		return e.isChange() && e.hasAnyWord("NOTHING", "IGNORE", "NX", "SETNX")
	})
	if guards != nil {
		return shows("%s succeeded for the duplicate, too.", guards[0].quotedRequest()).
			so("Let it meet a unique key that is the same in each delivery of a message.")
	}
	checks := duplicate.where(func(e *ToldEvent) bool {
		return e.isRequest() && (e.foundNothing() || e.hasAnyWord("CONFLICT", "DUPLICATE"))
	})
	if checks != nil { // the code may have a dedup record, and the log does not show its flaw
		return shows("The duplicate went the way of a new message: %s got the same reply.", checks[0].quotedRequest())
	}
	return shows("The duplicate went the way of a new message.").
		so("Remember each message by its id, at a place that all workers share, and skip a duplicate.")
}

// deletion returns the requests with which a delivery may have removed its own record before the second effect.
func (r repetition) deletion(t trace) []ToldEvent {
	return t.where(func(e *ToldEvent) bool {
		return e.isChange() && e.At < r.second.at && isOneOf(e.verb(), "DELETE", "DEL", "UNLINK")
	})
}

// haveSameRequestsAndReplies reports whether two deliveries sent the same requests, and got the same replies.
func haveSameRequestsAndReplies(a, b trace) bool {
	return slices.EqualFunc(a.requests(), b.requests(), func(x, y ToldEvent) bool { return x.Detail == y.Detail })
}

// adviseOnChangeOfDuplicate is for a duplicate that left out some of the work.
func (r repetition) adviseOnChangeOfDuplicate() advice {
	if r.message.result == nil || r.a.delivery == r.b.delivery {
		return advice{}
	}
	if !r.a.isClean() || !r.b.isClean() {
		return advice{}
	}
	changes := r.b.changes(0, never)
	refused := r.b.where((*ToldEvent).isNoOpWrite)
	if len(changes) != 1 || refused == nil {
		return advice{}
	}
	lastRefused := refused[len(refused)-1]
	return shows("%s changed nothing for the duplicate, but %s was kept.", lastRefused.quotedRequest(), changes[0].quotedRequest()).
		so("Check for a duplicate before each write, in the same transaction.")
}

// adviseOnOverlap is for two deliveries that ran at the same time.
func (r repetition) adviseOnOverlap() advice {
	l := r.log
	owner, rival := r.a, r.b
	if owner.number > rival.number {
		owner, rival = rival, owner
	}
	lastEffectAt := max(r.first.at, r.second.at)
	pause := slices.IndexFunc(l.Events, func(e model.DeliveryEvent) bool {
		return e.What == model.TimePasses && e.At >= owner.begun && e.At <= lastEffectAt
	})
	hasWaited := pause >= 0

	// A delivery may hold a claim if it changed something before its rival began, or before time passed.
	claimedBy := rival.begun
	if hasWaited {
		claimedBy = l.Events[pause].At
		if owner.changes(0, claimedBy) == nil && rival.changes(0, claimedBy) != nil {
			owner, rival = rival, owner
		}
	}
	hasClaim := owner.changes(0, claimedBy) != nil || owner.requests() == nil
	hasLostClaim := func() bool {
		return (hasWaited && r.message.lostClaim(owner.delivery, lastEffectAt, l.Lease)) || owner.cutOff <= rival.begun
	}
	third := slices.IndexFunc(r.traces, func(t trace) bool {
		isOther := t.delivery != owner.delivery && t.delivery != rival.delivery
		return isOther && t.overlaps(owner.delivery) && t.returned <= max(owner.begun, rival.begun)
	})

	switch {
	case hasClaim && r.message.renews && lastEffectAt > owner.leaseEnd(l.Lease):
		return shows("The claim ended while its worker was alive.").so("Renew it for as long as the work runs.")
	case hasClaim && r.second.transaction && hasLostClaim():
		return shows("A worker committed after its lease was over, and another one had taken the message.").
			so("Check in the transaction of the effect that the claim is still yours.")
	case third >= 0 && r.traces[third].changes(owner.begun, rival.begun) != nil && hasClaim:
		change := r.traces[third].changes(owner.begun, rival.begun)[0]
		return shows("While one worker had the message, a failed delivery sent %s.", change.quotedRequest()).
			so("Release or overwrite a claim only if it is still yours.")
	case third >= 0 || !owner.isClean() || !rival.isClean():
		return advice{}
	case hasWaited && hasClaim:
		return shows("Both workers were at work after %s had passed. The test assumes a lease of %v (scenarios.HandlerLease).",
			escaped(l.Events[pause].Detail), l.Lease)
	case rival.events[0].Detail == model.InSameProcess && hasClaim:
		return shows("Both deliveries ran through one handler, and the claim of the first did not stop the second.").
			so("Claim the message in one atomic step, under an owner name that each delivery has to itself.")
	case owner.delivery != r.traces[0].delivery && r.traces[0].changedData():
		return shows("Both workers took the message over from an earlier one.").
			so("Repeat the condition in the statement that takes the claim, set the new deadline there, and check that it changed something.")
	}
	return r.adviseOnRacingChecks(owner, rival)
}

// adviseOnRacingChecks is for two overlapping deliveries that met no fault and no expired claim.
func (r repetition) adviseOnRacingChecks(a, b trace) advice {
	both := shows("Both workers passed the dedup check.")
	isSQL := b.requests() == nil || slices.ContainsFunc(b.requests(), func(e ToldEvent) bool { return e.isSQL() })
	switch {
	case !r.second.transaction:
		return both.so("Claim the message before the work, in one atomic step. If you take a lock, ask and mark inside it.")
	case r.deletion(a) != nil || r.deletion(b) != nil:
		return both
	case isSQL:
		insertsFirst := both.so("Insert the record first, in the effect's transaction, and stop if that inserts nothing: " +
			"a unique key makes the second worker wait.")
		return cmp.Or(adviseOnUnlockedRow(a, b), insertsFirst)
	}
	return both.so("Check and write in one atomic step: a script, or a transaction that watches the key before it reads it.")
}
