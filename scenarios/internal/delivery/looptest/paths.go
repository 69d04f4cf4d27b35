package looptest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file brings the faults of package rows to the places of a loop's paths.

// path is one way through the loop for a message.
type path struct {
	name     string // follows the name of each of its places; empty: the message is new
	steps    string // lead the message there
	message  int
	delivery int
	requests []request
}

// request is one request of a delivery to the database.
type request struct {
	number int // in its delivery, from 1
	name   plan.RequestName
	text   string // on Redis with its key; empty on the clean path
	errors []instance.ServerError
}

func (r request) hasKindOf(other request) bool { return r.name.Kind == other.name.Kind }
func (r request) hasTextOf(other request) bool { return r.text == other.text }

func (s *suite) cleanPath() path {
	p := path{steps: threeMessages, message: faultedMessage}
	for n := 1; n <= s.requests; n++ {
		p.requests = append(p.requests, request{number: n, name: s.requestNames[n], errors: s.serverErrors[n]})
	}
	return p
}

// mayHaveClaims is false if a message takes one atomic step, because a crash then leaves nothing to take over.
func (s *suite) mayHaveClaims() bool {
	return s.atomicSteps.Load() >= 2*int64(len(undisturbed().Plan.Keys))
}

// branches have the faulted message last, because a request without an id belongs to the latest message.
func branches() []path {
	return []path{
		{name: " for a duplicate", steps: "publish k1; publish k2; publish k2", message: faultedMessage, delivery: 2},
		{name: " after failed work", steps: atLast + "handler-failed rounds=1", message: faultedMessage, delivery: 1},
	}
}

// learnBranches ignores a violation, because the scenes have the same situations.
func (s *suite) learnBranches(ctx context.Context) error {
	if s.Upstream == "" {
		return nil
	}
	for _, p := range slices.Concat(branches(), pathsOfFirstMessage()) {
		scene := sceneOf("", 1, p.steps)
		if _, err := s.play(ctx, scene, mode{lane: s.First, firstOffset: s.takeOffsets(scene.Plan), learns: &p}); err != nil {
			return err
		}
		s.branches = append(s.branches, p)
	}
	return nil
}

// learnRequest adds a request to the path that the plan learns. The caller holds x.Mu.
func (d *delivery) learnRequest(at *instance.Stop, hasID bool) {
	p := d.execution.learns
	if p == nil || d.message.number != p.message || d.number != p.delivery {
		return
	}
	r := request{number: d.consumer.requests - d.requestsBefore, name: d.latestName(), text: at.Request.Text, errors: at.ServerErrors()}
	var isPlace bool
	if p.isOfFirstMessage() {
		isPlace = !hasID && d.isPlaceOfFirstMessage(r, at)
	} else {
		isPlace = d.isPlaceOfBranch(r, hasID || at.Request.InTransaction)
	}
	if isPlace {
		p.requests = append(p.requests, r)
	}
}

// isPlaceOfBranch takes each kind of request once, because a loop may repeat them until it succeeds. The caller holds x.Mu.
func (d *delivery) isPlaceOfBranch(r request, hasOwner bool) bool {
	x := d.execution
	hasProbe := len(x.messages) > len(x.Plan.Keys)
	if d.ended && hasProbe && !hasOwner {
		return false // the loop has gone on to the probe
	}
	isOnPath := d.hasFailed == (d.number == 1)
	return isOnPath && !slices.ContainsFunc(x.learns.requests, r.hasKindOf)
}

func (s *suite) scenesOfBranches() (scenes []playscenes.Scene) {
	for _, p := range s.branches {
		scenes = append(scenes, s.sweep(p, s.requestPlaces(p)).Scenes()...)
	}
	return scenes
}

func (s *suite) requestPlaces(p path) (places []playscenes.Place) {
	var names []plan.RequestName
	for _, r := range p.requests {
		names = append(names, r.name)
		place := playscenes.Place{
			Name: s.NameOfLast(names) + p.name, Words: s.wordsOf(r.number, r.name), Number: r.number, Errors: r.errors,
		}
		if why, isKnown := s.whyNoTimeout.Load(r.name.Kind); isKnown {
			place.WhyNoTimeout = why.(string)
		}
		if p.name == "" { // the requests of a branch come from one run, and their batch may differ
			place.Need = playscenes.RequiredIf(s.usualKinds[r.name.Kind])
		}
		places = append(places, place)
	}
	return places
}

