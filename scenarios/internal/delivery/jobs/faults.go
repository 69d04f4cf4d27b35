package jobs

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The step of a delivery can name a stop of a job by its number. The fault then waits until any worker comes to that stop.

// kindOf returns the kind of a job's stop. It is empty for a stop that no plan names.
func kindOf(at *instance.Stop) string {
	r := at.Request
	if r == nil {
		isEffect := at.Name != "" || !at.Remote // a provider's request without a name is a login or a read
		if at.Point == plan.BeforeEffect && isEffect {
			return effectPrefix + at.Name
		}
		return ""
	}
	if at.Number == 0 || r.Role == proxy.Begin || r.Role == proxy.Rollback {
		return ""
	}
	if at.IsIncidental && at.Origin == instance.Portless { // each thread of the worker asks once
		return ""
	}
	return statement.Kind(r)
}

// armedDeliveries returns the deliveries whose fault still waits for a job.
func (t *Tracker) armedDeliveries() []Delivery {
	return slices.DeleteFunc(t.execution.Deliveries(), func(d Delivery) bool {
		return d.PlanStep().Point != plan.InJob || d.HasFired()
	})
}

// HasOpenFault reports whether a fault waits for a job, or has stalled one.
func (t *Tracker) HasOpenFault() bool { return len(t.armedDeliveries()) > 0 || t.HasStalledJob() }

// decide is called at each stop of the worker. It delays the stop as long as the plan needs, and returns its fault.
func (w *Worker) decide(at *instance.Stop) plan.Fault {
	t, r := w.tracker, at.Request
	armed := t.armedDeliveries()
	for seen := -1; r != nil && len(armed) > seen; armed = t.armedDeliveries() { // a delivery may begin during the hold
		seen = len(armed)
		w.holdBack(r)
	}
	w.awaitAnswer(at, armed)
	w.awaitCleanDelivery(at)
	if r != nil && !r.InTransaction {
		t.TakeSnapshot()
	}

	w.profile.mu.Lock()
	defer w.profile.mu.Unlock()
	if r != nil {
		w.pending[at] = time.Now()
	}
	if r != nil && t.mode.Purpose == LearningPolls {
		w.profile.learnRequest(at, w.number)
	}
	if at.Point == plan.AfterEffect && w.afterEffect != nil {
		return w.fireAfterEffect(at)
	}
	kind := kindOf(at)
	if kind == "" {
		return plan.NoFault
	}
	fault := w.fire(at, armed)
	if r == nil { // a request counts once its reply shows that it is no poll
		w.pass(stop{kind: kind, name: effectCalled(at.Name), isEffect: true, isCall: at.External, isRelayed: at.Relayed})
	}
	return fault
}

// fire returns the fault of the first delivery whose step names this stop. The caller holds the mutex.
func (w *Worker) fire(at *instance.Stop, armed []Delivery) plan.Fault {
	for _, d := range armed {
		step := d.PlanStep()
		switch {
		case step.FailedEffect > 0 && !w.tracker.hasFailedWork:
			if w.isAt(at, step.FailedEffect) {
				return w.failWork(at, d)
			}
		case !w.isAt(at, step.Request):
		case step.When != "":
			w.postpone(at, d)
		default:
			if fault := w.take(at, d); fault != plan.NoFault {
				return fault
			}
		}
	}
	return plan.NoFault
}

// take returns the fault of a delivery's step, unless that cannot happen here or has happened. The caller holds the mutex.
func (w *Worker) take(at *instance.Stop, d Delivery) plan.Fault {
	step := d.PlanStep()
	fault := rig.FaultAt(at, step.Fault)
	if !w.tracker.run.CanInject(fault, at) || !d.Fire() {
		return plan.NoFault
	}
	at.Aim(step)
	w.noteFault(at, step.Fault)
	return fault
}

// noteFault needs the mutex.
func (w *Worker) noteFault(at *instance.Stop, fault plan.Fault) {
	if fault == plan.Stall {
		w.stalledAt = time.Now()
		return
	}
	w.failedAt = time.Now()
	w.goesFirst = fault == plan.ServerError || fault == plan.EffectRequestLost
	if fault == plan.EffectRequestLost {
		w.failedWork = at
	}
	if fault == plan.ContextCancelled && !w.process.instance.HasProcesses() {
		go w.exitWhenIdle()
	}
}

// failWork is for [plan.Step.FailedEffect]. From here on, the step's number counts the stops after that failure. The caller holds the mutex.
func (w *Worker) failWork(at *instance.Stop, d Delivery) plan.Fault {
	t := w.tracker
	t.hasFailedWork = true
	t.passedBeforeFailure = len(t.passed)
	if d.PlanStep().Fault == plan.NoFault {
		d.Fire()
	}
	w.noteFault(at, plan.EffectRequestLost)
	return rig.FaultAt(at, plan.EffectRequestLost)
}

