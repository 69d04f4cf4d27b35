package looptest

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// How a plan for a consume loop reads: its publish steps fill the topic, and each fault hangs on a message, whichever consumer reads it.
const (
	threeMessages = "publish k1; publish k2; publish k3"
	twoPartitions = "publish k1; publish k2; publish k3 partition=1; publish k4 partition=1"
	// faultedMessage has one message before it and one after it. andSecond adds a fault of it.
	faultedMessage = 2
	andSecond      = "; delivery-fault k2 fault="
	atSecond       = threeMessages + andSecond
	atLast         = "publish k1; publish k2" + andSecond
	before, after  = " point=before-effect", " point=after-effect"
)

// sceneOf makes a scene whose log has to show each of its faults.
func sceneOf(title string, consumers int, steps string) playscenes.Scene {
	scene := playscenes.Named(plan.Loop, consumers, title, steps)
	for _, step := range scene.Plan.Steps {
		if step.Verb == plan.DeliveryFaultStep && scene.Situation == nil { // a further fault only leads to the first one
			scene.Situation = playscenes.Any(tracesOf(step)...).Times(max(1, step.Rounds))
		}
	}
	return scene
}

// tracesOf returns the events of which a log has one if a fault has happened.
func tracesOf(step plan.Step) []deliverylog.Step {
	switch step.Fault {
	case plan.HandlerFailed, plan.Poisoned, plan.FailsUntilLimit:
		return instance.Traces(plan.EffectRequestLost)
	case plan.FailsForEver, plan.Undecodable, plan.EmptyBody:
		return []deliverylog.Step{deliverylog.NeverWorks}
	case plan.CrashOncePassed, plan.MessageArrives:
		return instance.Traces(plan.Stall)
	case plan.ServerKilled:
		return []deliverylog.Step{deliverylog.ServerCrashed}
	}
	if traces := instance.Traces(step.Fault); traces != nil {
		return traces
	}
	// A broker may inject each of its faults by itself.
	own := map[plan.Fault]deliverylog.Step{
		plan.CommitRefused: deliverylog.RefusedCommit, plan.CommitReplyLost: deliverylog.UnseenCommit, plan.OffsetsReset: deliverylog.OffsetsReset,
		plan.SessionOver: deliverylog.SessionOver, plan.TakenOver: deliverylog.SessionOver,
	}
	return []deliverylog.Step{own[step.Fault], deliverylog.BrokerDisturbed}
}

// The moments of the situations that need more than their fault.
func stands() playscenes.Moment    { return playscenes.Any(instance.Traces(plan.Stall)...) }
func fails() playscenes.Moment     { return playscenes.Any(instance.Traces(plan.EffectRequestLost)...) }
func crashes() playscenes.Moment   { return playscenes.Any(deliverylog.WorkerCrashed) }
func starts() playscenes.Moment    { return playscenes.Any(deliverylog.LoopStarted) }
func published() playscenes.Moment { return playscenes.Of(1, deliverylog.Published) }
func received() playscenes.Moment  { return playscenes.Of(faultedMessage, deliverylog.Delivered) }

func isPutAside() playscenes.Moment {
	return playscenes.Of(faultedMessage, deliverylog.MessageAside, deliverylog.EndsElsewhere)
}

const endsEarlier = "the loop puts a message aside after fewer failures"

// needAtEffect is [playscenes.Required] if the first plan came to the effect of its second message.
func (s *suite) needAtEffect() playscenes.Need { return playscenes.RequiredIf(s.reachesEffect.Load()) }

// FirstScenes implements [playscenes.Player].
func (s *suite) FirstScenes() []playscenes.Scene {
	return []playscenes.Scene{undisturbed(), failsForEver()}
}

func undisturbed() playscenes.Scene { return sceneOf("nothing had failed", 1, threeMessages) }

func failsForEver() playscenes.Scene {
	return sceneOf("a message failed for ever", 1, atSecond+"fails-for-ever")
}

func lateDuplicateScene(after time.Duration) playscenes.Scene {
	return sceneOf("the message came again just before the end of the redelivery window", 1, fmt.Sprintf("publish k1; clock by=%v; publish k1", after)).
		Showing(published(), published().Later(after))
}

