package stores

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// MissingFacts names the fields of the contract that the answers about the reason's message need. It is empty unless the
// whole history passes with the facts that it lacks. A correct store that differs from the strictest contract fails until
// its author sets them. [ContractHint] names the facts about time.
func (j *Judge) MissingFacts(h *history.History, r *checker.Reason) string {
	if r.WrongOperation == 0 {
		return ""
	}
	missing := j.factsToPass(h)
	var hints []string
	for i, f := range missing {
		if !f.ofTime && j.violates(withFacts(h, slices.Delete(slices.Clone(missing), i, i+1)), r) {
			hints = append(hints, f.hint)
		}
	}
	return strings.Join(hints, " ")
}

// factsToPass returns the fewest facts with which a history passes, or nil if there are none. Every hint that names a fact
// comes from here. A fact can also forbid answers, so each set is judged by itself.
func (j *Judge) factsToPass(h *history.History) []possibleFact {
	return j.fewestToPass(h, likelyFacts(h))
}

func (j *Judge) fewestToPass(h *history.History, likely []possibleFact) []possibleFact {
	sets := [][]possibleFact{nil}
	for _, f := range likely {
		for _, set := range sets {
			sets = append(sets, append(slices.Clip(set), f))
		}
	}
	slices.SortStableFunc(sets, func(a, b []possibleFact) int { return len(a) - len(b) })
	budget := newTimeBudget(j.Timeout) // for all sets together
	for _, set := range sets {
		j.budget = budget
		if j.passes(withFacts(h, set)) {
			return set
		}
		budget = j.budget
	}
	return nil
}

func withFacts(h *history.History, facts []possibleFact) *history.History {
	with := *h
	for _, f := range facts {
		f.set(&with)
	}
	return &with
}

// passes is [Judge.Judge] without the search for a reason.
func (j *Judge) passes(h *history.History) bool {
	rules, events := spec.NewRules(h.Contract), spec.EventsOf(h)
	j.sequential.faults = h.Faults
	j.group(events)
	found, limit := j.explain(rules, &Judgement{})
	return found == nil && limit == "" && reasonBesideAnswers(h, rules, events) == nil
}

// violates reports whether the answers about the message of a reason are wrong.
func (j *Judge) violates(h *history.History, r *checker.Reason) bool {
	j.budget = newTimeBudget(j.Timeout)
	if j.passes(h) {
		return false
	}
	// A wrong count of a Prune belongs to no message, so it counts for each.
	return !slices.ContainsFunc(j.groups, func(g keyGroup) bool { return g.violated }) || slices.ContainsFunc(j.groups, func(g keyGroup) bool {
		return g.violated && wording.Escaped(g.key.Consumer) == r.Consumer && wording.Escaped(g.key.ID) == r.MessageID
	})
}
