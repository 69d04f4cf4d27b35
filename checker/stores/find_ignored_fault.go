package stores

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// findIgnoredFault looks for an earlier call that returned no error although the server did not execute its request. It is the
// cause if the other answers fit together once it may have changed nothing.
func (j *Judge) findIgnoredFault(rules *spec.Rules, found *violation) {
	at := slices.IndexFunc(j.groups, func(g keyGroup) bool { return g.key == found.key })
	if found.count != "" || at < 0 {
		return
	}
	g := j.groups[at]
	g.events = eventsUntil(g.events, found.moment)
	for i, e := range slices.Backward(g.events) {
		if e.ID == found.event.ID || j.ignoredFault(e) == "" {
			continue
		}
		tried := g
		tried.events = slices.Clone(g.events)
		tried.events[i] = withoutAnswer(e)
		if j.hasOrder(rules, tried) {
			found.cause = &j.events[e.ID-1]
			found.wrong = nil
			found.ignoredFault = true
			return
		}
	}
}

// ignoredFault completes "It …" for a call that has succeeded although the server did not execute its request. It is empty for
// other calls, and for one with an effect, whose text is about the ledger.
func (j *Judge) ignoredFault(e *spec.Event) string {
	hasSucceeded := e.Known() && e.Answer.Outcome == model.OK
	isAboutRecord := e.Kind.Keyed() && e.Effect.ID == ""
	if e.Fault == 0 || !hasSucceeded || !isAboutRecord {
		return ""
	}
	why := whyNotExecuted(&j.sequential.faults[e.Fault-1])
	switch {
	case why == "":
		return ""
	case e.Kind == model.Complete, e.Kind.Fenced() && e.Kind != model.Extend:
		return "returned nil although " + why
	}
	return "returned no error although " + why
}

// whyNotExecuted says how a fault has kept a request from the server. It is empty if the server may have executed the request.
func whyNotExecuted(f *history.Fault) string {
	request := "its request"
	if f.Request > 1 {
		request = "one of its requests"
	}
	switch f.Name {
	case "request-lost", "half-request":
		return request + " was lost"
	case "server-error", "conflict":
		return request + " got an error"
	case history.ContextCancelled:
		return "its context had ended"
	}
	return ""
}

// isOfLostCompletion reports whether a completion returned nil although the server did not execute its request. Its claim then
// expires, which looks like a dedup window that counts from the claim.
func isOfLostCompletion(h *history.History) bool {
	return slices.ContainsFunc(h.Operations, func(o history.Operation) bool {
		hasCompleted := isOneOf(o.Kind, model.Complete, model.CompleteClaim, model.CompleteResult) && o.Answer.Outcome == model.OK
		return hasCompleted && o.Fault != 0 && whyNotExecuted(&h.Faults[o.Fault-1]) != ""
	})
}

// describeIgnoredFault is describe for a call that findIgnoredFault has found.
func (j *Judge) describeIgnoredFault(r *checker.Reason, found *violation) {
	e := found.cause
	did := j.ignoredFault(e)
	r.Sentence = fmt.Sprintf("%s %s (#%d, fault %d).", methodOf(e.Kind), did, e.ID, e.Fault)
	r.Wrong = "it " + did
	addWitness(r, found.event)
}

// methodOf names a call as the store's code does.
func methodOf(kind model.Kind) string {
	switch {
	case kind.Claims():
		return "Begin"
	case isOneOf(kind, model.CompleteClaim, model.CompleteResult):
		return "Complete"
	case kind == model.ApplyOnce:
		return "ApplyOnce"
	}
	return strings.ToUpper(string(kind[:1])) + string(kind[1:])
}
