package rig

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A quiet plan sleeps until it moves. But time limits and some states of a broker have no event, so it also wakes up after a
// small share of the time for which it has been quiet.
const quietShare, longestSleep = 20, 100 * time.Millisecond

// Move notes that the plan has come further. The caller holds Mu.
func (r *Run) Move() {
	r.moved = time.Now()
	r.noteWakeUp()
	if r.nextMove != nil {
		close(r.nextMove)
		r.nextMove = nil
	}
}

// Poll calls isOver until it is true or the plan has an error. The stopwatch is quiet since the last [Run.Move].
func (r *Run) Poll(ctx context.Context, isOver func(*timeout.Stopwatch) bool) {
	w := timeout.NewStopwatch()
	slept, lost := timeout.CheckEvery, time.Duration(0)
	for r.Err(ctx) == nil {
		moved, next := r.moves()
		w.TickAfter(slept, lost, moved)
		if isOver(w) {
			return
		}
		slept, lost = r.sleep(ctx, min(w.Quiet/quietShare, longestSleep), next)
	}
}

func (r *Run) moves() (last time.Time, next <-chan struct{}) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	if r.nextMove == nil {
		r.nextMove = make(chan struct{})
	}
	return r.moved, r.nextMove
}

// sleep returns the arguments of [timeout.Stopwatch.TickAfter]. A handler's waits keep their pace, because they sample what its jobs do.
func (r *Run) sleep(ctx context.Context, wanted time.Duration, nextMove <-chan struct{}) (slept, lost time.Duration) {
	pauses := r.rig.pauses.Load()
	if wanted <= timeout.CheckEvery || pauses == nil || r.rig.tier == plan.Handler {
		timeout.Pause(ctx, timeout.CheckEvery)
		return timeout.CheckEvery, 0
	}
	before := pauses.Lost()
	select {
	case <-time.After(wanted):
	case <-nextMove:
	case <-ctx.Done():
	}
	return wanted, pauses.Lost() - before
}
