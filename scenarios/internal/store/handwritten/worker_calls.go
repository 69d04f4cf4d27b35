package handwritten

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// This file says what a worker can do with one message, and what that makes of the record. The races are derived from it. It only
// steers the plans: the model judges the answers.

// record is the state of a message's record.
type record int

const (
	absent record = iota
	held
	expired // the lease is over
	released
	done
	old     // DONE before the cut-off of the next Prune
	overdue // DONE for longer than the TTL, and left for a clean-up job
	dead
)

// stage is how far a worker has come with its claim.
type stage int

const (
	unclaimed stage = iota
	working
	extended  // and still working
	completed // it may still unlock
	finished  // it has released or buried the claim
)

// holder is what a worker knows of its claim.
type holder struct {
	stage   stage
	isOwner bool // the record has this claim
	// isHanded says that the claim was granted to another worker and handed to this one, as a worker hands it to its heartbeat.
	isHanded bool
}

func (h holder) isWorking() bool { return h.stage == working || h.stage == extended }

// view is a message as one worker sees it.
type view struct {
	store  *target.Profile
	record record
	holder
}

// usesClaim reports whether a call acts on the worker's claim. That includes a completion by key, although it presents no claim.
func usesClaim(k model.Kind) bool { return k.Fenced() || k.MakesDone() }

// asks reports whether a call asks for the message: a claim, or the one call of an inbox or a consumer.
func (v view) asks(k model.Kind) bool { return k.Claims() || k == v.store.OneCall }

// calls lists the operations of the store that the worker is able to call, also those that come too late.
func (v view) calls() []model.Kind {
	return filterCalls(v.store.Operations, v.canCall)
}

func (v view) canCall(k model.Kind) bool {
	byKey := v.store.Contract.ReleasesByKey
	hasReleased := byKey && v.stage == finished
	hasOwnClaim := v.stage != unclaimed && !v.isHanded
	switch {
	case k == model.Prune:
		return v.store.RacesPrune()
	case hasReleased && (k == model.Release || k == model.Complete):
		return false // a release by key is a worker's last call by key
	case byKey && k == model.Release:
		return hasOwnClaim // its handle may keep data for that call
	case k == model.Complete:
		return hasOwnClaim || !v.store.NeedsClaim
	}
	return v.stage != unclaimed || !k.Fenced()
}

// isUsual picks one of the ways to claim, and one of the ways to complete. All other calls are usual, too.
func (v view) isUsual(k model.Kind) bool {
	if k.MakesDone() {
		return k == (&planBuilder{Profile: *v.store}).finishing()
	}
	return k != model.BeginAs
}

// delivers is true of the calls with which a worker usually handles a message.
func (v view) delivers(k model.Kind) bool { return v.isUsual(k) && (v.asks(k) || k.MakesDone()) }

// changes reports whether a call changes the record. A store may take an old record for a forgotten one.
func (v view) changes(k model.Kind) bool {
	switch {
	case v.asks(k):
		return v.isClaimable() || v.record == old || v.record == overdue
	case k == model.Prune:
		return v.isPrunable()
	case k == model.Replay:
		return v.record == dead
	}
	return usesClaim(k) && v.isOwner && v.isWorking()
}

func (v view) isPrunable() bool {
	if v.store.HasJob() {
		return v.record == overdue
	}
	return v.record == old
}

func (v view) isClaimable() bool {
	if v.record == overdue {
		return !v.store.Contract.ExpiresInPrune
	}
	return v.record == absent || v.record == expired || v.record == released
}

// isLegal reports whether a worker has a reason for this call. The worker does not know whether its claim is stale.
func (v view) isLegal(k model.Kind) bool {
	switch {
	case v.asks(k):
		return true
	case k == model.Prune:
		hasFailed := v.record == expired || v.record == released
		return v.isPrunable() || (hasFailed && v.store.Contract.PurgesFailed)
	case k == model.Replay:
		return v.record == dead
	case k == model.Extend:
		return v.stage == working
	case k == model.Release:
		return v.isWorking() || v.stage == completed
	}
	return usesClaim(k) && v.isWorking()
}

// after returns the view after a legal call. The worker does not go on after a claim that is refused.
func (v view) after(k model.Kind) (_ view, goesOn bool) {
	isCurrent := v.isOwner && v.isWorking() // the call is not stale
	switch {
	case v.asks(k) && !v.isClaimable():
		return v, false
	case k == v.store.OneCall:
		v.record = done
	case k.Claims():
		v.record = held
		v.holder = holder{stage: working, isOwner: true}
	case k == model.Prune:
		v.record = absent
		v.isOwner = false
	case k == model.Replay:
		v.record = released
	case k == model.Extend:
		v.stage = extended
		v.becomes(held, isCurrent)
	case k == model.Bury:
		v.stage = finished
		v.becomes(dead, isCurrent)
	case k == model.Release:
		v.stage = finished
		endsAnyClaim := v.store.Contract.ReleasesByKey && v.record == held
		v.becomes(released, isCurrent || endsAnyClaim)
	default:
		v.stage = completed
		v.becomes(done, isCurrent || k == model.Complete)
	}
	return v, true
}

func (v *view) becomes(r record, takesEffect bool) {
	if takesEffect {
		v.record = r
	}
}

// longestSequence is enough for a whole delivery and the next claim: claim, complete, unlock, claim.
const longestSequence = 4

// sequence is the last call of a worker's sequence, with the longer sequences that go on from there.
type sequence struct {
	call          model.Kind
	before, after view
	longer        []sequence
}

// sequences lists each legal sequence of up to so many usual calls, as a tree.
func (v view) sequences(calls int) (sequences []sequence) {
	if calls == 0 {
		return nil
	}
	for _, k := range filterCalls(v.calls(), v.isUsual, v.isLegal) {
		next, goesOn := v.after(k)
		s := sequence{call: k, before: v, after: next}
		if goesOn {
			s.longer = next.sequences(calls - 1)
		}
		sequences = append(sequences, s)
	}
	return sequences
}

// filterCalls returns the calls that meet all conditions.
func filterCalls(calls []model.Kind, conditions ...func(model.Kind) bool) []model.Kind {
	calls = slices.Clone(calls)
	for _, condition := range conditions {
		calls = slices.DeleteFunc(calls, func(k model.Kind) bool { return !condition(k) })
	}
	return calls
}
