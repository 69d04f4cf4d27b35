package advise

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file says why two deliveries that ran at the same time both made the effect.

// adviseOnOverlap is for two deliveries that ran at the same time.
func (r repetition) adviseOnOverlap() Advice {
	l := r.log
	owner, rival := r.a, r.b
	if owner.Number > rival.Number {
		owner, rival = rival, owner
	}
	lastEffectAt := max(r.first.At, r.second.At)
	pause := slices.IndexFunc(l.Events, func(e deliverylog.Event) bool {
		return e.What == deliverylog.TimePasses && e.At >= owner.Begun && e.At <= lastEffectAt
	})
	hasWaited := pause >= 0

	// A delivery may hold a claim if others could see a change of it before its rival began, or before time passed.
	claimedBy := rival.Begun
	if hasWaited {
		claimedBy = l.Events[pause].At
		if !owner.hasCommittedBy(claimedBy) && rival.hasCommittedBy(claimedBy) {
			owner, rival = rival, owner
		}
	}
	hasClaim := owner.hasCommittedBy(claimedBy) || owner.Requests() == nil
	hasLostClaim := func() bool {
		return (hasWaited && r.message.LostClaim(owner.Delivery, lastEffectAt, l.Lease)) || owner.CutOff <= rival.Begun
	}
	third := slices.IndexFunc(r.traces, func(t trace) bool {
		isOther := t.Delivery != owner.Delivery && t.Delivery != rival.Delivery
		return isOther && t.Overlaps(owner.Delivery) && t.Returned <= max(owner.Begun, rival.Begun)
	})

	switch {
	case hasClaim && r.message.Renews && lastEffectAt > owner.LeaseEnd(l.Lease):
		return Shows("The claim ended while its worker was alive.").So("Renew it for as long as the work runs.")
	case hasClaim && r.second.Transaction && hasLostClaim():
		return Shows("A worker committed after its lease was over, and another one had taken the message.").
			So("Check in the transaction of the effect that the claim is still yours.").At(owner.unfencedMark(claimedBy))
	case third >= 0 && r.traces[third].Changes(owner.Begun, rival.Begun) != nil && hasClaim:
		change := r.traces[third].Changes(owner.Begun, rival.Begun)[0]
		return Shows("While one worker had the message, a failed delivery sent %s.", change.QuotedRequest()).
			So("Release or overwrite a claim only if it is still yours.").At(change)
	case third >= 0 || !owner.isClean() || !rival.isClean():
		return Advice{}
	case hasWaited && hasClaim:
		return Shows("Both workers were at work after %s had passed. The test assumes a lease of %v (scenarios.HandlerLease).",
			wording.Escaped(l.Events[pause].Detail), l.Lease)
	case rival.Events[0].Detail == deliverylog.InSameProcess && hasClaim:
		return Shows("Both deliveries ran through one handler, and the claim of the first did not stop the second.").
			So("Claim the message in one atomic step, under an owner name that each delivery has to itself.")
	case owner.Delivery != r.traces[0].Delivery && r.traces[0].changedData():
		return Shows("Both workers took the message over from an earlier one.").
			So("Repeat the condition in the statement that takes the claim, set the new deadline there, and check that it changed something.").
			At(r.takeover())
	}
	return r.adviseOnRacingChecks(owner, rival)
}

// adviseOnStoppedHeartbeat is for a worker whose heartbeat has ended at a fault during its work.
func (r repetition) adviseOnStoppedHeartbeat() (found Advice, explains bool) {
	for _, t := range []trace{r.a, r.b} {
		stall, hasStood := t.Last(deliverylog.StandsBefore)
		if !r.message.Renews || !r.message.IsOfHandler() || !hasStood {
			continue
		}
		if shutdown, hasEnded := t.Last(deliverylog.ContextEnded); hasEnded && stall.At < shutdown.At {
			return Shows("The heartbeat ended with the caller's context, and the work went on.").
				So("Give the heartbeat the context of the work, so that neither outlives the other."), true
		}
		if fault, hasFailed := t.Last(deliverylog.ServerError); hasFailed && stall.At < fault.At {
			return Shows("One renewal failed, and the worker sent no further one. Its claim ended while it was still at work.").
				So("Go on renewing after an error. If you give the claim up instead, cancel the context of the work.").At(t.StepHitBy(fault)), true
		}
	}
	return Advice{}, false
}

// hasCommittedBy reports whether a change of the delivery was visible by then.
func (t trace) hasCommittedBy(at time.Duration) bool {
	return slices.ContainsFunc(t.Changes(0, at), func(write messagelog.Step) bool {
		endsLater := func(e *messagelog.Step) bool { return e.Transaction == write.Transaction && e.At >= at }
		return write.Transaction == 0 || t.Where(endsLater) == nil
	})
}

// unfencedMark returns the write with which a worker finished its claim after it had lost it. The claim was taken before claimedBy.
func (t trace) unfencedMark(claimedBy time.Duration) messagelog.Step {
	claim := messagelog.Last(t.Changes(0, claimedBy))
	return messagelog.Last(t.Where(func(e *messagelog.Step) bool {
		isInTransaction := e.IsChange() && e.Transaction > 0
		return isInTransaction && e.At >= claimedBy && e.Touches(claim)
	}))
}

// takeover returns the write that both workers made before their effects, and that the message's first delivery did not need.
func (r repetition) takeover() messagelog.Step {
	ofFirstDelivery := r.traces[0].Changes(0, messagelog.Never)
	for _, write := range r.b.Changes(0, r.second.At) {
		isOfBoth := slices.ContainsFunc(r.twice, write.HasSameRequest)
		if isOfBoth && write.TouchesAny(ofFirstDelivery) && !slices.ContainsFunc(ofFirstDelivery, write.HasSameRequest) {
			return write
		}
	}
	return messagelog.Step{}
}
