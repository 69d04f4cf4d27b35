package run

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// External requests an effect outside the store and records it. The returned error is the request's own: the handler
// has failed then.
func (x *Execution) External(ctx context.Context, w *worker.Worker, s *plan.Step, at int) (history.Operation, error) {
	calledAt, started := x.Clock.AtCall(x.Now()), time.Now()
	o, token := x.Log.beginExternal(w, s, at, calledAt)
	err := x.Sandbox.ApplyExternal(ctx, s.Fault, &o, token)
	fault := string(s.Fault)
	if fault == "" && err != nil && time.Since(started) > slowLimit {
		fault = slowCall
	}
	o.Return, o.ReturnedAt = x.Log.Next(), x.Clock.AtReturn(x.Now())
	if fault != "" {
		x.Log.addFault(fault, 0, "", &o)
	}
	x.Log.write([]history.Operation{o}, time.Now(), x.Sandbox.ExternalIsLocal(), true)
	return o, err
}

func (l *Log) beginExternal(w *worker.Worker, s *plan.Step, at int, called model.Instant) (history.Operation, uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.moment++
	o := history.Operation{ID: len(l.history.Operations) + 1, Call: l.moment, CalledAt: called}
	token := w.PrepareExternal(s, &o)
	l.history.Operations = append(l.history.Operations, o)
	l.notes = append(l.notes, Note{Step: at})
	return o, token
}
