package looptest

import (
	"fmt"
	"slices"
	"strconv"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Draw implements [playscenes.Player]. The same seed and number draw the same plan for the same loop.
func (s *suite) Draw(number int) playscenes.Scene {
	p := rapid.Custom(s.drawPlan).Example(int(plan.HashText(s.Config.Seed, "loop "+strconv.Itoa(number)) >> 1))
	return playscenes.Scene{Title: "a random plan ran", Plan: p, Random: true}
}

func (s *suite) drawPlan(t *rapid.T) *plan.Plan {
	p := &plan.Plan{Tier: plan.Loop, Zones: make([]int, rapid.IntRange(1, 3).Draw(t, "consumers"))}
	partitions := rapid.IntRange(1, s.partitions()).Draw(t, "partitions")
	for n := range rapid.IntRange(4, 10).Draw(t, "messages") {
		partition := rapid.IntRange(0, partitions-1).Draw(t, "partition")
		key := fmt.Sprintf("customer-%d-%d", partition, rapid.IntRange(0, 1).Draw(t, "customer"))
		p.Keys = append(p.Keys, model.Key{Consumer: key, ID: fmt.Sprintf("m%d", n+1)})
		p.Steps = append(p.Steps, plan.Step{Verb: plan.PublishStep, Key: n + 1, Partition: partition})
		if rapid.IntRange(0, 5).Draw(t, "duplicate") == 5 {
			p.Steps = append(p.Steps, rapid.SampledFrom(p.Steps).Draw(t, "copy")) // the same key leads to the same partition
		}
	}
	families := s.families()
	for range rapid.IntRange(1, 3).Draw(t, "faults") {
		step := evenly(t, evenly(t, families))
		step.Verb, step.Key = plan.DeliveryFaultStep, rapid.IntRange(1, len(p.Keys)).Draw(t, "message")
		if step.Request > 0 {
			step.Request = rapid.IntRange(1, step.Request).Draw(t, "request")
		}
		if step.Fault == plan.TakenOver {
			p.Zones = p.Zones[:1] // beside others, a new consumer gets nothing until their next heartbeat
		}
		p.Steps = append(p.Steps, step)
	}
	return p
}

// evenly draws without rapid's bias towards the first elements.
func evenly[T any](t *rapid.T, from []T) T {
	n := 0
	for _, bit := range rapid.SliceOfN(rapid.Bool(), 12, 12).Draw(t, "choice") {
		n *= 2
		if bit {
			n++
		}
	}
	return from[n%len(from)]
}

// families are the faults of random plans. Each family is drawn equally often. Request is the last one that a fault can hit.
func (s *suite) families() [][]plan.Step {
	each := func(template plan.Step, faults ...plan.Fault) (steps []plan.Step) {
		for _, f := range faults {
			template.Fault = f
			steps = append(steps, template)
		}
		return steps
	}
	atEffect := plan.Step{Point: plan.BeforeEffect}
	failures := []plan.Step{{Fault: plan.HandlerFailed, Rounds: 1}, {Fault: plan.HandlerFailed, Rounds: 2}, {Fault: plan.HandlerFailed, Rounds: 3}, {Fault: plan.Poisoned}}
	if s.Config.Loop.SkipsPoison {
		failures = append(failures, plan.Step{Fault: plan.FailsForEver})
	}
	if s.Config.Loop.SkipsUndecodable {
		failures = append(failures, plan.Step{Fault: plan.Undecodable})
	}
	if s.Config.RecoversPanics {
		failures = append(failures, each(atEffect, plan.Panic)...)
	}
	if s.sendsHTTP.Load() {
		failures = append(failures, each(atEffect, plan.EffectReplyLost)...)
	}
	ends := slices.Concat(
		each(atEffect, plan.Crash, plan.ContextCancelled),
		each(plan.Step{Point: plan.AfterEffect}, plan.Crash, plan.ContextCancelled),
		each(plan.Step{Point: plan.AfterCommit}, plan.Crash),
	)
	ofBroker := each(atEffect, plan.InstanceJoins)
	for _, f := range s.Loop.Faults {
		ofBroker = append(ofBroker, plan.Step{Fault: plan.BrokerFault(string(f.Name))})
	}
	families := [][]plan.Step{failures, each(atEffect, plan.CrashOncePassed, plan.MessageArrives), ends, ofBroker, ofBroker}
	if s.requests == 0 {
		return families
	}
	atRequest := plan.Step{Request: s.requests}
	ofServer := each(atRequest, append(plan.NetworkFaults(), plan.Outage)...)
	if s.CanCrashServer() {
		ofServer = append(ofServer, each(atRequest, plan.ServerKilled)...)
	}
	return append(families, ofServer, each(atRequest, append(plan.RequestFaults(), plan.ServerError, plan.Conflict, plan.Crash)...))
}
