package relaytest

import (
	"fmt"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file breaks the requests that a relay sends to its database after a publish.

// requestsAfter counts the requests of one process since it first published an event.
type requestsAfter struct {
	count int
	names rig.RequestNames
}

// request is a request that followed a publish in the first plan.
type request struct {
	name   plan.RequestName
	errors []instance.ServerError
}

// learnedEvent is the event whose requests the first plan records. The relay has finished its start-up by then.
const learnedEvent = 2

// atRequest returns the fault for a request.
func (x *execution) atRequest(p *process, s *instance.Stop) (due plan.Fault) {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	for _, e := range x.events {
		after := p.after[e]
		if after == nil || s.Number == 0 {
			continue
		}
		after.count++
		name := after.names.Next(x.Run, s.Request)
		isLearning := !x.isLearned && e.number == learnedEvent
		if isLearning && !s.IsIncidental && len(x.requests) < brokenRequests {
			x.requests = append(x.requests, request{name, s.ServerErrors()})
		}
		for _, f := range e.faults {
			if due != plan.NoFault {
				break // a request meets one fault at most
			}
			if f.isAt(name, after.count) && s.Allows(f.Fault) && x.fire(f) {
				due, f.hit = f.Fault, name
				s.Aim(&f.Step)
			}
		}
	}
	return due
}

// isAt reports whether the fault aims at a request. A fault that has only a number also takes a later request.
func (f *fault) isAt(name plan.RequestName, number int) bool {
	if f.Sent.Kind != "" {
		return f.Sent == name
	}
	return f.Request > 0 && number >= f.Request
}

func (s *suite) stopOf(n int) playscenes.Stop {
	stop := playscenes.Stop{Name: fmt.Sprint("request ", n), Words: fmt.Sprint("request=", n)}
	if n <= len(s.requests) {
		stop.Words += " sent=" + s.requests[n-1].name.String()
		stop.Errors = s.requests[n-1].errors
	}
	if stop.Errors == nil { // a BEGIN passes its error on
		stop.Errors = []instance.ServerError{{Fault: plan.ServerError}}
	} else {
		stop.Need = playscenes.Wanted
	}
	return stop
}

func (s *suite) afterPublish() []playscenes.Scene {
	var stops []playscenes.Stop
	for n := 1; n <= brokenRequests; n++ {
		stops = append(stops, s.stopOf(n))
	}
	newScene := func(title, steps string, f plan.Fault) playscenes.Scene {
		return sceneOf(title, 1, steps).Showing(playscenes.Of(1, model.PublishSent), playscenes.Any(instance.Traces(f)...))
	}
	return playscenes.Sweep{Steps: "write k1; write k2; delivery-fault k1 {fault}", New: newScene, Table: []playscenes.Row{
		{Fault: plan.ServerError, Title: "the database failed {stop} after a publish"},
		{Fault: plan.ReplyLost, Title: "the reply to {stop} after a publish was lost"},
	}}.Over(stops)
}