// postpone lets the fault wait for the reply to a request, or for the end of an effect. Each worker's claim waits so, and the one that
// finds the job gets the fault. The caller holds the mutex.
func (w *Worker) postpone(at *instance.Stop, d Delivery) {
	if at.Request == nil {
		w.afterEffect = d
		return
	}
	at.AfterReply(func(later *instance.Stop) plan.Fault {
		w.profile.mu.Lock()
		defer w.profile.mu.Unlock()
		if w.idlePolls[at.Request.Connection] == at {
			return plan.NoFault
		}
		return w.take(later, d)
	})
}

// fireAfterEffect needs the mutex.
func (w *Worker) fireAfterEffect(at *instance.Stop) plan.Fault {
	d := w.afterEffect
	w.afterEffect = nil
	at.LosesReply = at.External && d.PlanStep().When == plan.During
	return w.take(at, d)
}

// exitWhenIdle ends a worker in the test's process after its shutdown. No function of it returns, so only its silence shows that it
// has finished its jobs and their marks.
func (w *Worker) exitWhenIdle() {
	i, p := w.process.instance, w.profile
	for !i.IsDead() {
		timeout.Pause(i.Env.Alive, timeout.CheckEvery)
		isIdle := rig.Locked(&p.mu, func() bool {
			silence := min(time.Since(w.movedAt), time.Since(w.failedAt))
			return silence > batchedMarkDelay+2*p.longestWork
		})
		if isIdle {
			i.Kill()
		}
	}
}

func effectCalled(name string) string {
	if name == "" {
		return "its effect"
	}
	return "its effect " + name
}

// isAt reports whether a stop has this number. The numbers count the stops of clean jobs, and then those of a takeover. The caller
// holds the mutex.
func (w *Worker) isAt(at *instance.Stop, number int) bool {
	p, t := w.profile, w.tracker
	expected, passed := p.stops, t.passed
	switch {
	case len(expected) == 0: // see [Profile.learnRecovery]
		expected = p.takeover
	case t.hasFailedWork:
		expected, passed = p.afterFailure, t.passedSinceFailure()
	case number > len(expected) && t.passedBeforePause > 0:
		number -= len(expected)
		expected, passed = p.takeover, passed[t.passedBeforePause:]
	}
	if number < 1 || number > len(expected) {
		return false
	}
	if at.Request != nil && p.isPrivatePop(at.Request) {
		return false
	}
	earlier, kind := expected[:number-1], expected[number-1].kind
	missing := countOf(earlier, kind) - countOf(passed, kind)
	if kindOf(at) != kind || missing < 0 || missing > t.twinsUnderWay(at) {
		return false
	}
	if len(earlier) == 0 || !p.mayBePoll(kind) {
		return true
	}

	// A poll has the same kind. So the worker has to be in a job, and past all earlier stops.
	commitsPoll := at.Request.Role == proxy.Commit && !w.inJob[at.Request.Connection]
	if len(w.jobs) == 0 || commitsPoll {
		return false
	}
	return !slices.ContainsFunc(earlier, func(s stop) bool { return countOf(passed, s.kind) < countOf(earlier, s.kind) })
}

// twinsUnderWay counts the unanswered requests of a stop's kind, as when two workers take one job at once. It needs the mutex.
func (t *Tracker) twinsUnderWay(at *instance.Stop) (n int) {
	kind := kindOf(at)
	for _, w := range t.workers {
		for other := range w.pending {
			if other != at && kindOf(other) == kind && !t.profile.mayBePoll(kind) && !w.process.instance.IsDead() {
				n++
			}
		}
	}
	return n
}

// Resume lets the stalled jobs go on, in the order in which they stalled. The first one gets the fault.
func (t *Tracker) Resume(ctx context.Context, fault plan.Fault) (err error) {
	for i, w := range t.stalledInOrder(fault) {
		if i > 0 {
			err = cmp.Or(err, t.Rest(ctx))
		}
		if lease := t.profile.lease; lease > 0 && lease <= shortLease { // it may have ended in real time
			t.execution.LogForAll(deliverylog.TimePasses, "")
		}
		for w.isStalled() {
			w.call.Step(rig.FaultAt(w.call.Stop(), fault))
			fault = plan.NoFault
		}
	}
	return err
}

// stalledInOrder also notes that the first of these workers is about to meet a fault.
func (t *Tracker) stalledInOrder(fault plan.Fault) []*Worker {
	stalled := t.stalledWorkers()
	t.profile.mu.Lock()
	defer t.profile.mu.Unlock()
	slices.SortFunc(stalled, func(a, b *Worker) int { return a.stalledAt.Compare(b.stalledAt) })
	if len(stalled) > 0 && fault != plan.NoFault {
		stalled[0].failedAt = time.Now()
		stalled[0].failedAfterStall = true
		if fault == plan.ContextCancelled && !stalled[0].process.instance.HasProcesses() {
			go stalled[0].exitWhenIdle()
		}
	}
	return stalled
}
