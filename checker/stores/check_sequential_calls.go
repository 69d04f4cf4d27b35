package stores

import (
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// sequentialCheck checks keys whose operations did not overlap. Such operations have only one order, so one pass over
// them decides. It also counts the situations, effects and fault places of a history that is explained.
type sequentialCheck struct {
	now, next spec.Possible
	pruned    []prunedRecord
	late      lateRedeliveries
	faults    []history.Fault
	overlaps  bool // the order is one of several that explain the answers
}

// check returns the first operation of a key that the rules do not explain, or why it gave up.
func (s *sequentialCheck) check(rules *spec.Rules, g *keyGroup, counts *pruneCounts, out *Judgement) (*violation, string) {
	s.now, s.pruned, s.late = append(s.now[:0], spec.KeyState{}), s.pruned[:0], lateRedeliveries{}
	effects := effectCounter{key: g.key}
	for _, e := range g.events {
		s.next = s.now.NextInto(s.next, rules, e)
		if len(s.next) == 0 {
			countEffects(g, out)
			counts.addUncertain(g)
			return &violation{key: g.key, event: e, moment: answeredAt(e), before: slices.Clone(s.now)}, ""
		}
		if len(s.next) > mostStates {
			countEffects(g, out)
			counts.addUncertain(g)
			return nil, "too many calls on key " + g.key.String() + " have an unknown outcome; mend the cause of their errors"
		}
		if e.Kind == model.Prune {
			s.addPruned(rules, e)
		}
		s.advance(rules, e, &effects, out)
	}
	effects.end(out)
	counts.add(s.pruned)
	return nil, ""
}

// replay follows an order that the concurrent check has found, only to count what it shows.
func (s *sequentialCheck) replay(rules *spec.Rules, key model.Key, order []*placedOperation, out *Judgement) {
	s.overlaps = true
	defer func() { s.overlaps = false }()
	s.now, s.late = append(s.now[:0], spec.KeyState{}), lateRedeliveries{}
	effects := effectCounter{key: key}
	for _, in := range order {
		if in.times > 0 {
			effects.noteDoubt(rules, s.now, in.Event)
			s.now = s.now.NextOptional(rules, in.Event)
			continue
		}
		s.next = s.now.NextInto(s.next, rules, in.Event)
		s.advance(rules, in.Event, &effects, out)
	}
	effects.end(out)
}

// advance counts what an operation showed and moves on to the states after it.
func (s *sequentialCheck) advance(rules *spec.Rules, e *spec.Event, effects *effectCounter, out *Judgement) {
	reached := rules.Reached(stateBefore(rules, s.now, e), e)
	if s.overlaps || len(s.now) > 1 { // maybe the worker that completed was the owner
		reached &^= spec.CompletedByOther | spec.CompletedByOtherAccepted
	}
	out.addSituations(reached)
	out.addFaultPlace(e, stateForCoverage(s.now, e), s.faults)
	effects.noteDoubt(rules, s.now, e)
	effects.add(e, s.next[0], out)
	s.late.add(e, s.next[0].State, rules.Window, out)
	s.now, s.next = s.next, s.now
}

// stateBefore returns the first of the possible states that explains the operation's answer.
func stateBefore(rules *spec.Rules, now spec.Possible, e *spec.Event) spec.KeyState {
	if len(now) > 1 {
		var buffer [4]spec.KeyState
		for _, s := range now {
			if len(rules.Step(buffer[:0], s, e)) > 0 {
				return s
			}
		}
	}
	return now[0]
}

func (out *Judgement) addSituations(m spec.Situations) {
	if m == 0 {
		return
	}
	out.Situations |= m
	if m&spec.TakenOver != 0 {
		out.Counts.Takeovers++
	}
	if m&(spec.StalePresented|spec.ForgottenClaimPresented) != 0 {
		out.Counts.Stale++
	}
	if m&spec.CompletedByOther != 0 {
		out.Counts.CompletedByOthers++
	}
	if m&spec.CompletedByOtherAccepted != 0 {
		out.Counts.AcceptedFromOthers++
	}
}

// stateForCoverage returns the record's state before an operation. If an earlier delivery may be unfinished, the state
// is PROCESSING, because it is unknown whether the consumer has started on the message.
func stateForCoverage(before spec.Possible, e *spec.Event) model.State {
	processing := func(s spec.KeyState) bool { return s.State == model.Processing }
	if e.Kind == model.Deliver && slices.ContainsFunc(before, processing) {
		return model.Processing
	}
	return before[0].State
}

func (out *Judgement) addFaultPlace(e *spec.Event, before model.State, faults []history.Fault) {
	switch {
	case e.Fault > 0:
		f := &faults[e.Fault-1]
		out.FaultPlaces = append(out.FaultPlaces, checker.FaultPlace{Operation: e.Kind, State: before, Fault: f.Name, Request: f.Request})
	case e.Unseen:
		out.FaultPlaces = append(out.FaultPlaces, checker.FaultPlace{Operation: e.Kind, State: before, Fault: history.UnseenAnswer})
	}
}
