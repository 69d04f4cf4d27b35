package stores

import (
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// findTwoGrants is for a key whose calls have too many orders to search. Most orders only differ in their refused claims.
// A refusal cannot end a claim, so a grant that meets a live claim or DONE without the refusals also meets it with them.
//
// If it finds such a grant, it removes the refusals from the group, because the diagnosis searches again.
func (j *Judge) findTwoGrants(rules *spec.Rules, g *keyGroup) *violation {
	fewer := keyGroup{key: g.key, overlaps: true, events: slices.DeleteFunc(slices.Clone(g.events), leavesClaimAlone)}
	if len(fewer.events) == len(g.events) {
		return nil
	}
	if result, _ := j.search(&orderSearch{rules: rules}, g.key, fewer.events); result != porcupine.Illegal {
		return nil
	}
	found := j.firstUnexplained(rules, &fewer)
	if found.late || !found.event.Granted() || !j.meetsRecord(rules, fewer, found) {
		return nil
	}
	g.events = fewer.events
	return found
}

// leavesClaimAlone reports whether a call is a lookup or a refused claim. It is false after a fault, because a driver may have sent
// the claim twice.
func leavesClaimAlone(e *spec.Event) bool {
	onlyLooks := e.Kind == model.Lookup || (e.Kind.Claims() && !e.Granted())
	return onlyLooks && e.Answer.Outcome == model.OK && e.Fault == 0
}

// meetsRecord reports whether each order has a claim or DONE before the grant. The grant must be right apart from that record,
// because a refusal might explain another mistake.
func (j *Judge) meetsRecord(rules *spec.Rules, g keyGroup, grant *violation) bool {
	isFree := func(s spec.KeyState) bool { return s.State == model.Absent || s.Released }
	if len(grant.before) == 0 || slices.ContainsFunc(grant.before, isFree) {
		return false
	}
	g.events = eventsUntil(g.events, grant.moment)
	at := slices.IndexFunc(g.events, func(e *spec.Event) bool { return e.ID == grant.event.ID })
	forbidGrants := []model.InvariantID{model.ExclusiveClaim, model.NoEarlySteal, model.DoneStaysDone, model.RememberedInWindow}
	return slices.ContainsFunc(forbidGrants, func(id model.InvariantID) bool { return j.isCause(rules, id, g, g.events[at]) })
}
