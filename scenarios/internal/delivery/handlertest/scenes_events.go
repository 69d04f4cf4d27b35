package handlertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file has the plans for several events. Each plan ends with the events that it leaves open, in the listed order.

func (s *eventWorkload) kind(key int) string { return fmt.Sprintf("%q", s.Config.Events[key-1]) }

func (s *eventWorkload) nameOfPair(first, second int) string {
	return s.kind(first) + " and " + s.kind(second)
}

// stalls has no plans, because those need messages that are independent of each other.
func (*eventWorkload) stalls() []*plan.Plan { return nil }

// scenes has no early jobs, for the same reason.
func (s *eventWorkload) scenes() sceneSet {
	var broken []playscenes.Scene
	for _, p := range s.cleanPaths() {
		broken = slices.Concat(broken, s.sweep(p, s.placesOf(p)).Scenes(), s.overtaken(p))
	}
	broken = append(broken, s.scenesOfBranches()...)
	if window := s.Config.RedeliveryWindow; window > 0 {
		broken = append(broken, playscenes.OnDemand(s.lateDuplicate("the events came again just before the end of the redelivery window", observe.JustWithin(window)))...)
	}
	broken = append(broken, s.lateDuplicate("the events came again later than a lease after they were done", 3*s.times.lease/2))
	var crashes []playscenes.Scene
	if s.CanCrashServer() {
		crashes = append(crashes, newScene("the server crashed after the first event", "w1 deliver k1; "+string(plan.ServerCrashStep)).
			Tagged(rows.ServerCrash).Showing(playscenes.Any(deliverylog.ServerCrashed)))
	}
	return sceneSet{repeats: s.reordered(), faults: plainestFirst(broken), serverCrashes: crashes}
}

// reordered returns a scene for each other order, and for each duplicate after each later event.
func (s *eventWorkload) reordered() (scenes []playscenes.Scene) {
	for _, order := range s.input.orders[1:] {
		var kinds []string
		for _, k := range order {
			kinds = append(kinds, s.kind(k))
		}
		scenes = append(scenes, newScene("the events came in the order "+strings.Join(kinds, ", "), inOrder(order...)))
	}
	for last := 1; last <= len(s.Config.Events); last++ {
		scenes = append(scenes, newScene(s.kind(last)+" came twice", afterEvents(s.firstKeys(last), "w2 deliver k#", last)).
			Tagged(rows.Duplicates))
		for k := 1; k < last; k++ {
			scenes = append(scenes, newScene(fmt.Sprintf("%s came again after %s", s.kind(k), s.kind(last)), afterEvents(s.firstKeys(last), "w2 deliver k#", k)))
		}
	}
	return scenes
}

// lateDuplicate leaves the last event to the check at the end of the plan, because it may renew the record that stops the others.
func (s *eventWorkload) lateDuplicate(title string, late time.Duration) playscenes.Scene {
	again := s.orderOfCheck(len(s.Config.Events) - 1)
	steps := fmt.Sprintf("%s; clock by=%v; %s", s.story(""), late, inOrder(again...))
	return newScene(title, steps).Showing(playscenes.Any(deliverylog.TimePasses), playscenes.Any(deliverylog.Delivered))
}

func (s *eventWorkload) cleanPaths() (paths []path) {
	for i, e := range s.ofEvent {
		key := i + 1
		paths = append(paths, path{
			name: " of " + s.kind(key), steps: afterEvents(s.firstKeys(i), "w1 deliver k#", key), key: key, delivery: 1,
			rivals:   fmt.Sprintf("; w2 deliver k%d%s", key, s.laterEvents(key)),
			requests: e.requests, effects: e.effectStops, usualEffects: e.usualEffects,
		})
	}
	return paths
}

// laterEvents returns the steps in which another worker gets the events after one.
func (s *eventWorkload) laterEvents(key int) (steps string) {
	for k := key + 1; k <= len(s.ofEvent); k++ {
		steps += fmt.Sprintf("; w2 deliver k%d", k)
	}
	return steps
}

// overtaken lets the later events pass an event that has met a fault, if their order is free. The stalls of [suite.sweep] do that
// only for code with a lease.
func (s *eventWorkload) overtaken(p path) []playscenes.Scene {
	later := s.laterEvents(p.key)
	skips := func(f rows.Fault, _ playscenes.Place) bool {
		switch {
		case f.At != rows.BeforeEffect && f.At != rows.AtRequest, f.TimesOut:
			return true
		case f.Name == plan.Stall:
			return !s.Claimless
		case f.Then != 0 || later == "" || s.Config.KeepsOrder:
			return true
		}
		return f.Name != plan.Crash && f.Name != plan.ReplyLost && f.Name != plan.EffectRequestLost
	}
	scene := func(title, words string, f rows.Fault, at playscenes.Place) playscenes.Scene {
		steps := p.steps + " " + words + playscenes.WordsOf(f.At)
		if f.Name == plan.Stall {
			title = "a worker stood still at " + at.Name + ", and its duplicate and the later events overtook it"
			steps += p.rivals + "; w1 continue"
		} else {
			title += ", and the later events overtook it"
			steps += later
		}
		return newScene(title, steps).Showing(p.in(instance.Traces(f.Name)...)).Needing(at.Need)
	}
	return playscenes.Sweep{Places: s.placesOf(p), Scene: scene, Skips: skips}.Scenes()
}

// races lists each pair of events that can be under way at once, after the events that may be done by then.
func (s *eventWorkload) races(context.Context) (races []race, _ error) {
	add := func(done []int, start string, a, b int, isLater bool) {
		steps := afterEvents(done, start+fmt.Sprintf("w2 deliver k%d run=stepwise; w3 deliver k# run=stepwise", a), b)
		if p := planOf(steps); !slices.ContainsFunc(races, func(r race) bool { return slices.Equal(r.plan.Steps, p.Steps) }) {
			races = append(races, race{plan: p, alike: a == b, isLater: isLater})
		}
		if s.sharesHandler() && start == "" && !isLater {
			races = append(races, race{plan: planOf(afterEvents(done, fmt.Sprintf("w1 deliver k%d run=stepwise; w2 deliver k# run=stepwise process=shared", a), b))})
		}
	}
	for b := 1; b <= len(s.ofEvent); b++ {
		before := s.firstKeys(b - 1)
		add(before, "", b, b, false)
		if !s.Claimless && s.times.claim.key == b {
			add(before, fmt.Sprintf("w1 deliver k# fault=crash %s; clock by=%v; ", s.times.claim.at, 3*s.times.lease/2), b, b, false)
		}
		for a := 1; a < b; a++ {
			add(before, "", a, b, !s.Config.KeepsOrder) // a is a duplicate
			if !s.Config.KeepsOrder {
				add(s.firstKeys(a-1), "", a, b, false)
				add(slices.Delete(slices.Clone(before), a-1, a), "", a, b, true)
			}
		}
	}
	return races, nil
}

// drawStart begins with some events that are done, so that a fixed order allows the later ones.
func (s *eventWorkload) drawStart(t *rapid.T) *plan.Plan {
	p := planOf(s.story("") + "; w3 deliver k1")
	p.Steps = p.Steps[:rapid.IntRange(0, len(p.Keys)-1).Draw(t, "done")]
	return p
}