// effectPlaces has a first effect even if the kit only watches it.
func (s *suite) effectPlaces() []playscenes.Place {
	places := []playscenes.Place{{Name: "the effect", Number: 1, Need: s.needAtEffect()}}
	for n := 2; n <= len(s.effects); n++ {
		place := playscenes.Place{Name: fmt.Sprint("effect ", n), Words: fmt.Sprint("round=", n), Number: n}
		if s.stopsAtEffects.Load() {
			place.Need = playscenes.Wanted
		}
		places = append(places, place)
	}
	for i := range places {
		places[i].IsEffect = true
		places[i].IsCall = s.sendsHTTP.Load()
	}
	return places
}

func (s *suite) sweep(p path, places []playscenes.Place) playscenes.Sweep {
	return playscenes.Sweep{
		Places:        places,
		SkipsVariants: p.name != "",
		Skips:         p.skips,
		WhyNot:        s.whyUnreachable,
		Scene:         p.sceneAt,
	}
}

func (p path) skips(f rows.Fault, at playscenes.Place) bool {
	isFirstRequest := p.name == "" && !at.IsEffect && at.Number == 1
	switch {
	case f.IsAboutRetries(), f.Name == plan.Panic: // the search has the rivals, and an option the panic
		return true
	case f.At == rows.InCall: // a loop that is asked to end after a provider's effect is still in that call
		return true
	case f.Name == plan.Stall:
		isAfterPlace := f.At == rows.AfterReply || f.At == rows.AfterEffect
		return p.name != "" || isFirstRequest || isAfterPlace
	}
	return false
}

func (s *suite) whyUnreachable(f rows.Fault, _ playscenes.Place) string {
	if f.At == rows.AfterReply && !s.usesKitsClient.Load() {
		return "the code opens its own client"
	}
	return ""
}

// inWordsOfLoop is for titles. The lease of a consumer is its session.
func inWordsOfLoop(title string) string {
	return strings.NewReplacer(
		"a worker", "the consumer", "the program shut down", "the consumer was asked to end", "the server", "the database",
		"the request request", "request", "its lease", "its session", "the lease", "the session",
	).Replace(title)
}

func (p path) sceneAt(title, words string, f rows.Fault, at playscenes.Place) playscenes.Scene {
	steps, need := p.steps, at.Need
	switch {
	case f.Name == plan.EffectRequestLost:
		words = strings.Replace(words, string(f.Name), string(plan.HandlerFailed), 1)
	case f.Name == plan.Stall: // the other consumer must get this message, and no later one
		words = strings.Replace(words, string(f.Name), string(plan.TakenOver), 1)
		steps, need = "publish k1; publish k2", playscenes.Optional
		if at.IsEffect && p.message == 2 && p.delivery <= 1 { // the scene of the broker's takeover has that plan
			steps += "; publish k3"
			p.message = 3
		}
	case f.At == rows.AfterEffect, f.Name == plan.ContextCancelled:
		need = min(need, playscenes.Wanted)
	}
	if p.delivery > 1 {
		words += fmt.Sprint(" delivery=", p.delivery)
	}
	if p.isOfFirstMessage() {
		words += " point=" + string(plan.BeforeBegin)
	}
	steps += fmt.Sprintf("; delivery-fault k%d %s%s", p.message, words, playscenes.WordsOf(f.At))
	scene := sceneOf(inWordsOfLoop(title), 1, steps)
	last := scene.Plan.Steps[len(scene.Plan.Steps)-1]
	scene = scene.Showing(playscenes.Any(tracesOf(last)...)).Needing(need)
	if f.Name == plan.Stall {
		scene.Situation = append(scene.Situation, playscenes.Of(max(p.message, faultedMessage), deliverylog.Delivered))
	}
	return scene
}
