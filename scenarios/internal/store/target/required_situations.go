package target

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// RequestBroken is the situation that a fault broke a request of a call.
const RequestBroken = "request broken by a fault"

// RequiredSituations lists the situations that a run must reach. Without one of them, a pass would say nothing about it.
func (p Profile) RequiredSituations() []string {
	required := p.situations()
	if p.ClockMargin() > 0 { // no answer at the exact instant is judged
		required &^= spec.TakenOverAtTheEnd | spec.RefusedBeforeTheEnd
	}
	if p.Contract.Retention == model.ByItself || !p.Prunes {
		required &^= spec.PruneRemoved | spec.PruneKeptYoung | spec.PruneKeptClaim
		required &^= spec.ClaimedAgain | spec.ForgottenClaimPresented // the window may last days
	}
	names := required.Names()
	if p.HasRequests() {
		names = append(names, RequestBroken)
	}
	return names
}

// situations returns the situations that the target's operations can reach.
func (p Profile) situations() spec.Situations {
	const pruning = spec.PruneRemoved | spec.PruneKeptYoung | spec.ClaimedAgain
	switch p.OneCall {
	case model.ApplyOnce:
		return spec.RedeliveryFoundDone | spec.ReplyLost | spec.EffectCommitted | pruning
	case model.Deliver:
		return spec.RedeliveryFoundDone | spec.ReplyLost | spec.EffectCommitted
	}
	if p.Contract.ClaimIsMark {
		return spec.RedeliveryFoundDone | spec.ReplyLost | pruning
	}
	all := spec.LiveClaimRefused | spec.TakenOver | spec.TakenOverAtTheEnd | spec.RefusedBeforeTheEnd |
		spec.RedeliveryFoundDone | spec.PruneKeptClaim | spec.LateCompletion | spec.ReplyLost | pruning
	for _, optional := range []struct {
		offered bool
		adds    spec.Situations
	}{
		{p.Fences || p.CommitsEffects, spec.StalePresented | spec.ForgottenClaimPresented | spec.CompletionRepeated},
		{p.CommitsEffects, spec.EffectCommitted},
		{p.Rebegins, spec.NonceRepeated},
		{p.Releases, spec.ReleasedTaken | spec.ReleasedHeld},
		{p.Extends, spec.Extended},
		{p.DeadLetters, spec.RedeliveryFoundDead | spec.Replayed},
		{p.KeepsResults || p.Replays, spec.ResultReturned},
	} {
		if optional.offered {
			all |= optional.adds
		}
	}
	if p.Contract.NoLease || p.Contract.MaxAttempts == 1 { // a message is claimed once
		all &^= spec.TakenOver | spec.TakenOverAtTheEnd | spec.ReleasedTaken | spec.StalePresented
	}
	if p.Contract.ReleasesAtOnce {
		all &^= spec.ReleasedHeld
	}
	if p.Contract.LeaseIsRecord { // an expired claim leaves no record, and a takeover starts a new one
		all &^= spec.StalePresented | spec.LateCompletion
	}
	return all
}
