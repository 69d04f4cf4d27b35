package handlertest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file saves starts of real processes. In schedules and drawn plans a crash only cuts a process off. A later plan gets it, or one
// whose connections a scene has broken, once it has handled a message again. Confirmations kill it.

const (
	// quickStart is about what it takes to revive a process.
	quickStart = 40 * time.Millisecond
	// answersWithin is for a process that has lost its servers. One that keeps trying is killed.
	answersWithin = 200 * time.Millisecond
	// warmUps allows for a pool that finds its broken connections one by one. That of HikariCP has ten.
	warmUps = 16
)

// startsSlowly reports whether it pays to save starts. Nothing shows how long a job worker takes before its first plan.
func (s *suite) startsSlowly() bool {
	took := time.Duration(s.workers.starts.Load())
	return s.loop == nil && (took > quickStart || took > 0 && s.defersWork)
}

// sparesIn reports whether a plan takes the shortcut. A scene that ends a worker does so for real.
func (s *suite) sparesIn(one playscenes.Scene) bool {
	endsWorker := func(step plan.Step) bool {
		return step.Verb == plan.CrashStep || crashesServer(step) || slices.Contains([]plan.Fault{plan.Crash, plan.ContextCancelled, plan.Panic}, step.Fault)
	}
	return s.sparesProcesses() && (one.Random || !slices.ContainsFunc(one.Plan.Steps, endsWorker))
}

func (s *suite) sparesProcesses() bool {
	return time.Duration(s.workers.starts.Load()) > quickStart && s.Allowed().Has(playscenes.SparedProcess) && !s.fetches && !s.workers.isOneProcess && !s.clean.remembersData
}

// noteStart keeps the shortest time that processes have taken to get ready.
func (s *suite) noteStart(took time.Duration) {
	if before := s.workers.starts.Load(); before == 0 || int64(took) < before {
		s.workers.starts.Store(int64(took))
	}
}

// revive returns a new consumer for the processes of a broken one; nil: they are of no use, and have to be closed.
func (s *suite) revive(ctx context.Context, old *consumer) *consumer {
	i, err := old.Revive(ctx, answersWithin+2*s.clean.takes)
	if err != nil {
		return nil
	}
	c := &consumer{Instance: i, jobs: jobs.NewProcess(i), handle: old.handle, lane: old.lane, pool: old.pool, heir: old.heir, isRevived: true}
	c.closeAddresses = old.closeAddresses
	c.heir.Store(c)
	for range warmUps {
		if d := s.warmUp(ctx, c); d == nil || c.IsDead() {
			break
		} else if d.did(model.Acknowledged) && !c.InTransaction() {
			c.worn.Store(false)
			return c
		}
	}
	c.Kill()
	return nil
}

// outlivesItsFault reports whether a later plan gets a consumer whose handler has lost a connection. Its job worker is another
// process, which has noticed nothing. The handler may still have that connection in its pool, as a revived one may.
func (x *execution) outlivesItsFault(c *consumer) bool {
	c.isRevived = c.isRevived || x.suite.jobs.RunApart() && x.suite.keepsJobWorkers()
	return c.isRevived && x.suite.defersWork
}

// metStaleConnection reports whether a revived process has failed without a cause in the plan. Such a process is not spared again.
func (x *execution) metStaleConnection() (met bool) {
	for _, d := range x.begun() {
		if d.consumer.isRevived && len(d.Trace()) == 0 && d.did(model.HandlerError) && !slices.ContainsFunc(x.find(0, faultsOfConnections()...), func(e model.DeliveryEvent) bool {
			return e.Worker == d.step.Worker || e.What == model.ServerCrashed
		}) && d.step.Fault == plan.NoFault {
			d.consumer.isSpent.Store(true)
			met = true
		}
	}
	return met
}

func faultsOfConnections() []model.DeliveryStep {
	return []model.DeliveryStep{model.WorkerCrashed, model.LostRequest, model.LostReply, model.LostLastReply, model.NetworkBroken, model.ServerCrashed}
}
