package model

import "slices"

// setContendedClaims finds the refused claims that a rival may have caused. A rival is a call on the same message, or a Prune. A run in
// lockstep has a hundred messages, so each claim is compared only with its own rivals.
func setContendedClaims(events []Event) {
	var byKey map[Key][]*Event
	var prunes []*Event
	for i := range events {
		e := &events[i]
		if !e.mayBeContended() {
			continue
		}
		if byKey == nil {
			byKey, prunes = groupByKey(events)
		}
		e.refusedBesidePrune = slices.ContainsFunc(prunes, func(prune *Event) bool {
			return prune.Call <= e.Return && e.Call <= prune.end()
		})
		ofKey := byKey[e.Key]
		if e.saysBusy() {
			touchesRecord := func(rival *Event) bool { return rival.Kind != External && e.racesWith(rival) }
			e.Contended = slices.ContainsFunc(ofKey, touchesRecord) || slices.ContainsFunc(prunes, e.racesWith)
			continue
		}
		// The refusal may mean DONE, so only a claim that the store has undone excuses it.
		e.Contended = slices.ContainsFunc(ofKey, func(rival *Event) bool {
			return e.racesWith(rival) && rival.mayHaveUndoneClaim(ofKey)
		})
	}
}

// mayBeContended reports whether a claim was refused beside another call, without saying that its message is finished.
func (e *Event) mayBeContended() bool {
	if e.Alone || !e.isBareRefusal() {
		return false
	}
	saysDone := e.Answer.State == Done && !e.Marks
	return !saysDone && e.Answer.State != Dead
}

// racesWith reports whether another call was open at some moment of this one, which has returned.
func (e *Event) racesWith(rival *Event) bool {
	endedBefore := rival.Return != 0 && max(rival.Return, rival.Closed) < e.Call
	return rival.ID != e.ID && rival.Call <= e.Return && !endedBefore
}

func groupByKey(events []Event) (byKey map[Key][]*Event, prunes []*Event) {
	byKey = map[Key][]*Event{}
	for i := range events {
		e := &events[i]
		byKey[e.Key] = append(byKey[e.Key], e)
		if e.Kind == Prune {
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
	if e.Answer.Outcome != OK {
		return e.Fault != 0
	}
	return !e.Answer.Yes && slices.ContainsFunc(ofKey, func(other *Event) bool {
		isCompletion := other.Kind.completes() || other.Kind == CommitEffect
		mayHaveWorked := other.Answer.Outcome == OK || other.Fault != 0
		overlaps := other.Call <= e.Return && e.Call <= other.end()
		return isCompletion && mayHaveWorked && overlaps
	})
}
