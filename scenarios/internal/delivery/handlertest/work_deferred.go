package handlertest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// deferredWork is the [work] of code whose handler only stores a job. Its workers may take a job and write at any time.
// One more method is in scenes_usual.go.
type deferredWork struct{ *suite }

func (deferredWork) awaitResult(ctx context.Context, x *execution) (events []deliverylog.Event, right bool, err error) {
	var progress jobs.Progress
	err = x.awaitJobs(ctx, func() (jobs.Progress, error) {
		var lookErr error
		progress, events, lookErr = x.progressOfJobs(ctx)
		return progress, lookErr
	})
	return events, progress == jobs.Done, err
}

// progressOfJobs compares the data with that of clean deliveries, at this moment.
func (x *execution) progressOfJobs(ctx context.Context) (jobs.Progress, []deliverylog.Event, error) {
	events, right, err := x.watched(ctx)
	isShort := func(e deliverylog.Event) bool { return e.What == deliverylog.ResultShort }
	if !right && !slices.ContainsFunc(events, isShort) { // waiting adds effects, and cannot remove a surplus
		return jobs.Surplus, events, err
	}
	if err == nil && right {
		right, err = x.hasEffects(ctx)
	}
	return jobs.DoneIf(right), events, err
}

func (s deferredWork) endedBy(x *execution, acknowledged time.Duration) time.Duration {
	if !x.Plan.IsFaultless() { // the job may have waited for a lease
		return x.Now()
	}
	return acknowledged + s.Config.DeferredWork
}

func (deferredWork) mayOutliveDelivery(d *delivery, stop *instance.Stop) bool {
	isCallOfCrashedWorker := stop.Remote && d.consumer.IsDead() // it may come from a job, and the delivery will not return
	return d.hasReturned.Load() || isCallOfCrashedWorker
}

// releaseFirst ends the worker, because it would take the jobs of a plan.
func (s deferredWork) releaseFirst(ctx context.Context, c *consumer) error {
	if c.HasProcesses() { // a process without a port counts as ready at once, and may still be creating its tables
		timeout.Pause(ctx, s.jobs.IdleTime())
	}
	if err := c.Close(ctx); err != nil {
		return err
	}
	jobs.OutlastStart(ctx, c.lane.Data)
	return nil
}

// join follows a consumer from its start, because it may work before its first delivery.
func (s deferredWork) join(ctx context.Context, x *execution, c *consumer, worker int) {
	x.jobConsumers.Store(c.jobs, c)
	x.jobs.Follow(ctx, c.jobs, worker, s.times.outage())
	c.execution.Store(x)
}

// idleUntilNextPlan holds the requests of the job worker until the next plan.
func (s deferredWork) idleUntilNextPlan(ctx context.Context, x *execution, c *consumer) bool {
	if x.purpose == probingConnections { // nobody knows yet when a job is done
		return false
	}
	return s.keepsJobWorkers() && x.jobs.HoldForNextPlan(ctx, c.jobs)
}

// batchesOf puts the scenes about jobs before those that break the handler.
func (s deferredWork) batchesOf(set sceneSet) [][]playscenes.Scene {
	return [][]playscenes.Scene{set.repeats, set.earlyJobs, s.jobs.Scenes(), set.faults, set.serverCrashes}
}

// prepareSearch tries no reused backends, because job workers are kept with their connections.
func (deferredWork) prepareSearch(context.Context) error { return nil }

// searchTraits calls each schedule slow, because it waits for its jobs.
func (s deferredWork) searchTraits() searchTraits {
	return searchTraits{lanes: s.lanesOfJobs(), isSlow: true}
}
