package relaytest

import (
	"fmt"
	"slices"
	"strconv"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

const (
	// backlog is written before the relays start, so they read it as one batch.
	backlog  = "write k1; write k2; write k3"
	atSecond = backlog + "; delivery-fault k2 fault="
	// running begins the scenes in which the relay is known to work.
	running  = "write k1; catch-up; "
	overtake = running + "write k2 fault=stall; write k3; catch-up; finish k2"
	// drawnRequests is how many requests after a publish a random fault can hit. That is two usual rounds.
	drawnRequests = 6
)

// sceneOf gives all events one key, except stalled ones: a writer may lock its key.
func sceneOf(title string, relays int, steps string) playscenes.Scene {
	scene := playscenes.Named(plan.Relay, relays, title, steps)
	for _, step := range scene.Plan.Steps {
		if step.Verb == plan.WriteStep && step.Fault == plan.Stall {
			scene.Plan.Keys[step.Key-1].Consumer = "another customer"
			scene = scene.Unless("the writers wait for each other's lock", playscenes.Of(step.Key+1, deliverylog.WaitsForLock))
		}
	}
	return scene
}

// FirstScenes implements [playscenes.Player].
func (s *suite) FirstScenes() []playscenes.Scene {
	return []playscenes.Scene{sceneOf("nothing had failed", 1, running+"write k2")}
}

// Scenes implements [playscenes.Player]. They are one batch, so that their waits overlap. Most violations of the first ones need none.
func (s *suite) Scenes() [][]playscenes.Scene {
	of := playscenes.Of
	crash := playscenes.Any(deliverylog.WorkerCrashed)
	commits := func(event int) playscenes.Moment { return of(event, deliverylog.EventCommitted) }
	isHeld := func(event int) playscenes.Moment { return of(event, deliverylog.PublishHeld) }
	goesOn := func(event int) playscenes.Moment { return of(event, deliverylog.Continues) }
	isSlow := of(2, deliverylog.LateRequest)
	first := []playscenes.Scene{
		sceneOf("the commit of a writer failed", 1, running+"write k2 fault=server-error").Showing(of(2, deliverylog.ServerError)).Needing(playscenes.Required),
		sceneOf("a writer was slow, and crashed before its commit", 1, overtake+" fault=crash").Showing(isSlow, of(2, deliverylog.WorkerCrashed)),
		sceneOf("several events waited for the relay", 1, backlog).Showing(commits(3), playscenes.Any(deliverylog.LoopStarted)),
		sceneOf("the relay crashed right after its first publish", 1, "write k1; delivery-fault k1 fault=crash point=after-effect").
			Tagged(rows.Crashes).Showing(of(1, deliverylog.PublishUnseen), crash),
		sceneOf("one of two relays was slow", 2, running+"delivery-fault k2 fault=stall; write k2; catch-up; write k3").
			Tagged(rows.Stalls).Showing(isHeld(2), commits(3), goesOn(2)).Needing(playscenes.Wanted),
	}
	second := []playscenes.Scene{
		sceneOf("two writers committed out of order", 1, overtake).Tagged(rows.LateCommits).Showing(isSlow, commits(3), commits(2)),
		sceneOf("a writer crashed right after its commit", 1, running+"write k2 fault=crash point=after-commit").Showing(commits(2), of(2, deliverylog.WorkerCrashed)),
		sceneOf("the broker refused a publish", 1, atSecond+"publish-refused").
			Tagged(rows.BrokerFaults).Showing(of(2, deliverylog.PublishRefused)).Needing(playscenes.Required),
		sceneOf("the ack of a publish was lost", 1, atSecond+"ack-lost").
			Tagged(rows.LostReplies).Showing(of(2, deliverylog.PublishUnseen)).Needing(playscenes.Required),
		sceneOf("an event was committed during a slow publish", 1, "delivery-fault k1 fault=stall; "+running+"write k2").Showing(isHeld(1), commits(2), goesOn(1)).
			Needing(playscenes.Wanted),
		sceneOf("a slow writer committed while a later event was published", 1, overtake+"; delivery-fault k3 fault=stall").Showing(isHeld(3), commits(2), goesOn(3)),
		sceneOf("the broker refused the last event three times", 1, "write k1; delivery-fault k1 fault=publish-refused rounds=3").
			Tagged(rows.BrokerFaults).Showing(of(1, deliverylog.PublishRefused).Times(3)...),
		sceneOf("one of two relays crashed", 2, atSecond+"crash point=after-effect").Showing(crash),
	}
	return [][]playscenes.Scene{slices.Concat(first, second, s.atPlaces(), s.longScenes(), []playscenes.Scene{slowBatchScene()})}
}

// slowBatchScene is for a relay that leases a batch, and publishes its events one by one. The other relay may take the rest over.
func slowBatchScene() playscenes.Scene {
	const events = 10
	steps := playscenes.Backlog(plan.WriteStep, events)
	for k := range events {
		steps += fmt.Sprintf("; delivery-fault k%d fault=stall", k+1)
	}
	scene := sceneOf("two relays had a backlog, and each publish was slow", 2, steps).Tagged(rows.Stalls).Showing(playscenes.Any(deliverylog.PublishHeld))
	scene.NeedsOneFault = true
	return scene
}

// LastScenes implements [playscenes.Backlogger].
func (s *suite) LastScenes() (scenes []playscenes.Scene) {
	for _, events := range []int{playscenes.SmallBacklog, playscenes.LargeBacklog} {
		scenes = append(scenes, sceneOf(fmt.Sprint(events, " events waited for the relay"), 1, playscenes.Backlog(plan.WriteStep, events)))
	}
	return scenes
}

// Draw implements [playscenes.Player].
func (s *suite) Draw(number int) playscenes.Scene {
	p := rapid.Custom(drawPlan).Example(int(plan.HashText(s.Config.Seed, "relay "+strconv.Itoa(number)) >> 1))
	return playscenes.Scene{Title: "a random plan ran", Plan: p, Random: true}
}

func drawPlan(t *rapid.T) *plan.Plan {
	p := &plan.Plan{Tier: plan.Relay, Zones: make([]int, rapid.IntRange(1, 3).Draw(t, "relays"))}
	writes := []plan.Step{{}, {Fault: plan.Stall}, {}, {Fault: plan.ServerError}, {Fault: plan.Crash}, {Fault: plan.Crash, Point: plan.AfterCommit}}
	var stalled []int
	for n := range rapid.IntRange(3, 8).Draw(t, "events") {
		p.Keys = append(p.Keys, model.Key{Consumer: fmt.Sprintf("customer-%d", rapid.IntRange(1, 2).Draw(t, "key")), ID: fmt.Sprintf("m%d", n+1)})
		write := rapid.SampledFrom(writes).Draw(t, "write")
		write.Verb, write.Key = plan.WriteStep, n+1
		p.Steps = append(p.Steps, write)
		if write.Fault == plan.Stall {
			stalled = append(stalled, write.Key)
			continue
		}
		if rapid.Bool().Draw(t, "catch up") {
			p.Steps = append(p.Steps, plan.Step{Verb: plan.CatchUpStep})
		}
		if len(stalled) > 0 {
			at := rapid.IntRange(0, len(stalled)-1).Draw(t, "writer")
			fault := rapid.SampledFrom([]plan.Fault{plan.NoFault, plan.NoFault, plan.ServerError}).Draw(t, "end")
			p.Steps = append(p.Steps, plan.Step{Verb: plan.FinishStep, Key: stalled[at], Fault: fault})
			stalled = slices.Delete(stalled, at, at+1)
		}
	}
	for range rapid.IntRange(1, 3).Draw(t, "faults") {
		request := rapid.IntRange(1, drawnRequests).Draw(t, "request")
		step := rapid.SampledFrom([]plan.Step{
			{Fault: plan.PublishRefused}, {Fault: plan.AckLost}, {Fault: plan.Stall}, {Fault: plan.ContextCancelled},
			{Fault: plan.Crash, Point: plan.BeforeEffect}, {Fault: plan.Crash, Point: plan.AfterEffect}, {Fault: plan.Crash, Request: request},
			{Fault: plan.RequestLost, Request: request}, {Fault: plan.ReplyLost, Request: request}, {Fault: plan.ServerError, Request: request},
		}).Draw(t, "fault")
		step.Verb, step.Key = plan.DeliveryFaultStep, rapid.IntRange(1, len(p.Keys)).Draw(t, "event")
		p.Steps = append(p.Steps, step)
	}
	return p
}
