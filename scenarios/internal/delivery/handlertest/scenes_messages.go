package handlertest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func (s messageWorkload) scenes() sceneSet {
	clean := s.cleanPath()
	faults := slices.Concat(
		s.sweep(clean, s.effects()).Scenes(),
		s.aroundEffect(),
		s.pauses(),
		s.sweep(clean, s.requestPlaces(clean)).Scenes(),
		s.lateRequests(),
		s.batches(),
		playscenes.OnDemand(s.optional()...),
		s.throughOneHandler(),
		s.refusedTwice(),
		s.refusedOften(),
		s.scenesOfBranches(),
		s.slowWork(),
	)
	return sceneSet{
		repeats:       slices.Concat(s.repeated(), s.emptyResult(), s.similarKeys(), s.nestedKeys(), s.implicitStatus(), s.reusedKeys()),
		earlyJobs:     s.earlyJobs(),
		faults:        append(s.lockstep(), plainestFirst(faults)...),
		serverCrashes: s.serverCrashes(),
	}
}

// The first steps of many scenes.
const (
	stalls      = "w1 deliver k1 fault=stall point=before-effect"
	isCutOff    = "w1 deliver k1 fault=cut-off point=before-effect"
	effectFails = "w1 deliver k1 fault=effect-request-lost point=before-effect"
)

// repeated are the scenes that only repeat a message. They take no time and find most mistakes.
func (s messageWorkload) repeated() []playscenes.Scene {
	return []playscenes.Scene{
		newScene("the message came twice, one after the other", "w1 deliver k1; w2 deliver k1").
			Tagged(rows.Duplicates).Showing(playscenes.In(1, deliverylog.Acknowledged), begins(2)),
		newScene("two messages had the same content", "w1 deliver k1; w2 deliver k2"),
		newScene("three messages had similar ids", "w1 deliver k1; w2 deliver k2; w1 deliver k3"),
		newScene("two workers received the message at once", stalls+"; w2 deliver k1; w1 continue").Tagged(rows.Races).
			Showing(stands(1), s.rivals(), goesOn(1)).Needing(s.effects()[0].Need),
	}
}

// rivals is the moment in which a second delivery sends a request, waits, or gets its answer. No log shows a wait for a
// lock in the process.
func (s messageWorkload) rivals() playscenes.Moment {
	if s.clean.sharesLock || s.workers.isOneProcess || s.Upstream == "" {
		return begins(2)
	}
	return playscenes.In(2, deliverylog.Statement, deliverylog.WaitsForLock, deliverylog.HandlerError, deliverylog.Acknowledged)
}

// The next four functions return moments. Each takes the number of a delivery of the first message.
func begins(delivery int) playscenes.Moment { return playscenes.In(delivery, deliverylog.Delivered) }
func goesOn(delivery int) playscenes.Moment { return playscenes.In(delivery, deliverylog.Continues) }
func fails(delivery int) playscenes.Moment {
	return playscenes.In(delivery, instance.Traces(plan.EffectRequestLost)...)
}
func stands(delivery int) playscenes.Moment {
	return playscenes.In(delivery, instance.Traces(plan.Stall)...)
}

func (s *suite) cleanPath() path {
	return path{
		steps: "w1 deliver k1", key: 1, delivery: 1, rivals: "; w2 deliver k1",
		requests: s.clean.requests, effects: s.clean.effectStops, usualEffects: s.clean.usualEffects,
	}
}

func (s messageWorkload) cleanPaths() []path { return []path{s.cleanPath()} }

// effects has a first effect even if clean deliveries show none, because the scenes may lead the code to one.
func (s messageWorkload) effects() []playscenes.Place {
	p := s.cleanPath()
	p.effects = max(p.effects, 1)
	places := p.effectPlaces()
	if s.clean.effectStops == 0 {
		places[0].Need = playscenes.Optional
	}
	return places
}

// aroundEffect are the scenes at the first effect that need more than one fault or one worker.
func (s messageWorkload) aroundEffect() []playscenes.Scene {
	return []playscenes.Scene{
		newScene("the effect failed six times", strings.Repeat(effectFails+"; ", 5)+effectFails).
			Tagged(rows.FailedEffects).Showing(fails(0).Times(6)...),
		newScene("a worker crashed while another one received the message", stalls+"; w2 deliver k1; w1 crash").
			Tagged(rows.Crashes).Showing(s.rivals(), playscenes.In(1, deliverylog.WorkerCrashed)),
		newScene("the effect failed after another worker had received the message", stalls+"; w2 deliver k1; w1 continue fault=effect-request-lost").
			Showing(s.rivals(), fails(1)),
		newScene("a worker crashed right after it had acknowledged the message", "w1 deliver k1 fault=crash point=after-complete").
			Tagged(rows.Crashes).
			Showing(playscenes.In(1, deliverylog.Acknowledged), playscenes.In(1, deliverylog.WorkerCrashed)),
	}
}

