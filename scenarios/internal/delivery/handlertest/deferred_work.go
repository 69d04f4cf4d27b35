package handlertest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// deferredWork is the [work] of code whose handler only stores a job. Its workers may take a job and write at any time.
// Their [handover] is in kept_job_workers.go.
type deferredWork struct{ *suite }

func (s deferredWork) awaitResult(ctx context.Context, x *execution) (events []model.DeliveryEvent, right bool, err error) {
	err = x.awaitJobs(ctx, func() (jobs.Progress, error) {
		var err error
		events, right, err = x.watched(ctx)
		isShort := func(e model.DeliveryEvent) bool { return e.What == model.ResultShort }
		if !right && !slices.ContainsFunc(events, isShort) { // waiting adds effects, and cannot remove a surplus
			return jobs.Surplus, err
		}
		if err == nil && right {
			right, err = s.workload.hasEffects(ctx, x)
		}
		return jobs.DoneIf(right), err
	})
	return events, right, err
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

// beginClean starts a real process first, so that its start does not count as the time of a job.
func (s deferredWork) beginClean(ctx context.Context, x *execution) error {
	if !s.startsProcesses() {
		return nil
	}
	if err := x.startWorkers(ctx, 1); err != nil {
		return err
	}
	x.jobs.AwaitFirstPolls(ctx)
	return nil
}

// awaitCleanEvent gives the job of an event all of its time, until the kit knows how long jobs take.
func (s deferredWork) awaitCleanEvent(ctx context.Context, x *execution) error {
	began := time.Now()
	if s.clean.timedEvents < len(x.deliveryCounts) {
		s.clean.timedEvents++
		timeout.Pause(ctx, s.Config.DeferredWork)
		s.jobs.Takes = max(s.jobs.Takes, x.jobs.LastActivity().Sub(began))
	}
	return x.jobs.Rest(ctx)
}

// endLeakedTransaction ends none, because an open transaction may be that of a poll.
func (deferredWork) endLeakedTransaction(context.Context, *execution) {}

// scenes puts those about jobs right after the first batch.
func (s deferredWork) scenes(batches [][]playscenes.Scene) [][]playscenes.Scene {
	return slices.Insert(batches, 1, s.workload.earlyJobs(), s.jobs.Scenes())
}

// reportNoLease stays silent, because the job's lease is what matters.
func (deferredWork) reportNoLease() {}

// prepareSearch tries no reused backends, because job workers are kept with their connections.
func (deferredWork) prepareSearch(context.Context) error { return nil }

func (s deferredWork) races(ctx context.Context) ([]race, error) { return s.workload.races(ctx) }

func (s deferredWork) leavesProcessorsIdle() bool { return s.jobs.AreWaitedFor() }

// hasSlowSchedules is true, because each schedule waits for its jobs.
func (deferredWork) hasSlowSchedules() bool { return true }

// reducerFor returns nil, because a job changes the data between the requests of the racers.
func (deferredWork) reducerFor(*execution, []*delivery) *search.Reducer { return nil }
