package rig

import (
	"context"
	"errors"
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// A plan that waits in real time needs no processor. So it runs in a lane of its own, while the test goes on with other plans.

const (
	// backgroundLanes is for all tests of the process together, because they share their servers. A lane takes about four
	// connections, and a private server has 200.
	backgroundLanes = 36
	// weightOnLentServer leaves a quarter of the lanes, because other programs may use that server.
	weightOnLentServer = 4
	// weightOfLoop is for the plan of a loop or a relay, whose processes have pools.
	weightOfLoop = 2
)

var backgroundRoom = semaphore.NewWeighted(backgroundLanes)

// ErrNoLane says that the server had no room for a plan in the background.
var ErrNoLane = errors.New("the plan got no namespace of its own")

// background has the plans of one test that run in this way.
type background struct {
	mu    sync.Mutex
	plans []*Task
	aside sync.WaitGroup // see [Rig.stepAside]
}

// Task is a plan in the background.
type Task struct {
	cancel context.CancelFunc
	done   chan struct{}
	err    error
}

// InBackground starts a plan in a new lane. The plan outlives ctx, and ends with the test at the latest.
func (r *Rig) InBackground(ctx context.Context, play func(context.Context, *Lane) error) *Task {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	t := &Task{cancel: cancel, done: make(chan struct{})}
	r.background.mu.Lock()
	defer r.background.mu.Unlock()
	r.background.plans = append(r.background.plans, t)
	go func() {
		defer close(t.done)
		t.err = r.inNewLane(ctx, play)
	}()
	return t
}

func (r *Rig) inNewLane(ctx context.Context, play func(context.Context, *Lane) error) error {
	weight := int64(weightOnLentServer)
	if r.CanCrashServer() {
		weight = 1
	}
	if err := backgroundRoom.Acquire(ctx, weight); err != nil {
		return err
	}
	defer backgroundRoom.Release(weight)
	l, err := r.OpenLane(ctx)
	if err != nil {
		return ErrNoLane
	}
	defer r.CloseLane(l)
	if !l.Data.Restores() { // it shares its data with other lanes
		return ErrNoLane
	}
	return play(ctx, l)
}

// stepAside lets a plan that waits for the recovery time go on in the background, if the server has room. A lent server may have
// none for the plan that starts next.
func (r *Rig) stepAside(turn *playscenes.Turn) {
	hasLentServer := r.Upstream != "" && !r.CanCrashServer()
	if turn == nil || turn.IsGivenUp() || hasLentServer || !backgroundRoom.TryAcquire(weightOfLoop) {
		return
	}
	r.background.aside.Add(1)
	turn.GiveUp(func() {
		backgroundRoom.Release(weightOfLoop)
		r.background.aside.Done()
	})
}

// Wait returns the error of the plan.
func (t *Task) Wait(ctx context.Context) error {
	select {
	case <-t.done:
		return t.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// RunningInBackground returns the plans that have not ended.
func (r *Rig) RunningInBackground() (running []*Task) {
	r.background.mu.Lock()
	defer r.background.mu.Unlock()
	for _, t := range r.background.plans {
		select {
		case <-t.done:
		default:
			running = append(running, t)
		}
	}
	return running
}

// StopBackground ends the plans whose outcomes the test did not need.
func (r *Rig) StopBackground() {
	running := r.RunningInBackground()
	for _, t := range running {
		t.cancel()
	}
	for _, t := range running {
		<-t.done
	}
}