// refusedTwice is for a duplicate that frees the claim which has refused it. The search has only two deliveries at a time.
func (s messageWorkload) refusedTwice() []playscenes.Scene {
	if s.Claimless || s.Upstream == "" {
		return nil
	}
	return []playscenes.Scene{
		newScene("two duplicates came while a worker had the message", stalls+"; w2 deliver k1; w3 deliver k1; w1 continue").
			Showing(stands(1), begins(2), begins(3)),
	}
}

// refusedOften is for a limit on the attempts of a message that also counts those which it refuses.
func (s messageWorkload) refusedOften() []playscenes.Scene {
	const refusals = 10
	hasAdapter := s.clean.isWrapper || s.http.isMiddleware.Load()
	refusalsWait := s.times.pollsForClaim || s.clean.duplicateSleeps || s.times.waitsLong
	if !hasAdapter || s.Claimless || s.Upstream == "" || refusalsWait {
		return nil
	}
	steps := "w1 deliver k1 fault=crash point=before-effect" + strings.Repeat("; w2 deliver k1", refusals)
	scene := newScene(fmt.Sprintf("a worker crashed, and the message came %d more times within its lease", refusals), steps).
		Showing(playscenes.In(1, deliverylog.WorkerCrashed), begins(1+refusals))
	scene.MayBlock = true
	return []playscenes.Scene{scene.Tagged(rows.Crashes)}
}

func comesAgain(title string, after time.Duration) playscenes.Scene {
	return newScene(title, fmt.Sprintf("w1 deliver k1; clock by=%v; w2 deliver k1", after)).Showing(playscenes.In(1, deliverylog.Acknowledged), begins(2).Later(after))
}

// lateDuplicate has a new message before the duplicate, because a handler may prune its records as it goes.
func (s messageWorkload) lateDuplicate(title string, after time.Duration) playscenes.Scene {
	if !s.times.worksOnOldData {
		return comesAgain(title, after)
	}
	return newScene(title, fmt.Sprintf("w1 deliver k1; clock by=%v; w2 deliver k2; w2 deliver k1", after)).
		Showing(playscenes.In(1, deliverylog.Acknowledged), playscenes.Of(2, deliverylog.Delivered).Later(after), begins(2))
}

// takesOver returns steps in which w2 gets the message some time after the first step has stopped w1. Then w1 goes on.
func takesOver(first string, after time.Duration) string {
	return fmt.Sprintf("%s; clock by=%v; w2 deliver k1; w1 continue", first, after)
}

func (s messageWorkload) pauses() []playscenes.Scene {
	pause, inTime := s.longPause(), s.times.minLease*7/10
	if s.times.minLease > time.Second { // a store that keeps whole seconds may end the lease a second early
		inTime = min(inTime, (s.times.minLease-time.Second)*8/10)
	}
	outlasts := []playscenes.Moment{begins(1), begins(2).Later(s.times.lease), goesOn(1)}
	early := newScene("the lease of the first worker was not over yet", takesOver(stalls, inTime)).
		Showing(begins(1), begins(2).Sooner(s.times.minLease), goesOn(1))
	if s.Claimless {
		early = early.Unless(noLease, stands(1))
	}
	scenes := []playscenes.Scene{
		early.Needing(min(playscenes.Wanted, s.effects()[0].Need)),
		comesAgain("the message came again later than a lease after it was done", pause),
	}
	scenes = append(scenes, s.lateFailures()...)
	if s.Upstream != "" {
		scenes = append(scenes, newScene("a worker was cut off for longer than its lease", takesOver(isCutOff, pause)).Showing(outlasts...))
	}
	declaresShortHeartbeat := s.Upstream != "" && s.Config.RenewsClaims && s.times.lease <= shortWait
	renews := declaresShortHeartbeat || s.times.renewsClaim
	if renews {
		scenes = append(scenes, newScene("one renewal of the claim failed", s.disturbsRenewal(plan.RenewalFails)).
			Tagged(rows.ServerErrors).Showing(playscenes.In(1, deliverylog.ServerError), begins(2)).
			Unless("the worker renews no claim while it is at work", stands(1)))
	}
	if renews && s.canSlowDown() {
		scenes = append(scenes, newScene("the program shut down during the work", s.disturbsRenewal(plan.RenewalMeetsShutdown)).
			Tagged(rows.Shutdowns).Showing(playscenes.In(1, deliverylog.ContextEnded), begins(2)).
			Unless("the worker renews no claim while it is at work", stands(1)))
	}
	if (s.times.hasHeartbeat && s.times.lease <= config.HandlerLease) || declaresShortHeartbeat {
		scenes = append(scenes, newScene("the heartbeat of a worker went on after another one had finished the message",
			fmt.Sprintf("%s fault=stall; clock by=%v; w1 crash; clock by=%v; w2 deliver k1", takesOver(isCutOff, pause), s.times.lease, pause)).
			Showing(playscenes.In(2, deliverylog.Acknowledged), playscenes.In(1, deliverylog.Statement), playscenes.In(1, deliverylog.WorkerCrashed)))
	}
	return scenes
}

