package stores

import (
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// RecordStep is one operation and what the contract has one record be before and after it.
type RecordStep struct {
	Operation     int // its number
	Key           model.Key
	Before, After spec.Possible
	// Unexplained is set if no correct store gives this answer. The record then stays as it was.
	Unexplained bool
}

// FollowRecords follows each record through a history, in an order that explains the answers. A Prune and a server crash are
// listed only for the records that they changed. A record whose order was not found in time is left out.
func (j *Judge) FollowRecords(h *history.History) []RecordStep {
	events := spec.EventsOf(h)
	rules := spec.NewRules(h.Contract)
	j.budget = newTimeBudget(j.Timeout)
	j.group(events)
	var all []RecordStep
	for i := range j.groups {
		g := &j.groups[i]
		now := spec.Fresh()
		for _, in := range j.order(rules, g) {
			next := now.Next(rules, in.Event)
			if in.times > 0 {
				next = now.NextOptional(rules, in.Event)
			}
			s := RecordStep{Operation: in.ID, Key: g.key, Before: now, After: next, Unexplained: len(next) == 0}
			if s.Unexplained {
				s.After = now
			}
			if in.Kind.Keyed() || !s.Before.Equal(s.After) {
				all = append(all, s)
			}
			now = s.After
			if len(now) > mostStates {
				break
			}
		}
	}
	return all
}

// order returns the operations of a key in an order that explains the answers. If there is none, it explains as many as
// possible, and the others follow in the order of their calls. It returns nil if the search took too long.
func (j *Judge) order(rules *spec.Rules, g *keyGroup) []*placedOperation {
	var order []*placedOperation
	if !g.overlaps {
		for _, e := range g.events {
			order = append(order, &placedOperation{Event: e})
		}
		return order
	}
	s := orderSearch{rules: rules}
	result, _ := j.search(&s, g.key, g.events)
	if result == porcupine.Unknown {
		return nil
	}
	order = s.longest.operations()
	if result == porcupine.Ok {
		return order
	}
	for _, e := range g.events {
		if optional(e) || slices.ContainsFunc(order, func(in *placedOperation) bool { return in.ID == e.ID }) {
			continue
		}
		at := slices.IndexFunc(order, func(in *placedOperation) bool { return in.Call > end(e) })
		if at < 0 {
			at = len(order)
		}
		order = slices.Insert(order, at, &placedOperation{Event: e})
	}
	return order
}
