package stores

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// mayBeInvented reports whether the store answered although its server could not be reached. An acknowledged effect is left
// out, because the lost effect is worse than the invented answer.
func mayBeInvented(e *spec.Event) bool {
	return e.Unreachable != 0 && e.Known() && e.Kind.Keyed() && e.Effect.ID == ""
}

// findInventedAnswer looks for an answer that did not come from the server, such that the other answers fit together without
// it. Then this answer is the cause of the violation. A right answer from a cache is no cause, because the other answers
// contradict each other without it, too.
func (j *Judge) findInventedAnswer(rules *spec.Rules, found *violation) bool {
	at := slices.IndexFunc(j.groups, func(g keyGroup) bool { return g.key == found.key })
	if found.count != "" || at < 0 {
		return false
	}
	g := j.groups[at]
	g.events = eventsUntil(g.events, found.moment)
	var invented []*spec.Event // latest first
	for _, e := range slices.Backward(g.events) {
		if mayBeInvented(e) && len(invented) < maxCallsTried {
			invented = append(invented, e)
		}
	}
	cause := slices.IndexFunc(invented, func(e *spec.Event) bool { return j.fitsWithout(rules, g, e) })
	if cause < 0 && len(invented) > 1 && j.fitsWithout(rules, g, invented...) {
		cause = len(invented) - 1
	}
	if cause < 0 {
		return false
	}
	found.cause, found.wrong, found.invented = &j.events[invented[cause].ID-1], nil, true
	return true
}

// fitsWithout reports whether the other answers of a key fit together without some of them.
func (j *Judge) fitsWithout(rules *spec.Rules, g keyGroup, some ...*spec.Event) bool {
	g.events = slices.DeleteFunc(slices.Clone(g.events), func(e *spec.Event) bool { return slices.Contains(some, e) })
	return j.hasOrder(rules, g)
}

// describeInvented is describe for an answer that did not come from the server.
func describeInvented(r *checker.Reason, h *history.History, found *violation) {
	r.Wrong = "the server could not be reached"
	r.Sentence = fmt.Sprintf("%s, but %s (fault %d: %s). So the answer did not come from the server.",
		answerInWords(h, found.cause), r.Wrong, found.cause.Unreachable, h.Faults[found.cause.Unreachable-1].Name)
	if found.cause != found.event {
		addWitness(r, found.event)
	}
}
