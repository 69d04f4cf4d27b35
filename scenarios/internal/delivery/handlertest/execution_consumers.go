package handlertest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file gives each worker of a plan a running consumer.

// consumerIndex returns the index in x.consumers for the worker of a step. Workers that share a process all use the first consumer.
func (x *execution) consumerIndex(step *plan.Step) int {
	if step.Shared || x.isOneProcess() {
		return 0
	}
	return step.Worker - 1
}

// mustStart reports whether the worker of a step needs a new consumer.
func (x *execution) mustStart(step *plan.Step) bool {
	c := x.consumers[x.consumerIndex(step)]
	return c == nil || c.IsDead() || c.IsShuttingDown()
}

// locksBlockStart reports whether a stalled worker has locks for which the migrations of a new process could wait.
func (x *execution) locksBlockStart() bool {
	isStalled := slices.ContainsFunc(x.running(), func(d *delivery) bool { return d.Stop() != nil }) || x.jobs.HasStalledJob()
	return x.suite.startsProcesses() && isStalled && x.holdsLocks()
}

// consumer returns the running consumer for a delivery. After a crash it is a new one.
func (x *execution) consumer(ctx context.Context, step *plan.Step) (*consumer, error) {
	slot := x.consumerIndex(step)
	if c := x.consumers[slot]; c != nil && c.IsCutOff() && step.Verb == model.Deliver { // replace it, because it cannot reach its servers
		c.jobs.NoteFault(instance.Event{At: time.Now(), What: deliverylog.WorkerCrashed})
		c.Kill()
	}
	if !x.mustStart(step) {
		return x.consumers[slot], nil
	}
	if c := x.consumers[slot]; c != nil {
		x.Poll(ctx, func(*timeout.Stopwatch) bool { return !c.IsShuttingDown() })
	}
	if x.isOneProcess() {
		x.awaitPreviousInstance(ctx)
	}
	_, offset := x.offsetOf(step)
	c, err := x.start(ctx, slot+1, offset)
	if err == nil {
		x.consumers[slot] = c
	}
	return c, err
}

// start gives the plan one more consumer. A fault that waits for a job may hit a worker during its start. If the start then fails,
// the worker starts again, as it does in production. That ends, because each fault fires once.
func (x *execution) start(ctx context.Context, worker int, offset int64) (*consumer, error) {
	var starting *consumer
	c, err := x.acquire(ctx, offset, func(c *consumer) {
		starting = c
		x.suite.work.join(ctx, x, c, worker)
	})
	if err != nil && starting != nil && starting.jobs.HasMetFault() {
		starting.jobs.NoteFault(instance.Event{At: time.Now(), What: deliverylog.WorkerCrashed})
		return x.start(ctx, worker, offset)
	}
	if err != nil {
		return nil, err
	}
	x.usedConsumers = append(x.usedConsumers, c)
	c.Spare(x.may(playscenes.SparedProcess))
	isNew := c.execution.Load() == nil
	if isNew && x.suite.clean.needsWarmUp && offset == 0 {
		x.suite.warmUp(ctx, c)
	}
	c.execution.Store(x)
	return c, nil
}

func (x *execution) acquire(ctx context.Context, offset int64, follow func(*consumer)) (*consumer, error) {
	if x.startsAhead() {
		return x.takeAhead(ctx, follow)
	}
	return x.suite.takeConsumer(ctx, x.Lane, x.Pool, offset, follow)
}
