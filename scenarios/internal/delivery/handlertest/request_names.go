package handlertest

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A new worker or connection sends more requests than a used one, so the number of a request differs between two runs of a plan.

// requestNames counts the requests of one delivery, by kind.
type requestNames map[string]int

func (seen requestNames) next(x *execution, r *proxy.Request) plan.RequestName {
	text := r.Text
	if r.Protocol == proxy.Redis {
		text = kindOf(r)
	}
	verb, _, _ := strings.Cut(strings.Replace(r.Text, "EVALSHA", "EVAL", 1), " ")
	kind := plan.KindOf(verb, strings.ReplaceAll(text, x.Lane.Namespace, ""))
	seen[kind]++
	return plan.RequestName{Kind: kind, Nth: seen[kind]}
}

// keepsName reports whether several deliveries have sent such a request while the kit learned. Otherwise its text may change each
// time, or the plan is older than the code.
func (s *suite) keepsName(n plan.RequestName) bool {
	return has(&s.senders, n.Kind) && tallyOf(&s.senders, n.Kind).count.Load() > 1
}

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
	d.latest = d.names.next(d.of, stop.Request)
	if learns && d.latest.Nth == 1 {
		tallyOf(&s.senders, d.latest.Kind).count.Add(1)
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
