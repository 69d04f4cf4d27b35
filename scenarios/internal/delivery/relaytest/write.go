package relaytest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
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

// idleWriter returns nil after an error.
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
	if x.Check("open the writer", err); err != nil {
		return nil
	}
	x.writers = slices.Replace(x.writers, at, min(at+1, len(x.writers)), &writer{p, write})
	return x.writers[at]
}

// writing follows one call of a writer. The mutex of the execution guards it.
//
// The event's commit is the first COMMIT after a write with its id, or that write itself if the writer has no transaction open.
type writing struct {
	of     *execution
	by     *writer
	event  *event
	step   plan.Step
	open   map[uint32]bool // the sessions with a transaction
	named  bool
	commit *instance.Stop // the latest attempt
}

func (x *execution) write(ctx context.Context, e *event, step plan.Step) {
	if e.call != nil || x.Err(ctx) != nil {
		return
	}
	by := x.idleWriter(ctx)
	if by == nil {
		return
	}
	w := &writing{of: x, by: by, event: e, step: step, open: map[uint32]bool{}}
	script := instance.Script{Decide: w.decide, Log: w.log, Returned: w.returned}
	x.Mu.Lock()
	x.Go(ctx, by.Program, w.logged(model.Delivered, e.key), script, func(ctx context.Context) error { return by.write(ctx, e.Event) })
	e.call = by.Call
	x.Mu.Unlock()
	x.settle(ctx, e)
}

func (w *writing) logged(what model.DeliveryStep, detail string) model.DeliveryEvent {
	e := w.by.step(w.event, what)
	e.Delivery, e.Detail = 1, detail
	return e
}

func (w *writing) decide(s *instance.Stop) plan.Fault {
	w.of.Mu.Lock()
	defer w.of.Mu.Unlock()
	r := s.Request
	names := r.Role == proxy.Statement && slices.ContainsFunc(w.event.names, func(name []byte) bool { return r.Index(name) >= 0 })
	w.named = w.named || names
	if commits := w.named && r.Role == proxy.Commit || names && len(w.open) == 0; !commits || !w.event.committedAt.IsZero() {
		return plan.NoFault
	}
	isRetry := w.commit != nil
	if w.commit = s; isRetry || w.step.Point == plan.AfterCommit {
		return plan.NoFault
	}
	return w.step.Fault
}

func (w *writing) log(e instance.Event) {
	if w.note(e) && w.step.Point == plan.AfterCommit {
		w.of.Log(w.logged(model.WorkerCrashed, ""))
		w.by.Kill()
	}
}

// note logs a request, and reports whether it has committed the event.
func (w *writing) note(e instance.Event) bool {
	x := w.of
	x.Mu.Lock()
	defer x.Mu.Unlock()
	if x.AddStop(w.logged("", ""), e); e.What != model.Statement {
		return false
	}
	reply := e.Stop.Reply
	if w.open[e.Stop.Request.Session] = true; !reply.InTransaction {
		delete(w.open, e.Stop.Request.Session)
	}
	switch {
	case e.Stop != w.commit || !reply.Executed || reply.Failed || reply.InTransaction || reply.Summary == "ROLLBACK":
		return false
	case reply.Lost && x.takesLong():
		x.Add(w.logged(model.CommitUnknown, ""))
		return false
	case reply.Lost:
		x.Failure = x.Errorf("your writer did not wait for the reply to its commit, so the kit cannot tell whether the event exists; give it a longer timeout in the test")
		return false
	}
	w.event.committedAt = time.Now()
	x.Add(w.logged(model.EventCommitted, ""))
	x.move()
	return true
}

func (w *writing) returned(err error) {
	x := w.of
	if err != nil {
		x.Log(w.logged(model.HandlerError, err.Error()))
	} else {
		x.Log(w.logged(model.Acknowledged, ""))
	}
	switch {
	case x.isKnown:
	case err != nil:
		x.Fail("your writer fails although nothing is broken, so check the set-up of the test: %w", err)
	case rig.Locked(&x.Mu, func() bool { return w.event.committedAt.IsZero() }):
		x.Fail("your writer returned without committing the event's ID; write e.ID or e.Body through the database that it gets, and commit before it returns")
	}
}

// lockedAfter is when a writer is taken to wait for a stalled one, although the server knows no lock.
const lockedAfter = 2 * time.Second

// settle waits until a write has ended, is stalled, or waits for a stalled one.
func (x *execution) settle(ctx context.Context, e *event) {
	x.Poll(ctx, func(w *timeout.Stopwatch) bool {
		if e.call.State() == instance.Parked || e.call.IsOver() {
			return true
		}
		if x.hasStalledWriter() && (w.Total > lockedAfter || e.call.WaitsForLock(ctx)) {
			return rig.Locked(&x.Mu, func() bool { e.blocked = true; return true })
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

// finishAll needs several rounds if a writer stalls only after another one has released its lock.
func (x *execution) finishAll(ctx context.Context) {
	for x.Err(ctx) == nil && slices.ContainsFunc(x.writers, func(w *writer) bool { return !w.Call.IsOver() }) {
		for _, e := range x.events {
			x.finish(ctx, e, plan.NoFault)
		}
	}
}
