package handlertest

import (
	"slices"
	"sync"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A new worker or connection sends more requests than a used one, so the number of a request differs between two runs of a plan.

// requestKinds is what the kit has learned of each [plan.KindOf].
type requestKinds struct {
	firstSender sync.Map // the number of a worker
	common      sync.Map // that another worker has sent, too
}

func (k *requestKinds) note(kind string, worker int) {
	if first, _ := k.firstSender.LoadOrStore(kind, worker); first != worker {
		k.common.Store(kind, true)
	}
}

// keepsName is false if a request's text may differ between workers, or if the plan is older than the code.
func (s *suite) keepsName(n plan.RequestName) bool { return has(&s.kinds.common, n.Kind) }

// isNamedRequest counts a stop, and reports whether it is the request at which the step holds or breaks the delivery. It needs d.mu.
func (d *delivery) isNamedRequest(stop *instance.Stop) bool {
	s, step := d.of.suite, &d.step
	number, learns := step.Held, !s.knowsUsual.Load()
	if number == 0 && step.Point == "" {
		number = step.Request
	}
	if stop.Number == 0 || d.fired || number == 0 && !learns {
		return false
	}
	d.latest = d.names.Next(d.of.Run, stop.Request)
	if learns {
		s.kinds.note(d.latest.Kind, d.consumer.Env.Worker)
	}
	if number > 0 && s.keepsName(step.Sent) {
		return d.latest == step.Sent
	}
	return stop.Number == number
}

// wordsOf returns what follows the request's number in a step.
func (s *suite) wordsOf(r request) string {
	if !s.keepsName(r.sent) {
		return ""
	}
	return " sent=" + r.sent.String()
}

// withNamedRequests returns the plan with the names of the requests that its numbers have hit.
func (x *execution) withNamedRequests(p *plan.Plan) *plan.Plan {
	steps, next := slices.Clone(p.Steps), 0
	for _, d := range x.begun() {
		at := slices.Index(steps[next:], d.step)
		if at < 0 {
			continue
		}
		next += at + 1
		d.mu.Lock()
		if d.fired && d.step.Point == "" && x.suite.keepsName(d.latest) {
			steps[next-1].Sent = d.latest
		}
		d.mu.Unlock()
	}
	return plan.With(p, steps)
}

// withoutMissedNames returns the plan without the names that a delivery did not send, although it came to their numbers; nil: it
// has none.
func (x *execution) withoutMissedNames(p *plan.Plan) (byNumber *plan.Plan) {
	steps := slices.Clone(p.Steps)
	for _, d := range x.begun() {
		step := d.step
		isMissed := rig.Locked(&d.mu, func() bool { return !d.fired && d.names[step.Sent.Kind] == 0 })
		if at := slices.Index(steps, step); at >= 0 && isMissed && x.suite.keepsName(step.Sent) && len(d.Trace()) >= max(step.Request, step.Held) {
			steps[at].Sent = plan.RequestName{}
			byNumber = plan.With(p, steps)
		}
	}
	return byNumber
}