// disturbsRenewal returns steps in which a rival comes two leases after one renewal has met a fault. Ageing would run no heartbeat.
func (s *suite) disturbsRenewal(how plan.Renewal) string {
	return fmt.Sprintf("%s renewal=%s; clock by=%v time=real; w2 deliver k1; w1 continue", stalls, how, 2*s.times.lease)
}

// lateFailures have the end of a lease, and then a failure of the old or the new owner.
func (s *suite) lateFailures() []playscenes.Scene {
	pause := s.longPause()
	return []playscenes.Scene{
		s.afterTakeover(func(first string) playscenes.Scene {
			successor := "w2 deliver k1 fault=stall point=before-effect"
			if first == isCutOff { // a renewal could write the claim again before the third worker comes
				successor += " renewal=held"
			}
			return newScene("a worker failed after its lease was over, while another one had the message",
				fmt.Sprintf("%s; clock by=%v; %s; w1 continue fault=effect-request-lost; w3 deliver k1; w2 continue", first, pause, successor)).
				Showing(stands(2), goesOn(1), fails(1), goesOn(2))
		}),
		s.afterTakeover(func(first string) playscenes.Scene {
			return newScene("a worker failed after its lease was over, and another one had finished the message", takesOver(first, pause)+" fault=effect-request-lost").
				Showing(playscenes.In(2, deliverylog.Acknowledged), goesOn(1), fails(1))
		}),
	}
}

// lateRequests let the new owner crash after a request of the old one. A held request may end with its client's timeout, so the
// old owner also stands still before it sends that request.
func (s *suite) lateRequests() (scenes []playscenes.Scene) {
	if s.Claimless || !s.ages() || !s.agesUnderWorker() {
		return nil
	}
	lateScene := func(title, stall string) playscenes.Scene {
		steps := fmt.Sprintf("w1 deliver k1 %s; clock by=%v; w2 deliver k1 fault=stall point=before-effect; w1 continue; w2 crash", stall, s.longPause())
		return newScene(title+", and the new owner crashed", steps).Showing(stands(1), begins(2).Later(s.times.lease), goesOn(1))
	}
	if s.clean.usualEffects > 0 {
		scenes = append(scenes, lateScene("a worker stood still after its effect until its lease was over", "fault=stall point=after-effect"))
	}
	for i, r := range s.clean.requests {
		if i > 0 && !r.inTransaction {
			title := fmt.Sprintf("a worker sent %q after its lease was over", s.cleanPath().nameOfRequest(i))
			scenes = append(scenes, lateScene(title, fmt.Sprintf("held=%d%s", i+1, s.wordsOf(r))))
		}
	}
	return scenes
}

// afterTakeover makes a scene whose first worker has to lose its claim. If a heartbeat keeps the claim of a stalled worker, that
// one is cut off instead.
func (s *suite) afterTakeover(with func(first string) playscenes.Scene) playscenes.Scene {
	const keepsLock = "the second worker waits for a lock of the first one"
	waits := playscenes.In(2, deliverylog.WaitsForLock)
	scene := with(stalls)
	switch {
	case s.Claimless:
		return scene.Unless(noLease, stands(1), begins(2))
	case s.Upstream != "":
		scene.Otherwise = new(with(isCutOff).Unless(keepsLock, waits))
	}
	return scene
}