// Scenes implements [playscenes.Player]. The first batch needs no broken broker, and finds most mistakes.
func (s *suite) Scenes() [][]playscenes.Scene {
	passed := "a commit had passed it"
	if s.Loop.Acks {
		passed = "it was acknowledged"
	}
	slow := sceneOf("a message was slow", 1, atSecond+"crash-once-passed"+before)
	slow.Narrower = new(playscenes.Scene{Title: "a message was slow, and its consumer crashed once " + passed}.Showing(stands(), crashes()))

	thrice := sceneOf("the handler failed at a message three times", 1, atSecond+"handler-failed rounds=3").
		Tagged(rows.FailedEffects).Unless(endsEarlier, fails(), isPutAside())
	thrice.Narrower = new(playscenes.Scene{Title: "the handler failed at a message more than once"}.Showing(fails(), fails(), playscenes.Any(deliverylog.EndsRetried)))
	first := []playscenes.Scene{
		sceneOf("the handler failed at a message", 1, atSecond+"handler-failed rounds=1").
			Tagged(rows.FailedEffects).Needing(s.needAtEffect()),
		thrice,
		slow,
		sceneOf("a message arrived while the handler was busy with another one", 1, "publish k1; delivery-fault k1 fault=message-arrives"+before).
			Showing(stands(), playscenes.Of(2, deliverylog.Published)).Needing(playscenes.Wanted),
		sceneOf(fmt.Sprintf("the same message was in the %s twice", cmp.Or(s.Loop.Words.Topic, "topic")), 1, "publish k1; publish k2; publish k1").
			Tagged(rows.Duplicates).Showing(published().Times(2)...),
	}
	second := slices.Concat(
		s.sweep(s.cleanPath(), s.effectPlaces()).Scenes(),
		s.scenesOfConsumer(),
		s.scenesOfBroker(),
		playscenes.OnDemand(s.scenesOfOptions()...),
		s.scenesOfEffects(),
		s.scenesOfDatabase(),
		s.faultPairScenes(),
		s.scenesOfBranches(),
	)
	if window := s.Config.RedeliveryWindow; window > 0 && s.canAge {
		first = append(first, playscenes.OnDemand(lateDuplicateScene(observe.JustWithin(window)))...)
	}
	batches := [][]playscenes.Scene{first, second}
	if s.deliveryLimit > 0 {
		batches = append(batches, []playscenes.Scene{deliveryLimitScene()})
	}
	if s.CanCrashServer() {
		batches = append(batches, []playscenes.Scene{sceneOf("the database crashed", 1, threeMessages+"; publish k1"+andSecond+"server-killed"+before).
			Tagged(rows.ServerCrash)})
	}
	return batches
}

// partitions is the most that a plan has. Consumers that acknowledge single messages share one.
func (s *suite) partitions() int {
	if s.Loop.Acks {
		return 1
	}
	return 2
}

func (s *suite) scenesOfConsumer() []playscenes.Scene {
	forTwo, commit := twoPartitions, "a commit"
	if s.Loop.Acks {
		forTwo, commit = threeMessages+"; publish k4", "an ack"
	}
	outlasts := sceneOf("the handler failed at a message up to six times", 1, atSecond+"handler-failed rounds=6").
		Tagged(rows.FailedEffects).Showing(fails())
	outlasts.Beyond = "If the loop may give such a message up, write a dead letter, or say so with the option SkipsPoison"
	return []playscenes.Scene{
		outlasts,
		sceneOf("the consumer crashed right after "+commit, 1, atSecond+"crash point=after-commit").
			Tagged(rows.Crashes).Showing(playscenes.Any(deliverylog.UnseenCommit), crashes()),
		sceneOf("one of two consumers crashed", 2, forTwo+"; delivery-fault k1 fault=crash"+before).Showing(starts(), starts(), crashes()),
		sceneOf("one more consumer joined", 1, forTwo+andSecond+"instance-joins"+before).Showing(received(), starts()),
		sceneOf("the handler failed at a message again and again", 1, atSecond+"poisoned").
			Tagged(rows.FailedEffects).Showing(fails().Times(2)...).
			Needing(playscenes.Wanted).Unless(endsEarlier, fails(), isPutAside()),
	}
}

func (s *suite) stepsTo(f adapters.BrokerFault) string {
	name := plan.BrokerFault(string(f.Name))
	steps := atSecond + string(name)
	switch {
	case name == plan.OffsetsReset:
		steps = threeMessages + "; delivery-fault k1 fault=" + string(name)
	case name == plan.TakenOver: // the other consumer must get this message, and no later one
		steps = atLast + string(name)
	case f.TwoPartitions:
		steps = twoPartitions + andSecond + string(name)
	}
	if s.kinds[name].inject != nil {
		steps += before
	}
	return steps
}

