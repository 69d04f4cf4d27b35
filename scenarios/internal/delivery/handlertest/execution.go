package handlertest

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// execution is one run of one plan: some messages, and some consumers of its own.
type execution struct {
	*rig.Run
	suite *suite
	mode
	offsetPlan
	jobs           *jobs.Tracker
	jobConsumers   sync.Map // by their *jobs.Process
	messages       *observe.Messages
	resent         map[int]adapters.Message // by message: its event under another id
	clientKeys     []*clientKeys            // by message; only a middleware has them
	consumers      []*consumer              // by worker; nil: it has not started yet
	usedConsumers  []*consumer              // every consumer of the plan, including the crashed ones
	deliveryCounts []int                    // deliveries so far, by message

	hasUnusualKeys       bool          // see [deliverylog.UnusualKey]
	hasStuckDelivery     bool          // a delivery has not returned, even after its context ended
	hasSkippedStep       bool          // a step could not be taken
	omittedPause         string        // describes a pause that the kit left out; empty: there is none
	plannedPause         time.Duration // the sum of the clock steps
	hasLeakedTransaction bool          // a transaction has outlived its delivery
	skippedTimers        bool          // the lease of a stalled worker was aged away; see [playscenes.SkippedTimers]
	hadStaleConnection   bool          // see [execution.metStaleConnection]
	agedUnderWorker      bool          // the data was aged under a worker that was at work

	tookStandby         bool
	gathered            []*instance.Stop // see [execution.gather]
	crashesAfterSilence atomic.Int64     // loops that [delivery.awaitEnd] has crashed

	deliveries []*delivery // Mu guards it
}

func (s *suite) newExecution(p *plan.Plan, l *rig.Lane, m mode) *execution {
	messages := s.Sender.New(len(p.Keys))
	patterns := s.idPatterns(p)
	messages.UseIDs(patterns)
	x := &execution{
		hasUnusualKeys: patterns != nil,
		Run:            s.NewRun(p, l),
		suite:          s,
		mode:           m,
		offsetPlan:     s.broker.place(p, m, s.stateOf(l)),
		messages:       messages,
		resent:         map[int]adapters.Message{},
		consumers:      make([]*consumer, len(p.Zones)),
		deliveryCounts: make([]int, len(messages.All)),
	}
	x.makeKeys()
	x.jobs = s.jobs.Track(x.Run, executionOfJobs{x}, messages, m.ofJobs())
	if m.may(playscenes.ReusedBackends) && s.reusesBackends() {
		x.Pool = l.Pool
	}
	x.KeepsData = m.control == playscenes.KeepsData
	x.Group.Blocked = &s.blocked
	x.Group.ExtraWait = m.extraWait
	if s.Config.OneInstance && p.IsSchedule() {
		x.Group.Patience = lockPatience
	}
	x.Group.Patience += 2 * s.clean.deliveryTime
	for _, step := range p.Steps {
		if step.Nonce > 0 && step.Key > 0 {
			x.resent[step.Key] = x.messages.Resend(step.Key)
		}
	}
	return x
}

// begunDeliveries returns all deliveries so far.
func (x *execution) begunDeliveries() []*delivery {
	return rig.Locked(&x.Mu, func() []*delivery { return slices.Clone(x.deliveries) })
}

func (x *execution) lastDelivery() *delivery {
	deliveries := x.begunDeliveries()
	return deliveries[len(deliveries)-1]
}

func (x *execution) running() []*delivery {
	return slices.DeleteFunc(x.begunDeliveries(), (*delivery).IsOver)
}

func (x *execution) runningIn(worker int) *delivery {
	for _, d := range x.running() {
		if d.step.Worker == worker {
			return d
		}
	}
	return nil
}

// sender returns the delivery that has most probably sent a request from this consumer. message is the one that the request
// names, or 0. Among equally good matches, the latest delivery wins.
func (x *execution) sender(c *consumer, message int) (best *delivery, bestPart part) {
	// Each criterion outweighs all of those below it together.
	const (
		hasMessage   = 8
		isInConsumer = 4
		isRunning    = 2
		isNotHeld    = 1
	)
	bestScore := 0
	for _, d := range x.begunDeliveries() {
		for _, p := range d.parts {
			score := 0
			if p.message == message {
				score += hasMessage
			}
			if d.consumer == c {
				score += isInConsumer
			}
			if !d.IsOver() {
				score += isRunning
			}
			if d.Stop() == nil {
				score += isNotHeld
			}
			if score >= bestScore {
				best, bestPart = d, p
				bestScore = score
			}
		}
	}
	return best, bestPart
}
