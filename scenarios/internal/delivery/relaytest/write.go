package relaytest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// writer is a process that writes one event at a time.
type writer struct {
	*process
	write adapters.Writer
}

// idleWriter returns a writer that has no call in progress, and opens one if necessary. It returns nil after an error.
func (x *execution) idleWriter(ctx context.Context) *writer {
	at := slices.IndexFunc(x.writers, func(w *writer) bool { return w.Call.IsOver() })
	if at >= 0 && !x.writers[at].IsDead() {
		return x.writers[at]
	}
	if at < 0 {
		at = len(x.writers)
	}
	p := x.open(ctx, x.relayCount()+at+1)
	if p == nil {
		return nil
	}
	x.Mu.Lock()
	x.All = append(x.All, p)
	x.Mu.Unlock()
	write, err := x.Loop.OpenWriter(p.env())
	x.Check("open the writer", err)
	if err != nil {
		return nil
	}
	if at < len(x.writers) {
		x.writers[at] = &writer{p, write} // in place of a dead one
	} else {
		x.writers = append(x.writers, &writer{p, write})
	}
	return x.writers[at]
}

// writing follows one call of a writer. The mutex of the execution guards it.
//
// The event's commit is the first COMMIT after a write with its id, or that write itself if the writer has no transaction open.
type writing struct {
	execution    *execution
	writer       *writer
	event        *event
	step         plan.Step
	openSessions map[uint32]bool // the sessions with a transaction
	hasWrittenID bool            // a statement had the event's id
	commit       *instance.Stop  // the latest attempt
}

func (x *execution) write(ctx context.Context, e *event, step plan.Step) {
	e.followsLongFault = x.hasPaused
	e.faultsBeforeWrite = rig.Locked(&x.Mu, func() int { return x.faultsFired })
	if e.call != nil || x.Err(ctx) != nil {
		return
	}
	by := x.idleWriter(ctx)
	if by == nil {
		return
	}
	w := &writing{execution: x, writer: by, event: e, step: step, openSessions: map[uint32]bool{}}
	script := instance.Script{Decide: w.decide, Log: w.log, Returned: w.returned}
	x.Mu.Lock()
	x.Go(ctx, by.Program, w.deliveryEvent(deliverylog.Delivered, e.key), script, func(ctx context.Context) error { return by.write(ctx, e.Event) })
	e.call = by.Call
	x.Mu.Unlock()
	x.settle(ctx, e)
}

func (w *writing) deliveryEvent(what deliverylog.Step, detail string) deliverylog.Event {
	e := w.writer.step(w.event, what)
	e.Delivery, e.Detail = 1, detail
	return e
}

// decide gives the step's fault to the first attempt to commit the event.
func (w *writing) decide(s *instance.Stop) plan.Fault {
	w.execution.Mu.Lock()
	defer w.execution.Mu.Unlock()
	r := s.Request
	hasID := r.Role == proxy.Statement && slices.ContainsFunc(w.event.names, func(name []byte) bool { return r.Index(name) >= 0 })
	if hasID {
		w.hasWrittenID = true
	}
	isExplicitCommit := w.hasWrittenID && r.Role == proxy.Commit
	isAutocommit := hasID && len(w.openSessions) == 0
	if !isExplicitCommit && !isAutocommit {
		return plan.NoFault
	}
	if !w.event.committedAt.IsZero() {
		return plan.NoFault
	}
	isRetry := w.commit != nil
	w.commit = s
	if isRetry || w.step.Point == plan.AfterCommit {
		return plan.NoFault
	}
	return w.step.Fault
}

func (w *writing) log(e instance.Event) {
	if w.note(e) && w.step.Point == plan.AfterCommit {
		w.execution.Log(w.deliveryEvent(deliverylog.WorkerCrashed, ""))
		w.writer.Kill()
	}
}

// note logs a request, and reports whether it has committed the event.
func (w *writing) note(e instance.Event) bool {
	x := w.execution
	x.Mu.Lock()
	defer x.Mu.Unlock()
	x.AddStop(w.deliveryEvent("", ""), e)
	if e.What != deliverylog.Statement {
		return false
	}
	reply := e.Stop.Reply
	if reply.InTransaction {
		w.openSessions[e.Stop.Request.Session] = true
	} else {
		delete(w.openSessions, e.Stop.Request.Session)
	}
	succeeded := reply.Executed && !reply.Failed && reply.Summary != "ROLLBACK"
	switch {
	case e.Stop != w.commit || !succeeded || reply.InTransaction:
		return false
	case reply.Lost && x.hasClockStep():
		x.Add(w.deliveryEvent(deliverylog.CommitUnknown, ""))
		return false
	case reply.Lost:
		x.Failure = x.Errorf("your writer did not wait for the reply to its commit, so the kit cannot tell whether the event exists; give it a longer timeout in the test")
		return false
	}
	w.event.committedAt = time.Now()
	x.hasPolled = false
	x.Add(w.deliveryEvent(deliverylog.EventCommitted, ""))
	x.noteProgress()
	return true
}

func (w *writing) returned(err error) {
	x := w.execution
	if err != nil {
		x.Log(w.deliveryEvent(deliverylog.HandlerError, err.Error()))
	} else {
		x.Log(w.deliveryEvent(deliverylog.Acknowledged, ""))
	}
	switch {
	case x.isLearned:
	case err != nil:
		x.Fail("your writer fails although nothing is broken, so check the set-up of the test: %w", err)
	case rig.Locked(&x.Mu, func() bool { return w.event.committedAt.IsZero() }):
		x.Fail("your writer returned without committing the event's ID; write e.ID or e.Body through the database that it gets, and commit before it returns")
	}
}

// lockWaitTimeout is when a writer is taken to wait for a stalled one, although the server knows no lock.
const lockWaitTimeout = 2 * time.Second

// settle waits until a write has ended, is stalled, or waits for a stalled one.
func (x *execution) settle(ctx context.Context, e *event) {
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		if e.call.State() == instance.Parked || e.call.IsOver() {
			return true
		}
		if x.hasStalledWriter() && (w.Total > lockWaitTimeout || e.call.WaitsForLock(ctx)) {
			x.Mu.Lock()
			e.blocked = true
			x.Mu.Unlock()
			return true
		}
		if w.Total > timeout.OfCall {
			x.Fail("your writer did not return within %v", timeout.OfCall)
		}
		return false
	})
}

func (x *execution) hasStalledWriter() bool {
	return slices.ContainsFunc(x.writers, func(w *writer) bool { return w.Call.State() == instance.Parked })
}

func (x *execution) finish(ctx context.Context, e *event, f plan.Fault) {
	if e.call != nil { // a shrunk plan may lack the write
		e.call.Continue(f)
		x.settle(ctx, e)
	}
}

// finishAll lets all stalled writers go on. It needs several rounds if a writer stalls only after another one has released its lock.
func (x *execution) finishAll(ctx context.Context) {
	for x.Err(ctx) == nil && slices.ContainsFunc(x.writers, func(w *writer) bool { return !w.Call.IsOver() }) {
		for _, e := range x.events {
			x.finish(ctx, e, plan.NoFault)
		}
	}
}
