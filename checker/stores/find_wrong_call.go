package stores

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// maxCallsTried limits how many earlier calls are tried as the cause of a violation.
const maxCallsTried = 100

// findCause looks for the call that violated the invariant. Often it is the call with the unexplained answer. But that
// answer can also be right and only show an earlier mistake: a message is claimed again because a prune has removed its
// record too early. So a call is the cause if the history has an explanation once this call alone may violate the
// invariant.
func (j *Judge) findCause(rules *spec.Rules, id model.InvariantID, found *violation) {
	found.cause = found.event
	at := slices.IndexFunc(j.groups, func(g keyGroup) bool { return g.key == found.key })
	if found.count != "" || at < 0 || id == model.KeysIndependent {
		return
	}
	g := j.groups[at]
	g.events = eventsUntil(g.events, found.moment)
	var last *spec.Event               // the one of the violation, as it was at that moment
	var earlier, removed []*spec.Event // latest first
	for _, e := range slices.Backward(g.events) {
		switch {
		case e.ID == found.event.ID:
			last = e
		case !mayCause(id, e) || len(earlier) == maxCallsTried:
		case removedRecords(e): // a likelier cause than a record that vanished by itself
			removed = append(removed, e)
		default:
			earlier = append(earlier, e)
		}
	}
	for _, e := range slices.Concat(removed, []*spec.Event{last}, earlier) {
		if e != nil && j.isCause(rules, id, g, e) {
			found.cause = &j.events[e.ID-1]
			return
		}
	}
}

// isCause reports whether the operations of a key have an explanation once this one alone may violate the invariant.
func (j *Judge) isCause(rules *spec.Rules, id model.InvariantID, g keyGroup, e *spec.Event) bool {
	return j.fitsUnder(rules, rules.Excusing(id), g, e)
}

// fitsUnder is isCause for any wider rules.
func (j *Judge) fitsUnder(rules, wider *spec.Rules, g keyGroup, e *spec.Event) bool {
	alone := *e
	alone.Under = wider
	at := slices.Index(g.events, e)
	g.events = slices.Clone(g.events)
	g.events[at] = &alone
	return j.hasOrder(rules, g)
}

// findBlindReplay looks for a Replay that reopened a message which was not DEAD. Its answer is right, and only a later one shows
// what it did.
func (j *Judge) findBlindReplay(rules *spec.Rules, found *violation) bool {
	at := slices.IndexFunc(j.groups, func(g keyGroup) bool { return g.key == found.key })
	if at < 0 {
		return false
	}
	g := j.groups[at]
	g.events = eventsUntil(g.events, found.moment)
	for _, e := range slices.Backward(g.events) {
		if e.Kind == model.Replay && e.Answer.Outcome == model.OK && j.isCause(rules, model.TypedAnswers, g, e) {
			found.cause = &j.events[e.ID-1]
			return true
		}
	}
	return false
}

// mayCause reports whether a call of this kind can violate the invariant so that only a later answer shows it.
func mayCause(id model.InvariantID, e *spec.Event) bool {
	switch id {
	case model.SurvivesRestart:
		return e.Kind == model.ServerCrash
	case model.PruneOnlyOldDone, model.RememberedInWindow:
		return e.Kind == model.Prune && (removedRecords(e) || !e.Known())
	case model.ForgottenAfterWindow:
		return e.Kind == model.Prune
	case model.StaleClaimRefused, model.StaleClaimRefusedAfterForgetting:
		return e.Kind.Fenced()
	}
	return e.Granted() || e.Kind == model.Extend
}

// hasOrder reports whether some order of a key's operations explains all answers.
func (j *Judge) hasOrder(rules *spec.Rules, g keyGroup) bool {
	f, limit := j.explainKey(rules, &g, newPruneCounts(j.prunes), &Judgement{})
	return f == nil && limit == ""
}

// findIdleCompletion looks for a late commit that was accepted and wrote no effect, if a message seems to be claimed again
// after it was DONE. The store was free to refuse the commit, but not to answer ok. Then the claim is right, and the commit is
// the cause.
func (j *Judge) findIdleCompletion(rules *spec.Rules, id model.InvariantID, found *violation) bool {
	if found.cause != found.event || !found.event.Granted() || id != model.DoneStaysDone && id != model.RememberedInWindow {
		return false
	}
	for i := range j.groups {
		g := j.groups[i]
		if g.key != found.key {
			continue
		}
		g.events = eventsUntil(g.events, found.moment)
		for _, e := range slices.Backward(g.events) {
			if e.Kind != model.CommitEffect || e.Answer.Outcome != model.OK || e.Rows != 0 {
				continue
			}
			o, refused, tried := *e.Operation, *e, g
			o.Answer, refused.Operation = history.Answer{Outcome: model.NotApplied, Refusal: history.Fenced}, &o
			tried.events = slices.Clone(g.events)
			tried.events[slices.Index(g.events, e)] = &refused
			if j.hasOrder(rules, tried) {
				found.cause, found.idle = &j.events[e.ID-1], true
				return true
			}
		}
	}
	return false
}

// statesBefore returns the states in which the record can have been before a call of a key without overlapping
// operations. It returns nil if that is not known.
func (j *Judge) statesBefore(rules *spec.Rules, key model.Key, e *spec.Event) spec.Possible {
	for i := range j.groups {
		g := &j.groups[i]
		if g.key != key || g.overlaps {
			continue
		}
		states := spec.Fresh()
		for _, before := range g.events {
			if before.ID == e.ID {
				return states
			}
			states = states.Next(rules, before)
		}
	}
	return nil
}
