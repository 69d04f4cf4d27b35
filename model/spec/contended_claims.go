package spec

import (
	"math"
	"slices"

	"github.com/effectonce/effectonce/model"
)

// setContendedClaims finds the refused claims that a rival may have caused.
//
// For "busy", any call is a rival: a lock may cover a file, a page or a shard, and the message comes again. For another refusal
// it is a call on the same message. A run in lockstep has a hundred messages, so no claim is compared with all calls.
func setContendedClaims(events []Event) {
	var byKey map[model.Key][]*Event
	var prunes []*Event
	var lastToEnd *Event // of the earlier calls
	for i := range events {
		e := &events[i]
		earlier := lastToEnd
		if e.Kind != model.External && (lastToEnd == nil || e.knownEnd() > lastToEnd.knownEnd()) {
			lastToEnd = e
		}
		if !e.mayBeContended() {
			continue
		}
		if byKey == nil {
			byKey, prunes = groupByKey(events)
		}
		e.refusedBesidePrune = slices.ContainsFunc(prunes, func(prune *Event) bool {
			return prune.Call <= e.Return && e.Call <= prune.end()
		})
		if e.saysBusy() {
			e.Contended = e.racesWithAny(earlier, nextCall(events[i+1:]))
			continue
		}
		// The refusal may mean DONE, so only a claim that the store has undone excuses it.
		ofKey := byKey[e.Key]
		e.Contended = slices.ContainsFunc(ofKey, func(rival *Event) bool {
			return e.racesWith(rival) && rival.mayHaveUndoneClaim(ofKey)
		})
	}
}

// nextCall returns the first call of the store, or nil.
func nextCall(events []Event) *Event {
	for i := range events {
		if events[i].Kind != model.External {
			return &events[i]
		}
	}
	return nil
}

func (e *Event) racesWithAny(rivals ...*Event) bool {
	return slices.ContainsFunc(rivals, func(rival *Event) bool { return rival != nil && e.racesWith(rival) })
}

// knownEnd is the last moment at which a call is known to be open. Unlike [Event.end], it does not wait for a call that has
// returned and was never closed.
func (e *Event) knownEnd() int64 {
	if e.Return == 0 {
		return math.MaxInt64
	}
	return max(e.Return, e.Closed)
}

// mayBeContended reports whether a claim was refused beside another call, without saying that its message is finished.
func (e *Event) mayBeContended() bool {
	if e.Alone || !e.isBareRefusal() {
		return false
	}
	saysDone := e.Answer.State == model.Done && !e.Marks
	return !saysDone && e.Answer.State != model.Dead
}

// racesWith reports whether another call was open at some moment of this one, which has returned.
func (e *Event) racesWith(rival *Event) bool {
	return rival.ID != e.ID && rival.Call <= e.Return && e.Call <= rival.knownEnd()
}

func groupByKey(events []Event) (byKey map[model.Key][]*Event, prunes []*Event) {
	byKey = map[model.Key][]*Event{}
	for i := range events {
		e := &events[i]
		byKey[e.Key] = append(byKey[e.Key], e)
		if e.Kind == model.Prune {
			prunes = append(prunes, e)
		}
	}
	return byKey, prunes
}

// mayHaveUndoneClaim reports whether a call may have held the claim for a moment, although its caller did not get it. A store gives its
// lock back after an error, or if its second look finds the message DONE.
func (e *Event) mayHaveUndoneClaim(ofKey []*Event) bool {
	if !e.Kind.Claims() {
		return false
	}
	if e.Answer.Outcome != model.OK {
		return e.Fault != 0
	}
	return !e.Answer.Yes && slices.ContainsFunc(ofKey, func(other *Event) bool {
		isCompletion := other.Kind.Completes() || other.Kind == model.CommitEffect
		mayHaveWorked := other.Answer.Outcome == model.OK || other.Fault != 0
		overlaps := other.Call <= e.Return && e.Call <= other.end()
		return isCompletion && mayHaveWorked && overlaps
	})
}
