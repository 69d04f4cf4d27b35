package jobs

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// This file follows the jobs of clean deliveries, which show how long a job takes.

// BeginClean says that the oracle takes the result of this plan for the right one. A real process starts first, so that its start
// does not count as the time of a job.
func (t *Tracker) BeginClean(ctx context.Context) error {
	if t.profile.hasJobs() && t.profile.test.StartsProcesses() {
		if err := t.execution.StartWorkers(ctx, 1); err != nil {
			return err
		}
		t.AwaitFirstPolls(ctx)
	}
	t.teachesOracle.Store(true)
	return nil
}

// AwaitCleanEvent waits for the job of one event. Each event of the first story gets all of DeferredWork, so that the kit
// learns how long jobs take.
func (t *Tracker) AwaitCleanEvent(ctx context.Context) error {
	p := t.profile
	if p.hasJobs() && p.timedEvents < len(t.messages.All) {
		p.timedEvents++
		began := time.Now()
		timeout.Pause(ctx, p.deferredWork())
		p.Takes = max(p.Takes, t.LastActivity().Sub(began))
	}
	return t.Rest(ctx)
}

// NoteResults says that the results of all jobs are there, so that only the claim is worth a wait.
func (t *Tracker) NoteResults() { t.hasResults = true }
