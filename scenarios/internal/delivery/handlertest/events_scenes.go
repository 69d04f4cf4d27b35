package handlertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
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
	for k := range s.ofEvent {
		broken = append(broken, s.faultsOfEvent(k+1)...)
	}
	if window := s.Config.RedeliveryWindow; window > 0 {
		broken = append(broken, playscenes.OnDemand(s.lateDuplicate("the events came again just before the end of the redelivery window", observe.JustWithin(window)))...)
	}
	broken = append(broken, s.lateDuplicate("the events came again later than a lease after they were done", 3*s.times.lease/2))
	var crashes []playscenes.Scene
	if s.CanCrashServer() {
		crashes = append(crashes, newScene("the server crashed after the first event", "w1 deliver k1; "+string(plan.ServerCrashStep)).
			Tagged(playscenes.ServerCrash).Showing(playscenes.Any(model.ServerCrashed)))
	}
	return sceneSet{repeats: s.reordered(), faults: broken, serverCrashes: crashes}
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
			Tagged(playscenes.Duplicates))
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
	return newScene(title, steps).Showing(playscenes.Any(model.TimePasses), playscenes.Any(model.Delivered))
}

// faultsOfEvent breaks each stop of one event. If the order is free, the later events overtake it then.
func (s *eventWorkload) faultsOfEvent(key int) []playscenes.Scene {
	later := ""
	for k := key + 1; k <= len(s.ofEvent); k++ {
		later += fmt.Sprintf("; w2 deliver k%d", k)
	}
	alone := func(f plan.Fault) playscenes.Row {
		return playscenes.Row{Fault: f, Title: instance.Tell(f) + " at {stop} of " + s.kind(key)}
	}
	overtaken := func(f plan.Fault) playscenes.Row {
		title := alone(f).Title + ", and the later events overtook it"
		return playscenes.Row{Fault: f, Title: title, Then: later, Skip: later == "" || s.Config.KeepsOrder}
	}
	stall := alone(plan.Stall)
	stall.Tag = playscenes.Stalls
	if !s.Claimless {
		stall.Title += " for longer than its lease"
		stall.Then = fmt.Sprintf("; clock by=%v", 3*s.times.lease/2)
		stall.At = func(stop playscenes.Stop) bool { return !stop.InTransaction || s.times.lease <= shortWait }
	}
	stall.Title += ", and its duplicate and the later events overtook it"
	stall.Then += fmt.Sprintf("; w2 deliver k%d%s; w1 continue", key, later)

	steps := afterEvents(s.firstKeys(key-1), "w1 deliver k# {fault}", key)
	atRequests := playscenes.Sweep{Steps: steps, New: playscenes.TracedIn(key, 0), Table: []playscenes.Row{
		alone(plan.Crash), overtaken(plan.Crash), alone(plan.ReplyLost), overtaken(plan.ReplyLost),
		alone(plan.RequestLost), alone(plan.ContextCancelled), stall, alone(plan.ServerError),
	}}
	atEffects := playscenes.Sweep{Steps: steps + " point=before-effect", New: playscenes.TracedIn(key, 0), Table: []playscenes.Row{
		alone(plan.Crash), overtaken(plan.Crash), alone(plan.EffectRequestLost), overtaken(plan.EffectRequestLost), stall,
	}}
	if s.clean.sendsHTTP {
		atEffects.Table = append(atEffects.Table, alone(plan.EffectReplyLost))
	}
	var requests []playscenes.Stop
	e := s.ofEvent[key-1]
	for i, r := range e.requests {
		requests = append(requests, s.stopOf(r, i, fmt.Sprintf("request %d (%s)", i+1, r.name)))
	}
	return append(atRequests.Over(requests), atEffects.Over(effectStops(e.effectStops, e.effectStops, e.usualEffects))...)
}

// races lists each pair of events that can be under way at once, after the events that may be done by then.
func (s *eventWorkload) races(context.Context) (races []race, _ error) {
	add := func(done []int, start string, a, b int, isLater bool) {
		steps := afterEvents(done, start+fmt.Sprintf("w2 deliver k%d run=stepwise; w3 deliver k# run=stepwise", a), b)
		if p := planOf(steps); !slices.ContainsFunc(races, func(r race) bool { return slices.Equal(r.plan.Steps, p.Steps) }) {
			races = append(races, race{plan: p, alike: a == b, isLater: isLater})
		}
		if s.Config.SharedHandler && start == "" && !isLater {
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
