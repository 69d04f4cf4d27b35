package handlertest

import (
	"slices"
	"time"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// One of crashesEvery plans crashes the server. That is rare, because all other plans have to wait for the restart.
const crashesEvery = 100

// Draw implements [playscenes.Player]. Its plans lie beyond the bound of the search: three workers, several faults, bad networks.
// The same seed and number draw the same plan for the same handler.
func (s *suite) Draw(number int) playscenes.Scene {
	plans := rapid.Custom(func(t *rapid.T) *plan.Plan { return s.drawPlan(t, number%crashesEvery == crashesEvery-1) })
	return s.Tell(plans.Example(int(plan.HashText(s.Config.Seed+uint64(number)<<32, "handler") >> 33)))
}

func (s *suite) drawPlan(t *rapid.T, crashesServer bool) *plan.Plan {
	p := s.workload.drawStart(t)
	stepGroup := rapid.Custom(func(t *rapid.T) []plan.Step { return s.drawSteps(t, p) })
	groups := rapid.SliceOfN(stepGroup, 2, 6).Draw(t, "steps")
	p.Steps = append(p.Steps, slices.Concat(groups...)...)
	if crashesServer && s.CanCrashServer() {
		p.Steps = slices.Insert(p.Steps, rapid.IntRange(1, len(p.Steps)).Draw(t, "server crash"), plan.Step{Verb: plan.ServerCrashStep})
	}
	return p
}

// evenly draws from a list without rapid's bias for its beginning.
func evenly[T any](t *rapid.T, label string, from []T) T {
	bits := 0
	for range 10 {
		bits *= 2
		if rapid.Bool().Draw(t, label) {
			bits++
		}
	}
	return from[bits%len(from)]
}

func (s *suite) drawSteps(t *rapid.T, p *plan.Plan) []plan.Step {
	worker := rapid.IntRange(1, len(p.Zones)).Draw(t, "worker")
	step := plan.Step{Verb: model.Deliver, Worker: worker, Key: rapid.IntRange(1, len(p.Keys)).Draw(t, "message")}
	request := rapid.IntRange(1, len(s.clean.requests)+1) // a takeover may need one more
	kinds := []string{"clean", "clock", "crash", "continue", "stall", "stall", "effect", "effect", "request", "request", "late"}
	kind := evenly(t, "kind", kinds)
	switch {
	case kind == "clean":
	case kind == "effect" && s.jobs.StopsPerJob() > 0:
		step.Fault, step.Point = evenly(t, "fault", []plan.Fault{plan.Crash, plan.ServerError, plan.ReplyLost}), plan.InJob
		step.Request = rapid.IntRange(1, s.jobs.StopsPerJob()).Draw(t, "request")
	case kind == "clock":
		step = plan.Step{Verb: plan.ClockStep, By: evenly(t, "tenths", []time.Duration{3, 6, 12, 15}) * s.times.lease / 10}
	case kind == "crash":
		step = plan.Step{Verb: plan.CrashStep, Worker: worker}
	case kind == "continue":
		fault := evenly(t, "fault", []plan.Fault{plan.NoFault, plan.EffectRequestLost})
		step = plan.Step{Verb: plan.ContinueStep, Worker: worker, Fault: fault}
	case kind == "late" && s.Upstream != "":
		other := step
		step.Held = request.Draw(t, "request")
		other.Worker = worker%len(p.Zones) + 1
		return []plan.Step{step, other}
	case kind == "request" && s.Upstream != "":
		step.Fault = evenly(t, "fault", instance.RequestFaults())
		step.Request = request.Draw(t, "request")
	case kind == "stall":
		step.Fault, step.Point = plan.Stall, evenly(t, "point", []plan.Point{plan.BeforeEffect, plan.AfterEffect})
	default:
		step.Fault = evenly(t, "fault", []plan.Fault{plan.Crash, plan.ContextCancelled, plan.EffectRequestLost, plan.Panic})
		step.Point = plan.BeforeEffect
		if (step.Fault == plan.Crash || step.Fault == plan.ContextCancelled) && rapid.Bool().Draw(t, "after") {
			step.Point = plan.AfterEffect
		}
	}
	return []plan.Step{step}
}
