package stores

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// findKeptMark looks for a call that marked its message as DONE although its effect was not committed. The call's error is a right
// answer, and only the refusal of the next delivery shows the mark.
func (j *Judge) findKeptMark(rules *spec.Rules, found *violation) bool {
	at := slices.IndexFunc(j.groups, func(g keyGroup) bool { return g.key == found.key })
	if at < 0 || found.count != "" || found.event.Kind == model.Deliver {
		return false
	}
	g := j.groups[at]
	g.events = eventsUntil(g.events, found.moment)
	for _, e := range slices.Backward(g.events) {
		call := &j.events[e.ID-1]
		isBrokenByKey := call.Kind == model.Complete && call.Effect.ID != "" && call.Fault != 0
		if !call.EffectFailed && !isBrokenByKey {
			continue
		}
		failedWithoutEffect := call.Rows == 0 && call.Answer.Outcome != model.OK
		if failedWithoutEffect && call.ID != found.event.ID && j.isCause(rules, model.NoLostEffect, g, e) {
			found.cause = call
			return true
		}
	}
	return false
}

// findKeptWrite blames a repeated effect on an earlier call that has committed the write of a failed handler.
func (j *Judge) findKeptWrite(found *violation) {
	for i := range j.events[:found.event.ID-1] {
		e := &j.events[i]
		handlerFailed := e.EffectFailed && e.Answer.Outcome != model.OK
		if e.Key == found.key && handlerFailed && e.Rows > 0 {
			found.cause = e
		}
	}
}

// hidesFailure reports whether a call lets its caller acknowledge a message whose effect has just failed.
func hidesFailure(e *spec.Event) bool {
	if !e.EffectFailed || e.Rows != 0 {
		return false
	}
	return e.Answer.Outcome == model.OK && !isOneOf(e.Answer.DeliveryResult, model.ResultInFlight, model.ResultBuried)
}
