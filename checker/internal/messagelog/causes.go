package messagelog

import (
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file says which causes a delivery has met. The rows of the table and the accepted cells rest on that.

// Causes is a set, in the order of [model.Causes].
type Causes []model.Cause

// Include reports whether the set has all of the others.
func (c Causes) Include(others ...model.Cause) bool {
	return !slices.ContainsFunc(others, func(other model.Cause) bool { return !slices.Contains(c, other) })
}

func (c Causes) with(more ...model.Cause) Causes {
	return slices.DeleteFunc(model.Causes(), func(cause model.Cause) bool {
		return !slices.Contains(c, cause) && !slices.Contains(more, cause)
	})
}

// CausesOf returns what one delivery of the message has met. Only another delivery of the same message makes a race.
func (m *Message) CausesOf(d *Delivery) Causes {
	met := faultsIn(d.Events, m.Facts)
	if d.MayHaveFailedToConnect() {
		met = met.with(model.StoreError)
	}
	if d.outlastsLease(m) {
		met = met.with(model.ExpiredLease)
	}
	if slices.ContainsFunc(m.InOrder(), d.racesWith) {
		met = met.with(model.Race)
	}
	return met
}

// MayHaveFailedToConnect reports whether a request of the delivery may have failed before it reached the proxy, and so the log.
func (d *Delivery) MayHaveFailedToConnect() bool {
	isCutOff := d.CutOff != Never && !d.IsJob // a job is also cut off by a pause
	return isCutOff || d.mayHaveDeadConnection
}

// Crashes returns when a worker has died.
func (f *Facts) Crashes() (times []time.Duration) {
	for _, e := range f.Log.Events {
		if causeOf(e, nil, f) == model.CrashedWorker {
			times = append(times, e.At)
		}
	}
	return times
}

// CausesIn returns what the deliveries of a whole log have met.
func CausesIn(l *deliverylog.Log) Causes {
	met := faultsIn(l.Events, FactsOf(l))
	if l.OfRelay() {
		return met
	}
	var deliveries []*Delivery
	for _, m := range Read(l) {
		for _, d := range m.InOrder() {
			if d.outlastsLease(m) {
				met = met.with(model.ExpiredLease)
			}
			if slices.ContainsFunc(deliveries, d.wasSeenRacing) {
				met = met.with(model.Race)
			}
			deliveries = append(deliveries, d)
		}
	}
	return met
}

// racesWith ignores one worker's batch. It also ignores a job beside a delivery, because the log has no end for a job.
func (d *Delivery) racesWith(other *Delivery) bool {
	return d.Worker != other.Worker && d.IsJob == other.IsJob && d.Overlaps(other)
}

// wasSeenRacing is [Delivery.racesWith], but it ends a job with its last step.
func (d *Delivery) wasSeenRacing(other *Delivery) bool {
	return d.racesWith(other) && (!d.IsJob || (d.Begun < other.lastStepAt() && other.Begun < d.lastStepAt()))
}

func (d *Delivery) lastStepAt() time.Duration {
	for _, e := range slices.Backward(d.Events) {
		if e.What == deliverylog.Statement || e.What == deliverylog.Continues || e.What.IsFault() {
			return e.At
		}
	}
	return d.Begun
}

// faultsIn returns the causes that single events show. A worker that dies or shuts down also loses its requests, and that is no
// error of the store.
func faultsIn(events []deliverylog.Event, facts *Facts) (met Causes) {
	stoppedBy := map[int]model.Cause{} // by worker
	for i, e := range events {
		cause := causeOf(e, events[i+1:], facts)
		switch {
		case e.What == deliverylog.Delivered, e.What == deliverylog.LoopStarted:
			delete(stoppedBy, e.Worker)
		case e.What == deliverylog.JobBegins && stoppedBy[e.Worker] == model.CrashedWorker: // a worker that shuts down may still take a job
			delete(stoppedBy, e.Worker)
		case cause == model.CrashedWorker, cause == model.Shutdown:
			stoppedBy[e.Worker] = cause
			met = met.with(cause)
		case cause != "" && (stoppedBy[e.Worker] == "" || e.What == deliverylog.ServerCrashed):
			met = met.with(cause)
		}
	}
	return met
}

// causeOf is empty for an event that shows no cause.
func causeOf(e deliverylog.Event, later []deliverylog.Event, facts *Facts) model.Cause {
	if e.Detail == deliverylog.EndOfTest {
		return ""
	}
	switch e.What {
	case deliverylog.WorkerCrashed:
		return model.CrashedWorker
	case deliverylog.ContextEnded:
		return model.Shutdown
	case deliverylog.EffectFails, deliverylog.NeverWorks, deliverylog.WorkRefused:
		return model.FailedWork
	case deliverylog.EffectPanics:
		if facts.Has(deliverylog.SurvivesPanics) {
			return model.FailedWork
		}
		return model.CrashedWorker
	case deliverylog.NetworkBroken, deliverylog.ServerCrashed:
		return model.StoreError
	case deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply, deliverylog.ServerError:
		return causeOfBrokenRequest(e, later)
	}
	return ""
}

func causeOfBrokenRequest(fault deliverylog.Event, later []deliverylog.Event) model.Cause {
	isRefusedWork := fault.What == deliverylog.ServerError && nextOfDelivery(fault, later) == deliverylog.WorkRefused // the store itself is fine
	if IsOfProvider(fault.Detail) || isRefusedWork {
		return model.FailedWork
	}
	return model.StoreError
}

func nextOfDelivery(e deliverylog.Event, later []deliverylog.Event) deliverylog.Step {
	for _, next := range later {
		if next.Message == e.Message && next.Delivery == e.Delivery {
			return next.What
		}
	}
	return ""
}

// outlastsLease reports whether the kit has let the lease end under a delivery that was at work. A delivery that only waits for
// another one's claim has no lease.
func (d *Delivery) outlastsLease(m *Message) bool {
	leaseEnd := d.LeaseEnd(m.Facts.Log.Lease)
	return slices.ContainsFunc(m.Facts.Pauses, func(end time.Duration) bool {
		if end <= d.Begun || end > d.stopped() {
			return false
		}
		if d.IsJob { // its lease is not the handler's
			return d.isHeldAt(end)
		}
		return end > leaseEnd && (d.isHeldAt(end) || d.mayHaveWrittenBy(end))
	})
}

func (d *Delivery) isHeldAt(at time.Duration) (isHeld bool) {
	for _, e := range d.Events {
		switch {
		case e.At > at:
			return isHeld
		case e.What == deliverylog.StandsBefore, e.What == deliverylog.StandsAfter, e.What == deliverylog.LateRequest:
			isHeld = true
		case e.What == deliverylog.Continues:
			isHeld = false
		}
	}
	return isHeld
}

func (d *Delivery) mayHaveWrittenBy(at time.Duration) bool {
	return slices.ContainsFunc(d.Events, func(e deliverylog.Event) bool {
		return e.At <= at && (&Step{Event: e}).MayWrite()
	})
}

// MayWrite reports whether a request may have left a record or a lock. Unlike [Step.IsChange], it is true whenever the
// log leaves that open: the reply is lost, or a script or a function hides what it does.
func (e *Step) MayWrite() bool {
	if !e.IsRequest() || e.ControlsTransaction() {
		return false
	}
	isSingle := e.IsSingle()
	isDiscarded := strings.Contains(e.Reply(), "error EXECABORT")
	if isDiscarded || (isSingle && e.HasFailed()) {
		return false
	}
	if e.IsSQL() {
		changedNothing := e.IsAnswered() && e.IsNoOpWrite()
		selectsFromTable := e.Verb() == "SELECT" && e.HasWord("FROM") && !selectsFromFunction.MatchString(e.Request())
		onlyReads := selectsFromTable && !e.HasWord("FOR")
		return !isSingle || (!changedNothing && !onlyReads)
	}
	isConditional := strings.HasSuffix(e.Verb(), "NX") || e.HasWord("NX")
	wasRefused := isConditional && e.IsAnswered() && e.FoundNothing()
	if isSingle && wasRefused {
		return false
	}
	return slices.ContainsFunc(strings.Split(e.Request(), "; "), func(command string) bool {
		verb, _ := RedisCommand(command)
		return !ReadsRedis.MatchString(strings.ToUpper(verb))
	})
}

// deadConnections follows the workers whose connections have ended. The pool of such a worker hands a dead connection to a later
// delivery, whose request then fails before any proxy sees it.
type deadConnections struct {
	mayHave       map[int]bool // by worker
	serverCrashed bool         // the value for a worker that the map lacks
}

func (c *deadConnections) note(e *deliverylog.Event) {
	switch e.What {
	case deliverylog.ServerCrashed:
		clear(c.mayHave)
		c.serverCrashed = true
	case deliverylog.NetworkBroken:
		c.mayHave[e.Worker] = true
	case deliverylog.WorkerCrashed, deliverylog.ReconnectOverdue:
		c.mayHave[e.Worker] = false
	}
}

func (c *deadConnections) mayBeIn(worker int) bool {
	mayHave, isKnown := c.mayHave[worker]
	return mayHave || (!isKnown && c.serverCrashed)
}

// noteAcknowledged takes a worker for healed once a later delivery has got replies and has succeeded.
func (c *deadConnections) noteAcknowledged(d *Delivery) {
	last, hasSent := d.Last(deliverylog.Statement)
	request := Step{Event: last}
	isAnswered := hasSent && request.IsAnswered()
	if d.mayHaveDeadConnection && d.CutOff == Never && isAnswered {
		c.mayHave[d.Worker] = false
	}
}
