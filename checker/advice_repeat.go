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

// repetition is two deliveries with the same effect, which may be one and the same.
type repetition struct {
	log           *model.DeliveryLog
	message       *message
	all           []trail
	a, b          trail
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
	all := m.trails()
	a, b := trailOf(all, m.deliveries[r.first.of]), trailOf(all, m.deliveries[r.second.of])
	return repetition{l, m, all, a, b, r.first, r.second, changedTwice(a, b)}.advise()
}

// adviseOnResult is for watched data with too many effects. The kit does not know which deliveries wrote them, so one pair has to have
// more changes in common than any other.
func (m *message) adviseOnResult(l *model.DeliveryLog) advice {
	all := m.trails()
	writers := slices.DeleteFunc(slices.Clone(all), func(t trail) bool { return t.isJob != m.hasJob || t.changes(0, m.result.At+1) == nil })
	if len(writers) > 2 {
		writers = closestPair(writers)
	}
	if len(writers) == 0 || m.kind != "" {
		return advice{}
	}
	a, b := writers[0], writers[len(writers)-1]
	r := repetition{log: l, message: m, all: all, a: a, b: b, twice: changedTwice(a, b)}
	if len(r.twice) == 0 {
		return r.adviseOnChangeOfDuplicate()
	}
	again := b.where(func(e *ToldEvent) bool { return e.isChange() && e.request() == r.twice[0].request() })
	r.first, r.second = effect{at: r.twice[0].At, transaction: true}, effect{at: again[len(again)-1].At, transaction: true}
	found := r.advise()
	if found.shows == "" && len(r.twice) == 1 {
		found.shows = r.twice[0].quotedRequest() + " changed the data twice."
	}
	return found
}

func closestPair(all []trail) (pair []trail) {
	most := 0
	for i, a := range all {
		for _, b := range all[i+1:] {
			if n := len(changedTwice(a, b)); n > most {
				pair, most = []trail{a, b}, n
			} else if n == most {
				pair = nil
			}
		}
	}
	return pair
}