// faultPairScenes break the broker while the loop deals with a failed message: one that works at its next try, and one that does not. A fault
// of a write has its pair in its own scene.
func (s *suite) faultPairScenes() (scenes []playscenes.Scene) {
	failures := []struct{ howOften, fault string }{{"once", "handler-failed rounds=1"}, {"again and again", "poisoned"}}
	joins := adapters.BrokerFault{Name: adapters.Disturbance(plan.InstanceJoins)}
	for _, f := range append(slices.Clip(s.Loop.Faults), joins) {
		if f.HitsWrites {
			continue
		}
		for _, failure := range failures {
			title := fmt.Sprintf("a message failed %s beside the fault %q", failure.howOften, f.Name)
			scenes = append(scenes, sceneOf(title, 1, s.stepsTo(f)+andSecond+failure.fault).Showing(fails()))
		}
	}
	return scenes
}

func (s *suite) scenesOfBroker() (scenes []playscenes.Scene) {
	for _, f := range s.Loop.Faults {
		name, steps := plan.BrokerFault(string(f.Name)), s.stepsTo(f)
		if f.HitsWrites {
			steps += andSecond + "poisoned"
		}
		scene := sceneOf(f.Title, 1, steps).Tagged(tagOfBrokerFault(name))
		if f.HitsWrites {
			scene = scene.Unless("the loop makes no such write for a failed message", playscenes.Any(deliverylog.BrokerDisturbed), fails())
		}
		if name == plan.TakenOver || name == plan.OffsetsReset {
			scene.Situation = append(scene.Situation, playscenes.Any(deliverylog.Delivered))
		}
		scenes = append(scenes, scene.Needing(playscenes.Wanted))
	}
	return scenes
}

// tagOfBrokerFault is empty for a fault whose scene belongs to no row.
func tagOfBrokerFault(f plan.Fault) rows.Tag {
	return map[plan.Fault]rows.Tag{plan.TakenOver: rows.Races, plan.CommitReplyLost: rows.LostReplies, plan.CommitRefused: rows.BrokerFaults}[f]
}

func (s *suite) scenesOfOptions() (scenes []playscenes.Scene) {
	if s.Config.Loop.SkipsUndecodable {
		scenes = append(scenes, sceneOf("a message could not be decoded", 1, atSecond+"undecodable"), sceneOf("a message had an empty body", 1, atSecond+"empty-body"))
	}
	if s.Config.ResendsEvents {
		scenes = append(scenes, sceneOf("the event came again under a new id", 1, threeMessages+"; publish k1 nonce=1").Showing(published().Times(2)...))
	}
	if s.Config.RecoversPanics {
		scenes = append(scenes, sceneOf("the handler panicked", 1, atSecond+"panic"+before))
	}
	return scenes
}

// scenesOfEffects break the effects that only some messages have.
func (s *suite) scenesOfEffects() (scenes []playscenes.Scene) {
	for i, name := range s.Occasional {
		steps := threeMessages
		for k := 1; k <= 3; k++ {
			steps += fmt.Sprintf("; delivery-fault k%d fault=handler-failed%s round=%d", k, before, len(s.effects)+i+1)
		}
		scene := sceneOf(fmt.Sprintf("the effect %q failed", name), 1, steps)
		scene.NeedsOneFault = true
		scenes = append(scenes, scene)
	}
	return scenes
}

// scenesOfDatabase break each request that the loop made for one message in the first plan.
func (s *suite) scenesOfDatabase() []playscenes.Scene {
	if s.requests == 0 {
		return nil
	}
	clean := s.cleanPath()
	scenes := s.sweep(clean, s.requestPlaces(clean)).Scenes()
	for n := 2; n <= s.requests && s.watchesTotal(); n++ {
		title := fmt.Sprintf("a consumer stood still before request %d, while another one handled other messages", n)
		steps := fmt.Sprintf("publish k1; delivery-fault k1 fault=stall %s partition=%d", s.wordsOf(n, s.requestNames[n]), s.partitions()-1)
		scenes = append(scenes, sceneOf(title, 2, steps).Tagged(rows.Races))
	}
	const restarts = "; delivery-fault k3 fault=crash point=after-commit" // a cache in the process would answer the duplicate
	const atDuplicate = threeMessages + "; publish k2; delivery-fault k2 delivery=2 fault="
	for _, scene := range []playscenes.Scene{
		sceneOf("the database was unreachable when a duplicate came to a new consumer", 1, atDuplicate+"outage request=1"+restarts).
			Tagged(rows.Outages),
		sceneOf("the database failed a new consumer's first request for a duplicate", 1, atDuplicate+"server-error request=1"+restarts).
			Tagged(rows.ServerErrors),
	} {
		if len(s.requestsOfFirstMessage()) > 0 { // the row then names what was not tried
			scene = scene.Unless("the requests for a duplicate name no message", received())
		}
		scenes = append(scenes, scene)
	}
	return scenes
}
