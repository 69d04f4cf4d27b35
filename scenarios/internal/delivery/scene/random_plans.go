package scene

import (
	"math/rand/v2"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// Draw makes a random plan. The same seed and number draw the same plan for the same handler. requests is how many requests an
// undisturbed delivery makes.
func Draw(seed uint64, number int, lease time.Duration, requests int) Scene {
	r := rand.New(rand.NewPCG(seed, uint64(number)))
	p := &plan.Plan{Tier: plan.Handler, Zones: make([]int, 2+r.IntN(2)), Keys: []model.Key{{Consumer: "handler", ID: "m1"}}}
	if r.IntN(4) == 0 {
		p.Keys = append(p.Keys, model.Key{Consumer: "handler", ID: "m2"})
	}
	for range 2 + r.IntN(5) {
		p.Steps = append(p.Steps, drawStep(r, p, lease, requests))
	}
	return Scene{Title: "a random plan ran", Plan: p, Random: true}
}

func drawStep(r *rand.Rand, p *plan.Plan, lease time.Duration, requests int) plan.Step {
	worker := 1 + r.IntN(len(p.Zones))
	switch n := r.IntN(10); {
	case n == 0:
		return plan.Step{Verb: plan.ClockStep, By: time.Duration(r.IntN(16)) * lease / 10}
	case n == 1:
		return plan.Step{Verb: plan.CrashStep, Worker: worker}
	case n == 2:
		return plan.Step{Verb: plan.ContinueStep, Worker: worker, Fault: []plan.Fault{plan.NoFault, plan.EffectRequestLost}[r.IntN(2)]}
	}
	step := plan.Step{Verb: model.Deliver, Worker: worker, Key: 1 + r.IntN(len(p.Keys))}
	points := []plan.Point{plan.BeforeEffect, plan.AfterEffect}
	switch n := r.IntN(10); {
	case n < 3:
		step.Fault, step.Point = plan.Stall, points[r.IntN(2)]
	case n < 5:
		step.Fault, step.Point = plan.Crash, points[r.IntN(2)]
	case n == 5:
		step.Fault, step.Point = plan.ContextCancelled, points[r.IntN(2)]
	case n == 6:
		step.Fault, step.Point = plan.EffectRequestLost, plan.BeforeEffect
	case n < 9 && requests > 0:
		step.Fault, step.Request = []plan.Fault{plan.RequestLost, plan.ReplyLost}[r.IntN(2)], 1+r.IntN(requests)
	}
	return step
}
