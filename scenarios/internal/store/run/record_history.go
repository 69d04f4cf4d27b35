package run

import (
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// Log writes the history of one run. Workers use it concurrently. It is never locked during a call of the store.
type Log struct {
	mu      sync.Mutex
	history history.History
	notes   []Note // by operation
	pending []pending
	moment  int64
	tries   int // of lockInCall

	statements []loggedStatement
	numbers    instance.Numbers
}

// Note is what a history does not say about an operation.
type Note struct {
	Step int // of the plan; -1: it belongs to none
	// Answered is when the answer came.
	Answered time.Time
	// Offline says that the call asked its server nothing. A cache may have answered, which proves nothing about
	// connections.
	Offline bool
}

// pending is the call that a worker is in.
type pending struct {
	operation int       // 0: none
	since     time.Time // the watchdog has first seen it; the call itself may run on a fake clock
	ticks     int       // of the watchdog, since the last request
	sent      int       // the requests by then
	excused   bool      // a fault may make it slow
	hung      bool      // the watchdog gave the worker up

	countRequests func() int // nil: the store has no server
}

// lockInCall tries for a while before it sleeps. Workers in lockstep always come at once, and a sleeper would let its partner spin
// until the kernel has woken it.
func (l *Log) lockInCall() {
	for range l.tries {
		if l.mu.TryLock() {
			return
		}
	}
	l.mu.Lock()
}

// begin gives a call its operations, one for each step. It returns nil if the worker cannot make the call.
func (l *Log) begin(w *worker.Worker, h *worker.Handle, steps []plan.Step, at int, p pending, called model.Instant) []history.Operation {
	ops := make([]history.Operation, len(steps))
	l.lockInCall()
	defer l.mu.Unlock()
	first := len(l.history.Operations) + 1
	for i := range ops {
		ops[i].ID = first + i
		if !w.Prepare(&steps[i], h, &ops[i]) {
			return nil
		}
	}
	for i := range ops {
		l.moment++
		ops[i].Call, ops[i].CalledAt = l.moment, called
		note := Note{Step: at}
		if at >= 0 {
			note.Step += i
		}
		l.notes = append(l.notes, note)
	}
	l.history.Operations = append(l.history.Operations, ops...)
	p.operation = first
	l.pending[w.Number-1] = p
	return ops
}

// returned notes when a call returned. It is false if the watchdog gave the worker up meanwhile: then the run goes on
// without it, and nothing may be written any more.
func (l *Log) returned(ops []history.Operation, at model.Instant) bool {
	l.lockInCall()
	defer l.mu.Unlock()
	p := &l.pending[ops[0].Worker-1]
	if p.hung {
		return false
	}
	p.operation = 0
	for i := range ops {
		l.moment++
		ops[i].Return, ops[i].ReturnedAt = l.moment, at
	}
	return true
}

// write puts operations that were answered into the history. over says that an unknown outcome can no longer change.
func (l *Log) write(ops []history.Operation, answered time.Time, over, offline bool) {
	l.lockInCall()
	defer l.mu.Unlock()
	for i := range ops {
		o := &ops[i]
		if over && o.Answer.Outcome == model.Unknown {
			l.moment++
			o.Closed = l.moment
		}
		l.history.Operations[o.ID-1] = *o
		l.notes[o.ID-1].Answered, l.notes[o.ID-1].Offline = answered, offline
	}
}

// addWhole records a call that has run alone, and returns its number.
func (l *Log) addWhole(o history.Operation, step int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	o.ID, o.Call, o.Return = len(l.history.Operations)+1, l.moment+1, l.moment+2
	l.moment = o.Return
	l.history.Operations = append(l.history.Operations, o)
	l.notes = append(l.notes, Note{Step: step})
	return o.ID
}

// Next returns the next moment in the order of events.
func (l *Log) Next() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.moment++
	return l.moment
}

// Do lets a function read and change the history. Notes are by operation.
func (l *Log) Do(do func(h *history.History, notes []Note)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	do(&l.history, l.notes)
}

// addFault adds the period in which a fault touched an operation. request is the one that it broke; 0: none.
func (l *Log) addFault(name string, request int, detail string, o *history.Operation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o.Fault = len(l.history.Faults) + 1
	l.history.Faults = append(l.history.Faults, history.Fault{ID: o.Fault, Name: name, Worker: o.Worker, Request: request, From: o.Call, To: o.Return, Detail: detail})
}

// hadRival reports whether a Prune or another call on the same message was open at the same time as an operation that has returned.
func (l *Log) hadRival(o *history.Operation) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.history.Operations, func(rival history.Operation) bool {
		overlaps := rival.Call < o.Return && (rival.End() == 0 || o.Call < rival.End())
		return overlaps && rival.ID != o.ID && (rival.Kind == model.Prune || rival.Key == o.Key && rival.Kind != model.External)
	})
}

// Reach counts a situation that the run reached.
func (l *Log) Reach(situation string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.history.Situations {
		if l.history.Situations[i].Name == situation {
			l.history.Situations[i].Count++
			return
		}
	}
	l.history.Situations = append(l.history.Situations, history.SituationCount{Name: situation, Count: 1})
}
