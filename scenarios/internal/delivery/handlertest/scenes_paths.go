package handlertest

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file brings the faults of package rows to the places of a handler's paths.

func (p path) effectPlaces() (places []playscenes.Place) {
	for n := 1; n <= p.effects; n++ {
		place := playscenes.Place{Name: fmt.Sprint("effect ", n, p.name), Words: fmt.Sprint("request=", n), Number: n, IsEffect: true}
		if n == 1 {
			place.Name, place.Words = "the effect"+p.name, ""
		}
		place.Need = playscenes.RequiredIf(n <= p.usualEffects)
		places = append(places, place)
	}
	return places
}

func (s *suite) requestPlaces(p path) (places []playscenes.Place) {
	for i := p.first; i < len(p.requests); i++ {
		r := p.requests[i]
		places = append(places, playscenes.Place{
			Name:          strconv.Quote(p.nameOfRequest(i)) + p.name,
			Words:         fmt.Sprint("request=", i+1, s.wordsOf(r)),
			Number:        i + 1,
			Need:          playscenes.RequiredIf(!r.isOccasional),
			Errors:        r.errors,
			WhyNoTimeout:  r.whyNoTimeout,
			InTransaction: r.inTransaction || r.leavesLocks,
			OnFile:        r.isOnFile,
			IsLast:        i == len(p.requests)-1,
		})
	}
	return places
}

func (p path) nameOfRequest(i int) string {
	name := p.requests[i].name
	if slices.ContainsFunc(p.requests[p.first:i], func(earlier request) bool { return earlier.name == name }) {
		name += fmt.Sprintf(" (request %d)", i+1)
	}
	return name
}

func (s *suite) placesOf(p path) []playscenes.Place {
	return slices.Concat(p.effectPlaces(), s.requestPlaces(p))
}

// scenesOfBranches has those of all paths but a new message's.
func (s *suite) scenesOfBranches() (scenes []playscenes.Scene) {
	for _, p := range s.clean.paths {
		scenes = append(scenes, s.sweep(p, s.placesOf(p)).Scenes()...)
	}
	return scenes
}

func (s *suite) sweep(p path, places []playscenes.Place) playscenes.Sweep {
	// The endpoint behind a middleware is the kit's own, and its status says whether its effect has happened.
	announcesCall := s.clean.hasExternalEffect && !s.http.isMiddleware.Load()
	for i := range places {
		places[i].IsCall = places[i].IsEffect && (s.clean.sendsHTTP || announcesCall)
	}
	hasSlowPlans := s.workers.doJobs || s.startsSlowly()
	return playscenes.Sweep{
		Places:        places,
		SkipsVariants: p.kind == ofEarlyDuplicate || (p.kind != ofNewMessage && hasSlowPlans),
		HasDeadlines:  s.hasCaller(),
		Scene: func(title, words string, f rows.Fault, at playscenes.Place) playscenes.Scene {
			return s.sceneAt(p, title, words, f, at)
		},
		Skips:  func(f rows.Fault, at playscenes.Place) bool { return s.skips(p, f, at) },
		WhyNot: func(f rows.Fault, at playscenes.Place) string { return s.whyUnreachable(p, f, at) },
	}
}

// in returns a moment of the delivery that takes the path.
func (p path) in(oneOf ...deliverylog.Step) playscenes.Moment {
	return playscenes.Moment{Message: p.key, Delivery: p.delivery, OneOf: oneOf}
}

func (s *suite) sceneAt(p path, title, words string, f rows.Fault, at playscenes.Place) playscenes.Scene {
	rivalComes := playscenes.Moment{Message: p.key, Delivery: p.delivery + 1, OneOf: []deliverylog.Step{deliverylog.Delivered}}
	leaseEnds := fmt.Sprintf("; clock by=%v", s.longPause())
	const workerGoesOn = "; w1 continue"
	var then string
	var shows []playscenes.Moment
	switch f.Then {
	case rows.LeaseThenRival:
		then = leaseEnds + p.rivals + workerGoesOn
		shows = []playscenes.Moment{playscenes.Any(deliverylog.TimePasses), rivalComes, p.in(deliverylog.Continues)}
	case rows.RivalThenLease:
		then = p.rivals + leaseEnds + workerGoesOn
		shows = []playscenes.Moment{rivalComes, playscenes.Any(deliverylog.TimePasses), p.in(deliverylog.Continues)}
	case rows.RivalBeforeRetry:
		then = " next=held" + p.rivals + workerGoesOn
	case rows.RivalAfterRetries:
		then = " retries=broken next=held" + p.rivals + workerGoesOn
	}
	if f.AnnouncesDeadline {
		words += fmt.Sprint(" by=", s.announcedDeadline())
	}
	steps := p.steps + " " + words + playscenes.WordsOf(f.At) + then + p.ending
	scene := newScene(title, steps).Showing(p.in(instance.Traces(f.Name)...)).Needing(at.Need)
	scene.Situation = append(scene.Situation, shows...)
	switch {
	case f.Name == plan.Stall:
		return scene.Unless("a stalled worker gives up before its lease ends", p.in(deliverylog.WorkerCrashed))
	case f.Name == plan.Panic && s.survivesPanics():
		scene.Demanded = p.isMain() && s.Config.RecoversPanics && !s.http.isMiddleware.Load()
		return scene.Tagged(rows.FailedEffects)
	}
	return scene
}

