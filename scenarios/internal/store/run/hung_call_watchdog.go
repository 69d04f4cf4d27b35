package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// A call hangs if it takes this long and the watchdog ticked this often since its last request to the server. On a machine that
// stands still the ticks stop, too, so that no store is accused for it.
const (
	hungAfter = 6 * time.Second
	hungTicks = 100
	// WatchEvery is the time between two ticks.
	WatchEvery = 50 * time.Millisecond
	// hungForSure is long after the call's context ended. Not even a fault excuses a call that ignores that.
	hungForSure = 2 * timeout.OfCall
)

// excuse says whether a fault may make the worker's current call slow.
func (l *Log) excuse(number int, yes bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &l.pending[number-1]
	p.excused, p.since, p.ticks = yes, time.Now(), 0
}

func (l *Log) anyGivenUp() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.pending, func(p pending) bool { return p.hung })
}

// requests is how many requests a worker has sent to the server. It is 0 if the store has none.
func (l *Log) requests(number int) int {
	l.mu.Lock()
	count := l.pending[number-1].countRequests
	l.mu.Unlock()
	if count == nil {
		return 0
	}
	return count()
}

// tick returns the operation of a worker's call if that call hangs; 0: it does not. The worker is given up then. A call that
// still sends requests does not hang: a slow Prune may need thousands.
func (l *Log) tick(number int, disturbed bool, requests int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &l.pending[number-1]
	if p.operation == 0 || p.hung {
		return 0
	}
	if p.since.IsZero() {
		p.since = time.Now()
	}
	took := time.Since(p.since)
	if p.ticks++; p.excused || disturbed || requests != p.sent {
		p.ticks, p.sent = 0, requests
	}
	if took < hungForSure && (p.ticks < hungTicks || took < hungAfter) {
		return 0
	}
	p.hung = true
	l.history.Operations[p.operation-1].Hung = !disturbed
	return p.operation
}

// Hangs reports whether the worker's current call hangs. Its caller asks at every tick of WatchEvery while it waits for
// the worker. An error says that the server itself does not answer, and no store is accused then.
func (x *Execution) Hangs(ctx context.Context, number int) (bool, error) {
	disturbed := x.disturbed()
	id := x.Log.tick(number, disturbed, x.Log.requests(number))
	if id == 0 {
		return false, nil
	}
	x.hung = true
	if disturbed {
		return true, nil
	}
	if err := x.Sandbox.CheckServer(ctx); err != nil {
		var kind model.Kind
		x.Log.Do(func(h *history.History, _ []Note) { kind = h.Operations[id-1].Kind })
		return true, fmt.Errorf("scenarios: %s: %s of w%d did not return within %v, %w", x.Sandbox.Target.Name, kind, number, hungAfter, err)
	}
	return true, nil
}
