package scene

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// DrawLoop makes a random plan for a consume loop. The same seed and number draw the same plan. acks says that the broker
// acknowledges single messages. It then has one partition and no group.
func DrawLoop(seed uint64, number int, hasDatabase, acks bool) Scene {
	r := rand.New(rand.NewPCG(seed, uint64(number)))
	p := &plan.Plan{Tier: plan.Loop, Zones: make([]int, 1+r.IntN(3))}
	partitions := 1 + r.IntN(2)
	if acks {
		partitions = 1
	}
	for n := range 4 + r.IntN(7) {
		partition := r.IntN(partitions)
		p.Keys = append(p.Keys, model.Key{Consumer: fmt.Sprintf("customer-%d-%d", partition, r.IntN(2)), ID: fmt.Sprintf("m%d", n+1)})
		p.Steps = append(p.Steps, plan.Step{Verb: plan.PublishStep, Key: n + 1, Partition: partition})
		if again := r.IntN(n + 1); r.IntN(8) == 0 {
			p.Steps = append(p.Steps, plan.Step{Verb: plan.PublishStep, Key: again + 1, Partition: p.Steps[again].Partition})
		}
	}
	for range 1 + r.IntN(3) {
		s := drawLoopFault(r, len(p.Keys), hasDatabase)
		switch {
		case acks && slices.Contains(WithoutAcks(), s.Fault):
			s.Fault = plan.SessionOver
		case s.Fault == plan.TakenOver:
			p.Zones = p.Zones[:1] // beside others, a new instance gets nothing until their next heartbeat
		}
		p.Steps = append(p.Steps, s)
	}
	return Scene{Title: "a random plan ran", inside: rememberFirst, Plan: p, Random: true}
}

func drawLoopFault(r *rand.Rand, messages int, hasDatabase bool) plan.Step {
	s := plan.Step{Verb: plan.DeliveryFaultStep, Key: 1 + r.IntN(messages), Point: plan.BeforeEffect}
	points := []plan.Point{plan.BeforeEffect, plan.AfterEffect, plan.AfterCommit}
	switch n := r.IntN(20); {
	case n < 4:
		s.Fault, s.Point, s.Rounds = plan.HandlerFailed, "", 1+r.IntN(3)
	case n < 8:
		s.Fault = plan.CrashOncePassed
	case n < 11:
		s.Fault, s.Point = plan.Crash, points[r.IntN(3)]
	case n == 11:
		s.Fault, s.Point = plan.ContextCancelled, points[r.IntN(2)]
	case n < 14:
		s.Fault, s.Point = []plan.Fault{plan.CommitRefused, plan.CommitReplyLost}[r.IntN(2)], ""
	case n == 14 && hasDatabase:
		s.Fault, s.Point, s.Request = []plan.Fault{plan.RequestLost, plan.ReplyLost}[r.IntN(2)], "", 1+r.IntN(loopRequests)
	case n == 15:
		s.Fault, s.Point = []plan.Fault{plan.Poisoned, plan.OffsetsReset}[r.IntN(2)], ""
	default:
		s.Fault = []plan.Fault{plan.SessionOver, plan.TakenOver, plan.InstanceJoins, plan.LeaderMoved, plan.CoordinatorMoved, plan.NodeRemoved, plan.FetchFails}[r.IntN(7)]
	}
	return s
}
