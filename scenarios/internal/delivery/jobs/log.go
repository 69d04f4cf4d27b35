package jobs

import (
	"cmp"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file writes the requests, effects and faults of jobs into the log.

// firstJobNumber keeps the numbers of jobs in a log apart from those of deliveries.
const firstJobNumber = 1001

// IsOfJob reports whether an event has happened in a job.
func IsOfJob(e deliverylog.Event) bool { return e.Delivery >= firstJobNumber }

// logEvent logs what package instance has seen of the worker, apart from its polls.
func (w *Worker) logEvent(e instance.Event) {
	t, r := w.tracker, e.Stop.Request
	hasDelivery := t.hasDelivery()
	isBesideDelivery := len(t.runningDeliveries()) > 0
	if e.What == deliverylog.WorkerCrashed {
		w.process.NoteFault(e)
		t.execution.LogCrash(e.Stop.Call.Instance, e.Detail)
		return
	}

	w.profile.mu.Lock()
	defer w.profile.mu.Unlock()
	if r != nil {
		w.latestMessage = cmp.Or(t.messageIn(r), w.latestMessage)
	}
	if r != nil && statement.MayBlock(r) { // it was sent before there was a job
		e.At = time.Now()
	}
	switch {
	case e.What == deliverylog.Statement && !w.noteReply(e.Stop, hasDelivery, isBesideDelivery):
		t.run.Mu.Lock()
		defer t.run.Mu.Unlock()
		t.run.SkipStatement(e.Stop)
	case !hasDelivery: // a log begins with a delivery
	case e.What == deliverylog.Retried: // the next poll is no retry
	case e.What == deliverylog.Statement || e.What == deliverylog.WaitsForLock:
		w.log(w.latestMessage, e)
	case e.Stop.Fault == plan.NoFault && len(w.jobs) == 0: // a poll has met the fault of a delivery
	case w.hasAbandoned(e): // the end of its context excuses no repeat
	default:
		w.logForEachJob(e)
		if e.What == deliverylog.ServerError && e.Stop == w.failedWork {
			w.logForEachJob(instance.Event{At: e.At, What: deliverylog.WorkRefused})
		}
	}
}

// hasAbandoned reports whether an event only shows that a client has given its request up at the shutdown.
func (w *Worker) hasAbandoned(e instance.Event) bool {
	i := w.process.instance
	isLost := e.What == deliverylog.LostRequest || e.What == deliverylog.LostReply
	hasEndedContext := i.IsShuttingDown() && !i.HasProcesses()
	return isLost && e.Stop.Reply.Broken == "" && hasEndedContext
}

// jobNumber returns the number of this worker's job for a message. A new job begins in the log. The caller holds the mutex.
func (w *Worker) jobNumber(message int, at time.Time) int {
	w.latestMessage = message
	if number := w.jobs[message]; number > 0 {
		return number
	}
	w.jobs[message] = firstJobNumber + w.tracker.loggedJobs
	w.tracker.loggedJobs++
	w.log(message, instance.Event{At: at, What: deliverylog.JobBegins})
	if w.outage != "" {
		w.log(message, instance.Event{At: at, What: deliverylog.NetworkBroken, Detail: w.outage})
	}
	if w.process.instance.IsShuttingDown() {
		w.log(message, instance.Event{At: at, What: deliverylog.ContextEnded})
	}
	return w.jobs[message]
}

// log adds an event to the job for a message. The caller holds the mutex.
func (w *Worker) log(message int, e instance.Event) {
	run := w.tracker.run
	if e.At.Before(w.loggedAt) { // a job has to begin before its other events
		e.At = w.loggedAt
	}
	if w.jobs[message] == 0 {
		w.loggedAt = e.At
	}
	job := deliverylog.Event{Message: message, Delivery: w.jobNumber(message, e.At), Worker: w.number}
	e.Detail = w.tracker.messages.Anonymous(e.Detail)

	run.Mu.Lock()
	defer run.Mu.Unlock()
	run.AddStop(job, e)
	added := &run.Events[len(run.Events)-1]
	added.At = max(added.At, run.Events[0].At) // a slow poll may be older than the first delivery
}

// logForEachJob is for a fault, because the kit cannot always tell which job of the worker it has hit. The caller holds the mutex.
func (w *Worker) logForEachJob(e instance.Event) {
	w.noteMove()
	latest := w.latestMessage
	for message := 1; message <= len(w.tracker.messages.All); message++ {
		if w.jobs[message] > 0 || message == latest {
			w.log(message, e)
		}
	}
	w.latestMessage = latest
}

// NoteFault tells the jobs of a process what has happened to all of it, such as a crash.
func (p *Process) NoteFault(e instance.Event) {
	w := p.Worker()
	if w == nil {
		return
	}
	hasDelivery := w.tracker.hasDelivery()
	w.profile.mu.Lock()
	defer w.profile.mu.Unlock()
	isAimedAtJob := e.Stop != nil && e.Stop.Call == w.call && e.Stop.Fault != plan.NoFault
	if hasDelivery && (len(w.jobs) > 0 || isAimedAtJob) {
		w.logForEachJob(e)
	}
	if e.What == deliverylog.NetworkBroken {
		w.outage = e.Detail
	}
}

// closeJobsInLog lets the second delivery begin new jobs in the log, if the job of the first one has ended without a fault. A later
// fault then excuses no repeat.
func (t *Tracker) closeJobsInLog() {
	p := t.profile
	if !p.hasJobs() || p.hasEvents() {
		return
	}
	if len(t.execution.Deliveries()) != 1 || t.hasBrokenJob() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopsPerJob == 0 || len(t.passed) < p.stopsPerJob {
		return
	}
	for _, w := range t.workers {
		clear(w.jobs)
	}
}

// Counter counts the effects of the job for a message. Zero stands for the message of the worker's latest job.
func (w *Worker) Counter(message int) observe.Counter {
	p, run := w.profile, w.tracker.run
	p.mu.Lock()
	defer p.mu.Unlock()
	message = cmp.Or(message, w.latestMessage)
	w.latestMessage = message
	return observe.Counter{
		Harness:   p.rig.Harness,
		Namespace: run.Lane.Namespace,
		Message:   message,
		Keys:      &run.Keys,
		Names:     &p.rig.Names,
		Called:    &p.rig.Called,
		At:        w.call.At,
		Log: func(e instance.Event) {
			p.mu.Lock()
			defer p.mu.Unlock()
			w.noteMove()
			w.log(message, e)
		},
	}
}
