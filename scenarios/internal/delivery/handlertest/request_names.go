package handlertest

import (
	"sync"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A new worker or connection sends more requests than a used one, so the number of a request differs between two runs of a plan.
// A step therefore also has the name of its request: its kind, and how many of that kind came before.

// requestKinds is what the kit has learned of each [plan.KindOf].
type requestKinds struct {
	firstSender sync.Map // by kind: the number of the worker that has sent it first
	common      sync.Map // the kinds that another worker has sent, too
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
	s, step := d.execution.suite, &d.step
	learns := !s.goroutines.knowsUsual.Load()
	number := step.Held
	if number == 0 && step.Point == "" {
		number = step.Request
	}
	if stop.Number == 0 || d.hasFired {
		return false
	}
	if number == 0 && !learns {
		return false
	}
	d.latest = d.names.Next(d.execution.Run, stop.Request)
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

// noteRequests fills in [rig.Run.Aims].
func (x *execution) noteRequests() {
	for _, d := range x.begunDeliveries() {
		aim := rig.Aim{Step: d.step}
		cameToNumber := len(d.Trace()) >= max(d.step.Request, d.step.Held)
		d.mu.Lock()
		if d.hasFired && d.step.Point == "" && x.suite.keepsName(d.latest) {
			aim.Hit = d.latest
		}
		neverSent := !d.hasFired && d.names[d.step.Sent.Kind] == 0
		aim.IsMissed = cameToNumber && neverSent && x.suite.keepsName(d.step.Sent)
		d.mu.Unlock()
		x.Aims = append(x.Aims, aim)
	}
}
