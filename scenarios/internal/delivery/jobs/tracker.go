package jobs

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Tracker follows the jobs of one plan.
type Tracker struct {
	profile   *Profile
	run       *rig.Run
	execution Execution
	messages  *observe.Messages
	mode      Mode

	breaksClaim   bool // the plan has a fault at the first stop of a job
	teachesOracle atomic.Bool
	snapshots     atomic.Pointer[snapshots] // nil: the jobs take none

	// The mutex of the profile guards the next fields.
	workers             []*Worker
	loggedJobs          int
	passed              []stop     // by the jobs so far
	passedBeforePause   int        // how many of them came before time first passed
	hasFailedWork       bool       // see [plan.Step.FailedEffect]
	passedBeforeFailure int        // how many stops came before that
	hasAckedInVain      bool       // see [Tracker.noteAck]
	lastActivity        time.Time  // when something last happened that may give a worker a job
	isFrozen            bool       // see [Tracker.Freeze]
	ownersMaySend       kindFilter // although they are frozen

	// Only the goroutine of the plan uses the rest.
	highestMessage   int  // that a delivery has had
	mayNeedSweep     bool // time has passed since the workers were last at rest
	skipsSweeper     bool // no worker starts after the present pause; see [Tracker.Sweep]
	isInClockStep    bool // the plan has asked for the present pause
	hasAgedBrokenJob bool // see [wait.endLeases]
	hasLooked        bool // whether the jobs are done
	areDone          bool // at the last look, and no delivery has begun since
	hasResults       bool // see [Tracker.NoteResults]
	hasKeptWorker    bool
	jobWait          playscenes.JobWait
}

// Track begins to follow the jobs of a run.
func (p *Profile) Track(run *rig.Run, x Execution, messages *observe.Messages, m Mode) *Tracker {
	breaksClaim := slices.ContainsFunc(run.Plan.Steps, func(step plan.Step) bool {
		return step.Point == plan.InJob && step.Request == 1
	})
	return &Tracker{profile: p, run: run, execution: x, messages: messages, mode: m, breaksClaim: breaksClaim}
}

// BreaksClaim reports whether the plan has a fault at the first stop of a job. It needs new workers, because the blocking claim of a
// kept one is at the server already.
func (t *Tracker) BreaksClaim() bool { return t.breaksClaim }

// HasKeptWorker reports whether the plan has a job worker that an earlier plan has used.
func (t *Tracker) HasKeptWorker() bool { return t.hasKeptWorker }

// NoteDelivery is for a delivery that is about to begin.
func (t *Tracker) NoteDelivery(message int) {
	t.closeJobsInLog()
	t.highestMessage = max(t.highestMessage, message)
	t.areDone = false
}

// NoteReturn is for a delivery that has returned, with its requests. It may have stored a job.
func (t *Tracker) NoteReturn(delivery *instance.Call) {
	if !t.profile.hasJobs() {
		return
	}
	if !t.profile.pollsRarely() || slices.ContainsFunc(delivery.Trace(), search.MayHaveWritten) {
		t.noteActivity()
	}
}

// noteActivity notes that a worker may find a job now.
func (t *Tracker) noteActivity() {
	t.profile.mu.Lock()
	defer t.profile.mu.Unlock()
	t.lastActivity = time.Now()
}

// LastActivity is when a job last moved, or a delivery may have stored one.
func (t *Tracker) LastActivity() time.Time {
	return rig.Locked(&t.profile.mu, func() time.Time { return t.lastActivity })
}

// stopsSoFar counts the requests and effects of the plan's jobs.
func (t *Tracker) stopsSoFar() int {
	return rig.Locked(&t.profile.mu, func() int { return len(t.passed) })
}

// hasBrokenJob reports whether a job has met a fault.
func (t *Tracker) hasBrokenJob() bool {
	t.run.Mu.Lock()
	defer t.run.Mu.Unlock()
	return slices.ContainsFunc(t.run.Events, func(e deliverylog.Event) bool { return IsOfJob(e) && e.What.IsFault() })
}

func (t *Tracker) allWorkers() []*Worker {
	return rig.Locked(&t.profile.mu, func() []*Worker { return slices.Clone(t.workers) })
}

func (t *Tracker) liveWorkers() []*Worker {
	return slices.DeleteFunc(t.allWorkers(), func(w *Worker) bool { return w.call.IsOver() })
}

func (t *Tracker) stalledWorkers() []*Worker {
	return slices.DeleteFunc(t.liveWorkers(), func(w *Worker) bool { return !w.isStalled() })
}

// HasStalledJob reports whether a job stands still.
func (t *Tracker) HasStalledJob() bool { return len(t.stalledWorkers()) > 0 }

// holdsLocks reports whether a worker has a transaction open.
func (t *Tracker) holdsLocks() bool {
	return slices.ContainsFunc(t.allWorkers(), func(w *Worker) bool { return w.process.instance.InTransaction() })
}

func (t *Tracker) runningDeliveries() []Delivery {
	return slices.DeleteFunc(t.execution.Deliveries(), func(d Delivery) bool { return d.HandlerCall().IsOver() })
}

func (t *Tracker) hasDelivery() bool { return len(t.execution.Deliveries()) > 0 }

// messageIn returns the number of the message whose id a request carries, or zero.
func (t *Tracker) messageIn(r *proxy.Request) int {
	carries := func(id string) bool {
		return slices.ContainsFunc(envelope.OnWire(id), func(form []byte) bool { return r.Index(form) >= 0 })
	}
	for i, m := range t.messages.All {
		if carries(m.ID) {
			return i + 1
		}
	}
	if thing := t.messages.Entity; thing != "" && carries(thing) { // all events are about it
		return 1
	}
	return 0
}
