package handlertest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A real process starts slowly, so this file reuses it. In schedules and random plans, a crash only cuts the process off from its
// servers: it is spared. A spared process, or one whose connections a scene has broken, is revived: once it has handled a message
// again, a later plan gets it. A run that confirms a violation kills the process for real.

const (
	// quickStart is about what it takes to revive a process.
	quickStart = 40 * time.Millisecond
	// reviveTimeout is for a process that has lost its servers. One that keeps trying is killed.
	reviveTimeout = 200 * time.Millisecond
	// maxWarmUps allows for a pool that finds its broken connections one by one. That of HikariCP has ten.
	maxWarmUps = 16
)

// startsProcesses reports whether the workers are real processes.
func (s *suite) startsProcesses() bool { return s.workers.shortestStart.Load() > 0 }

// startsSlowly reports whether it pays to save starts.
func (s *suite) startsSlowly() bool {
	return time.Duration(s.workers.shortestStart.Load()) > s.workers.negligibleStart
}

// sparesIn reports whether a plan takes the shortcut. A scene that ends a worker does so for real.
func (s *suite) sparesIn(scene playscenes.Scene) bool {
	endsWorker := func(step plan.Step) bool {
		hasFatalFault := step.Fault == plan.Crash || step.Fault == plan.ContextCancelled || step.Fault == plan.Panic
		return step.Verb == plan.CrashStep || crashesServer(step) || hasFatalFault
	}
	return s.sparesProcesses() && (scene.Random || !slices.ContainsFunc(scene.Plan.Steps, endsWorker))
}

func (s *suite) sparesProcesses() bool {
	if time.Duration(s.workers.shortestStart.Load()) <= quickStart || !s.Allowed().Has(playscenes.SparedProcess) {
		return false
	}
	return !s.workers.fetch && !s.workers.isOneProcess && !s.clean.remembersData
}

// noteStart keeps the shortest time that processes have taken to get ready.
func (s *suite) noteStart(took time.Duration) {
	if before := s.workers.shortestStart.Load(); before == 0 || int64(took) < before {
		s.workers.shortestStart.Store(int64(took))
	}
}

// revive returns a new consumer for the processes of a broken one; nil: they are of no use, and have to be closed.
func (s *suite) revive(ctx context.Context, old *consumer) *consumer {
	i, err := old.Revive(ctx, reviveTimeout+2*s.clean.deliveryTime)
	if err != nil {
		return nil
	}
	c := &consumer{
		Instance:       i,
		jobs:           jobs.NewProcess(i),
		handle:         old.handle,
		lane:           old.lane,
		pool:           old.pool,
		processOwner:   old.processOwner,
		isRevived:      true,
		closeAddresses: old.closeAddresses,
	}
	c.processOwner.Store(c)
	for range maxWarmUps {
		d := s.warmUp(ctx, c)
		if d == nil || c.IsDead() {
			break
		}
		if d.did(deliverylog.Acknowledged) && !c.InTransaction() {
			c.isBroken.Store(false)
			return c
		}
	}
	c.Kill()
	return nil
}

// metStaleConnection reports whether a revived process has failed without a cause in the plan. Such a process is not spared again.
func (x *execution) metStaleConnection() (met bool) {
	for _, d := range x.begunDeliveries() {
		failedWithoutRequest := d.consumer.isRevived && len(d.Trace()) == 0 && d.did(deliverylog.HandlerError)
		if !failedWithoutRequest {
			continue
		}
		hitsWorker := func(e deliverylog.Event) bool {
			return e.Worker == d.step.Worker || e.What == deliverylog.ServerCrashed
		}
		hasCause := slices.ContainsFunc(x.find(0, faultsOfConnections()...), hitsWorker) || d.step.Fault != plan.NoFault
		if !hasCause {
			d.consumer.mustExit.Store(true)
			met = true
		}
	}
	return met
}

func faultsOfConnections() []deliverylog.Step {
	return []deliverylog.Step{
		deliverylog.WorkerCrashed, deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply, deliverylog.NetworkBroken, deliverylog.ServerCrashed,
	}
}
