package relaytest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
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

	whyNoTimeout string
}

// learnedEvent is the event whose requests a plan records. The relay has finished its start-up by then.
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
		if e.number == learnedEvent {
			x.noteRequest(e, name, s)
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

// noteRequest records one round of the relay. The round is over when a statement comes again, or the next publish does. The caller
// holds x.Mu.
func (x *execution) noteRequest(e *event, name plan.RequestName, s *instance.Stop) {
	isControl := slices.Contains([]proxy.Role{proxy.Begin, proxy.Commit, proxy.Rollback}, s.Request.Role)
	isPublishedLater := func(other *event) bool { return other.number > e.number && other.sends > 0 }
	comesAgain := name.Nth > 1 && !isControl
	if comesAgain || e.sends > 1 || slices.ContainsFunc(x.events, isPublishedLater) {
		x.round.isOver = true
	}
	if !x.round.isOver && !s.IsIncidental && name.Nth == 1 {
		x.round.requests = append(x.round.requests, request{name, s.ServerErrors(), s.WhyNoTimeout()})
	}
}

// round has the requests that follow the publish of the learned event.
type round struct {
	requests []request
	isOver   bool
}

// isAt reports whether the fault aims at a request. A fault that has only a number also takes a later request.
func (f *fault) isAt(name plan.RequestName, number int) bool {
	if f.Sent.Kind != "" {
		return f.Sent == name
	}
	return f.Request > 0 && number >= f.Request
}

const refusesFirst = "write k1; write k2; delivery-fault k1 fault=publish-refused"

// learnRefusal finds the requests that follow a refused publish. It ignores a violation, because a scene has the same situation.
func (s *suite) learnRefusal(ctx context.Context) error {
	scene := sceneOf("", 1, running+"delivery-fault k2 fault=publish-refused; write k2")
	_, x, err := s.play(ctx, scene, s.Allowed(), (*execution).awaitRound)
	if err == nil {
		s.afterRefusal = rig.Locked(&x.Mu, func() []request { return x.round.requests })
	}
	return err
}

// awaitRound need not wait for the event, which the relay may have lost or put off. A relay that returns has ended its round.
func (x *execution) awaitRound(ctx context.Context) {
	x.await(ctx, x.recoveryTime(), func(isLate bool) bool { return isLate || x.round.isOver || x.Returns > 0 })
}

// atPlaces brings the faults of package rows to a publish, and to the requests after it.
func (s *suite) atPlaces() []playscenes.Scene {
	publish := playscenes.Place{Name: "a publish", Number: 1, IsEffect: true, Need: playscenes.Required}
	return slices.Concat(
		sweep(backlog+"; delivery-fault k2 ", []playscenes.Place{publish}),
		sweep("write k1; write k2; delivery-fault k1 ", s.placesOf(s.requests, " after a publish")),
		sweep(refusesFirst+"; delivery-fault k1 ", s.placesOf(s.afterRefusal, " after a refused publish")),
	)
}

func (s *suite) placesOf(requests []request, path string) (places []playscenes.Place) {
	var names []plan.RequestName
	for i, r := range requests {
		names = append(names, r.name)
		places = append(places, playscenes.Place{
			Name: s.NameOfLast(names) + path, Words: fmt.Sprintf("request=%d sent=%s", i+1, r.name), Number: i + 1, Errors: r.errors,
			WhyNoTimeout: r.whyNoTimeout,
		})
	}
	return places
}

func inWordsOfRelay(title string) string {
	return strings.NewReplacer("a worker", "the relay", "the program shut down", "the relay was asked to end", "the server", "the database").Replace(title)
}

// sweep skips the variants, because each plan needs a database and a broker. A refused or slow publish has scenes of its own.
func sweep(steps string, places []playscenes.Place) []playscenes.Scene {
	return playscenes.Sweep{
		Places:        places,
		SkipsVariants: true,
		Skips:         func(f rows.Fault, _ playscenes.Place) bool { return f.Then != 0 || f.Name == plan.EffectRequestLost },
		Scene: func(title, words string, f rows.Fault, at playscenes.Place) playscenes.Scene {
			return sceneOf(inWordsOfRelay(title), 1, steps+words+playscenes.WordsOf(f.At)).
				Showing(playscenes.Any(deliverylog.PublishSent), playscenes.Any(instance.Traces(f.Name)...)).Needing(at.Need)
		},
	}.Scenes()
}