const noLease = "the handler holds no lease at that place"

func (s *suite) hasOnlyFile() bool { return instance.UsesFile(s.Harness) && len(s.MoreUpstreams) == 0 }

func (s messageWorkload) batches() []playscenes.Scene {
	if !s.clean.takesBatches {
		return nil
	}
	const others = "; w1 deliver k2 batch=1; w1 deliver k3 batch=1"
	scenes := []playscenes.Scene{
		newScene("a batch had the message twice", "w1 deliver k1 batch=1; w1 deliver k1 batch=1"),
		newScene("the message came again in a batch with new ones", "w2 deliver k2; w1 deliver k1 batch=1"+others),
	}
	places := path{name: " of a batch", effects: 3 * max(s.clean.effectStops, 1)}.effectPlaces()
	sweep := playscenes.Sweep{
		Places: places,
		Skips: func(f rows.Fault, _ playscenes.Place) bool {
			return f.At != rows.BeforeEffect || f.Name == plan.Stall || f.Name == plan.Panic
		},
		Scene: func(title, words string, f rows.Fault, _ playscenes.Place) playscenes.Scene {
			steps := "w1 deliver k1 batch=1 " + words + playscenes.WordsOf(f.At) + others
			return newScene(title, steps).Showing(playscenes.Any(instance.Traces(f.Name)...))
		},
	}
	return append(scenes, sweep.Scenes()...)
}

// optional are the scenes that options ask for.
func (s messageWorkload) optional() (scenes []playscenes.Scene) {
	c := s.Config
	if c.RedeliveryWindow > 0 {
		scenes = append(scenes, s.lateDuplicate("the message came again just before the end of the redelivery window", observe.JustWithin(c.RedeliveryWindow)))
	}
	if c.ResendsEvents {
		scenes = append(scenes, newScene("the event came twice, under two message ids", "w1 deliver k1; w2 deliver k1 nonce=1"),
			newScene("two workers received the event under two ids at once", stalls+"; w2 deliver k1 nonce=1; w1 continue"))
	}
	return scenes
}

// throughOneHandler are the races of two goroutines in one process.
func (s messageWorkload) throughOneHandler() []playscenes.Scene {
	if !s.sharesHandler() {
		return nil
	}
	const firstFails = "w1 continue fault=effect-request-lost"
	scenes := []playscenes.Scene{
		newScene("one handler received the message twice at once", stalls+"; w2 deliver k1 process=shared; w1 continue"),
		newScene("one handler had the message twice, and the first effect failed", stalls+"; w2 deliver k1 process=shared; "+firstFails),
		newScene("one handler received two messages at once", stalls+"; w2 deliver k2 process=shared; w1 continue"),
		newScene("one handler had two messages, and the first effect failed", stalls+"; w2 deliver k2 process=shared; "+firstFails),
	}
	if s.Claimless {
		return scenes
	}
	// If the process is the owner of a claim, a late delivery takes the claim of its successor for its own.
	successor := "w2 deliver k1 process=shared fault=stall point=before-effect"
	steps := fmt.Sprintf("%s; clock by=%v; %s; %s; w3 deliver k1; w2 continue", stalls, s.longPause(), successor, firstFails)
	return append(scenes, newScene("a worker failed after its lease was over, while its own process had the message again", steps))
}

func (s messageWorkload) serverCrashes() []playscenes.Scene {
	if !s.CanCrashServer() {
		return nil
	}
	return []playscenes.Scene{newScene("the server crashed, with one message done and one at work",
		fmt.Sprintf("w1 deliver k1; w2 deliver k2 fault=stall point=after-effect; %s; w2 continue", plan.ServerCrashStep)).
		Tagged(rows.ServerCrash).
		Showing(playscenes.In(1, deliverylog.Acknowledged), playscenes.Of(2, instance.Traces(plan.Stall)...), playscenes.Any(deliverylog.ServerCrashed))}
}

func (s messageWorkload) earlyJobs() (scenes []playscenes.Scene) {
	for i := 1; i < len(s.clean.requests); i++ {
		title := fmt.Sprintf("the workers looked for jobs while the request %q was late", s.cleanPath().nameOfRequest(i))
		steps := fmt.Sprintf("w1 deliver k1 held=%d%s; clock by=1ms; w1 continue", i+1, s.wordsOf(s.clean.requests[i]))
		scenes = append(scenes, newScene(title, steps).Showing(stands(1), goesOn(1)))
	}
	return scenes
}