// isMain is true for a new message that is no event.
func (p path) isMain() bool { return p.kind == ofNewMessage && p.name == "" }

// isMainStall is true at the first effect of the main path. A complete pass needs that stall, however long the lease is.
func (p path) isMainStall(at playscenes.Place) bool {
	return p.isMain() && at.IsEffect && at.Number == 1
}

func (s *suite) skips(p path, f rows.Fault, at playscenes.Place) bool {
	switch {
	case p.kind == ofEarlyDuplicate: // the other worker's lease must not end meanwhile
		return f.Then != 0 || f.Name == plan.Outage || f.TimesOut
	case f.AnnouncesDeadline: // only a request after the effect can carry a copy of it
		canFollowEffect := s.Upstream != "" && s.clean.hasExternalEffect
		if !p.isMain() || !canFollowEffect {
			return true
		}
		outlastsLease := !s.Claimless && s.announcedDeadline() > s.times.minLease/2
		s.NotCheckedIf(outlastsLease, "a save that copies the caller's deadline, because the lease is too short to wait for one")
		return outlastsLease
	case f.Then == rows.RivalBeforeRetry: // on the other paths, the search has each order with one fault
		return p.kind != afterFailedWork
	case f.At == rows.InCall: // a process that gets SIGTERM may wait for the response
		return s.startsProcesses()
	case f.Name != plan.Stall || p.isMainStall(at):
		return false
	case f.At == rows.AtRequest && at.Number == 1: // the worker has no claim yet
		return true
	case p.holdsLocks(f.At, at) && at.Number <= s.requestsOfFirstTransaction(p) && !s.leaseIsShort():
		return true
	}
	return s.Claimless || p.kind == ofDuplicate
}

func (s *suite) whyUnreachable(p path, f rows.Fault, at playscenes.Place) string {
	if f.At == rows.AfterReply && !p.requests[at.Number-1].isOnKitsClient {
		return "the code opens its own client"
	}
	if f.Name != plan.Stall || s.canAwaitLease() {
		return ""
	}
	if s.whyStallsWait(p.holdsLocks(f.At, at)) != "" {
		return leaseIsTooLong
	}
	return ""
}

// holdsLocks is false at an effect, because only a run shows that.
func (p path) holdsLocks(m rows.Moment, at playscenes.Place) bool {
	switch m {
	case rows.AfterReply:
		return p.requests[at.Number-1].leavesLocks
	case rows.AtRequest:
		return at.Number > 1 && p.requests[at.Number-2].leavesLocks
	}
	return false
}

// requestsOfFirstTransaction counts the requests up to the first commit. The worker has no claim before that, so the end of a lease
// there leads to the same state as one right after it.
func (s *suite) requestsOfFirstTransaction(p path) int {
	if len(s.MoreUpstreams) > 0 { // the claim may be on the other server
		return 0
	}
	return 1 + slices.IndexFunc(p.requests, func(r request) bool { return !r.leavesLocks })
}

// announcedDeadline leaves a delivery the time to come to its effect.
func (s *suite) announcedDeadline() time.Duration {
	const shortest = 300 * time.Millisecond
	return max(shortest, (4 * s.clean.deliveryTime).Round(100*time.Millisecond))
}

// longPause outlasts the lease.
func (s *suite) longPause() time.Duration { return 3 * s.times.lease / 2 }

func (s *suite) leaseIsShort() bool { return s.longPause() <= shortWait }

// plainestFirst orders scenes, because the first one that fails is the one that the user reads.
//   - A held request can run into the client's timeout. If a control run shows that, the kit ends each stalled worker from then
//     on, so the other pauses have to come first.
//   - A shutdown races with the driver, so another scene shows the same bug better.
//   - A rival during the driver's retries needs the most causes at once.
func plainestFirst(scenes []playscenes.Scene) []playscenes.Scene {
	holdsRequest := func(step plan.Step) bool {
		isAtRequest := step.Point == "" && step.Request > 0 && step.When == ""
		return step.Held > 0 || (step.Fault == plan.Stall && isAtRequest)
	}
	rank := func(scene playscenes.Scene) int {
		switch {
		case slices.ContainsFunc(scene.Plan.Steps, func(step plan.Step) bool { return step.HoldsNext }):
			return 3
		case scene.Tag == rows.Shutdowns:
			return 2
		case slices.ContainsFunc(scene.Plan.Steps, holdsRequest):
			return 1
		}
		return 0
	}
	slices.SortStableFunc(scenes, func(a, b playscenes.Scene) int { return rank(a) - rank(b) })
	return scenes
}