func changedTwice(a, b trail) []ToldEvent {
	again := b.changes(0, never)
	return slices.DeleteFunc(a.changes(0, never), func(first ToldEvent) bool {
		return !slices.ContainsFunc(again, func(e ToldEvent) bool {
			return e.request() == first.request() && (a.delivery != b.delivery || e.At > first.At)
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
	switch {
	case isStray && r.first.transaction && len(r.twice) == 1 && r.twice[0].request() == stray.request():
		return strayAdvice(stray).and("The next attempt made it again.")
	case r.a.isJob || r.b.isJob:
		return r.adviseOnJob()
	case r.a.delivery == r.b.delivery:
		return r.adviseOnOneDelivery()
	case r.a.events[0].Detail == model.UnderNewID || r.b.events[0].Detail == model.UnderNewID:
		return shows("The event came under two message ids.").so("Recognise a duplicate by the event, in one atomic step.")
	}
	for _, of := range []struct {
		trail
		effectAt time.Duration
	}{{r.a, r.first.at}, {r.b, r.second.at}} {
		if found, explains := adviseOnErrorBefore(of.trail, of.effectAt); explains {
			return found
		}
	}
	if r.a.worker != r.b.worker && r.a.overlaps(r.b.delivery) || r.b.events[0].Detail == model.InSameProcess {
		return r.adviseOnOverlap()
	}
	if r.isCutByShutdown() {
		return shows("The context ended, and nothing was written after the first effect.").so("Write the dedup record with context.WithoutCancel.")
	}
	if !r.a.isClean() {
		return r.adviseOnFailureAfterEffect()
	}
	return r.adviseOnCleanDuplicate()
}

// adviseOnErrorBefore is for a delivery that went on to its effect after an error.
func adviseOnErrorBefore(t trail, effectAt time.Duration) (found advice, explains bool) {
	kept := t.changes(0, never)
	for _, e := range t.steps {
		isLeftOut := !slices.ContainsFunc(t.steps, func(again ToldEvent) bool { return again.At > e.At && again.request() == e.request() })
		if e.fate == model.RolledBack && e.At < effectAt && kept != nil && isLeftOut && t.triedAgain(e.At) {
			return shows("%s was rolled back, and the retry left it out.", e.quotedRequest()).so("Repeat the whole transaction in each attempt."), true
		}
	}
	fault, failed := t.failure()
	if !failed || fault.At >= effectAt || fault.What == model.ContextEnded || fault.What == model.EffectFails || fault.What == model.EffectPanics {
		return advice{}, false
	}
	worked := t.where(func(e *ToldEvent) bool { return e.isRequest() && e.At > fault.At && e.At < effectAt && e.isSQL() })
	if worked != nil { // the error may be forgotten in a retry
		return advice{}, false
	}
	return shows("A delivery met an error, and did the work all the same.").so(remedyFailsOpen), true
}

func (r repetition) adviseOnJob() advice {
	end := r.a.end()
	if r.first.transaction && r.a.delivery != r.b.delivery && r.first.at <= end && end <= r.b.begun && r.a.changes(end, never) == nil {
		return shows("A job ended after its effect, and the next run made the effect again.").so(remedyOneTransaction)
	}
	return advice{}
}

func (r repetition) adviseOnOneDelivery() advice {
	switch {
	case r.a.isClean() && r.message.ofLoop == nil && !r.message.inLoop && r.message.result == nil:
		return shows("One delivery made the effect twice, without a fault. If these are different effects, name them with m.Named.")
	case r.a.isClean():
		return advice{}
	case !r.first.transaction && (r.a.requests() == nil || r.a.goesStraightOn(r.first.at, r.second.at)):
		return shows("A retry repeated an effect that had succeeded.").so("Keep the effect out of what is retried, or give it an idempotency key.")
	}
	return shows("A retry repeated work that had succeeded.").so("Check the dedup record in each attempt, and write it in one step with the effect.")
}

// isCutByShutdown reports whether only the end of its context kept a delivery from the record that the next one wrote after its effect.
func (r repetition) isCutByShutdown() bool {
	isAsked := slices.ContainsFunc(r.log.Events, func(e model.DeliveryEvent) bool {
		return e.What == model.ContextEnded && e.Worker == r.a.worker && r.a.begun <= e.At && e.At <= r.b.begun
	})
	marksLater := r.b.changes(r.second.at, never) != nil || r.b.requests() == nil && r.message.ofLoop == nil
	return isAsked && marksLater && !r.first.transaction && !r.a.has(model.EffectFails, model.ServerError) && r.a.changes(r.first.at, never) == nil
}

func (r repetition) adviseOnFailureAfterEffect() advice {
	a, end := r.a, r.a.end()
	fault, _ := a.failure()
	switch later := a.changes(end, never); {
	case end == never || end < r.first.at && fault.What != model.ContextEnded:
		return advice{}
	case later != nil:
		return shows("The first delivery failed after its effect, and then sent %s.", later[0].quotedRequest())
	case !a.acknowledged && len(r.message.expected) > 1 && fault.What == model.EffectFails:
		return shows("The delivery failed between two effects, and the next one repeated the first.").so("Keep a dedup record for each effect.")
	case r.first.transaction && !r.log.Has(model.TimePasses) || r.first.transaction && len(r.b.changes(0, never)) > len(a.changes(0, never)):
		return shows("The first delivery ended after its effect was kept, and nothing stopped the next one.").so(remedyOneTransaction)
	}
	return advice{}
}

func (r repetition) adviseOnCleanDuplicate() advice {
	a, b := r.a, r.b
	between := slices.IndexFunc(r.all, func(t trail) bool {
		return t.delivery != a.delivery && t.delivery != b.delivery && t.changes(a.returned, b.begun) != nil
	})
	hasWaited := slices.ContainsFunc(r.log.Events, func(e model.DeliveryEvent) bool {
		return e.What == model.TimePasses && e.At >= a.begun && e.At <= b.begun
	})
	switch {
	case !b.isClean() || r.log.Has(model.ServerCrashed):
		return advice{}
	case between >= 0 && !r.all[between].acknowledged:
		return shows("After the message was done, another delivery sent %s.", r.all[between].changes(a.returned, b.begun)[0].quotedRequest()).
			so("Release or overwrite a claim only if it is still yours.")
	case len(r.all) > 2 && r.all[0].delivery != a.delivery:
		return advice{}
	case !goSameWay(a, b):
		return r.adviseOnChangeOfDuplicate()
	case r.deletion(a) != nil && !hasWaited:
		return shows("The first delivery sent %s, and the duplicate went the way of a new message.", r.deletion(a)[0].quotedRequest())
	case hasWaited:
		return shows("The duplicate came %v later, and went the way of a new message.", (b.begun - a.returned).Round(100*time.Millisecond)).
			so("Remember a message that is done for as long as your broker may repeat it.")
	case r.message.ofLoop != nil && r.log.Has(model.ContextEnded) && !r.first.transaction && a.changes(0, never) != nil:
		return advice{}
	}
	guards := b.where(func(e *ToldEvent) bool {
		return e.isChange() && slices.ContainsFunc([]string{"NOTHING", "IGNORE", "NX", "SETNX"}, e.names)
	})
	if guards != nil {
		return shows("%s succeeded for the duplicate, too.", guards[0].quotedRequest()).so("Let it meet a unique key that is the same in each delivery of a message.")
	}
	checks := b.where(func(e *ToldEvent) bool {
		return e.isRequest() && (e.foundNothing() || e.names("CONFLICT") || e.names("DUPLICATE"))
	})
	if checks != nil { // so there may be a dedup record, with any flaw
		return shows("The duplicate went the way of a new message: %s got the same reply.", checks[0].quotedRequest())
	}
	return shows("The duplicate went the way of a new message.").so("Remember each message by its id, at a place that all workers share, and skip a duplicate.")
}

// deletion returns the requests with which a delivery may have removed its own record before the second effect.
func (r repetition) deletion(t trail) []ToldEvent {
	return t.where(func(e *ToldEvent) bool {
		return e.isChange() && e.At < r.second.at && slices.Contains([]string{"DELETE", "DEL", "UNLINK"}, e.verb())
	})
}

// goSameWay reports whether two deliveries sent the same requests, and got the same replies.
func goSameWay(a, b trail) bool {
	return slices.EqualFunc(a.requests(), b.requests(), func(x, y ToldEvent) bool { return x.Detail == y.Detail })
}

// adviseOnChangeOfDuplicate is for a duplicate that left out some of the work.
func (r repetition) adviseOnChangeOfDuplicate() advice {
	changes, refused := r.b.changes(0, never), r.b.where(func(e *ToldEvent) bool { return e.isRequest() && e.table() != "" && e.foundNothing() })
	if r.message.result == nil || r.a.delivery == r.b.delivery || !r.a.isClean() || !r.b.isClean() || len(changes) != 1 || refused == nil {
		return advice{}
	}
	return shows("%s changed nothing for the duplicate, but %s was kept.", refused[len(refused)-1].quotedRequest(), changes[0].quotedRequest()).
		so("Check for a duplicate before each write, in the same transaction.")
}

func (r repetition) adviseOnOverlap() advice {
	a, b, l := r.a, r.b, r.log
	if a.number > b.number {
		a, b = b, a
	}
	// Whoever has changed something before time passed may hold a claim.
	late, arrives := max(r.first.at, r.second.at), b.begun
	pause := slices.IndexFunc(l.Events, func(e model.DeliveryEvent) bool { return e.What == model.TimePasses && e.At >= a.begun && e.At <= late })
	hasWaited := pause >= 0
	if hasWaited {
		if arrives = l.Events[pause].At; a.changes(0, arrives) == nil && b.changes(0, arrives) != nil {
			a, b = b, a
		}
	}
	hasClaim := a.changes(0, arrives) != nil || a.requests() == nil
	third := slices.IndexFunc(r.all, func(t trail) bool {
		return t.delivery != a.delivery && t.delivery != b.delivery && t.overlaps(a.delivery) && t.returned <= max(a.begun, b.begun)
	})
	switch {
	case hasClaim && r.message.renews && late > a.ends(l.Lease):
		return shows("The claim ended while its worker was alive.").so("Renew it for as long as the work runs.")
	case hasClaim && r.second.transaction && (hasWaited && r.message.lostClaim(a.delivery, late, l.Lease) || a.cutOff <= b.begun):
		return shows("A worker committed after its lease was over, and another one had taken the message.").
			so("Check in the transaction of the effect that the claim is still yours.")
	case third >= 0 && r.all[third].changes(a.begun, b.begun) != nil && hasClaim:
		return shows("While one worker had the message, a failed delivery sent %s.", r.all[third].changes(a.begun, b.begun)[0].quotedRequest()).
			so("Release or overwrite a claim only if it is still yours.")
	case third >= 0 || !a.isClean() || !b.isClean():
		return advice{}
	case hasWaited && hasClaim:
		return shows("Both workers were at work after %s had passed. The test assumes a lease of %v (scenarios.HandlerLease).", escaped(l.Events[pause].Detail), l.Lease)
	case b.events[0].Detail == model.InSameProcess && hasClaim:
		return shows("Both deliveries ran through one handler, and the claim of the first did not stop the second.").
			so("Claim the message in one atomic step, under an owner name that each delivery has to itself.")
	case a.delivery != r.all[0].delivery && r.all[0].changedData():
		return shows("Both workers took the message over from an earlier one.").
			so("Repeat the condition in the statement that takes the claim, set the new deadline there, and check that it changed something.")
	}
	both := shows("Both workers passed the dedup check.")
	switch isSQL := b.requests() == nil || slices.ContainsFunc(b.requests(), func(e ToldEvent) bool { return e.isSQL() }); {
	case r.second.transaction && (r.deletion(a) != nil || r.deletion(b) != nil):
		return both
	case r.second.transaction && isSQL:
		insertsFirst := both.so("Insert the record first, in the effect's transaction, and stop if that inserts nothing: a unique key makes the second worker wait.")
		return cmp.Or(adviseOnUnlockedRow(a, b), insertsFirst)
	case r.second.transaction:
		return both.so("Check and write in one atomic step: a script, or a transaction that watches the key before it reads it.")
	}
	return both.so("Claim the message before the work, in one atomic step. If you take a lock, ask and mark inside it.")
}
