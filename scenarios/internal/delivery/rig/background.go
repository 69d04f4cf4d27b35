package rig

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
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

// ErrMustWait ends a run that has come to a long wait in real time.
var ErrMustWait = errors.New("the plan has to wait in real time")

// background has the plans of one test that run in this way.
type background struct {
	mu    sync.Mutex
	tasks []*Task
	kept  map[RunKey]*Task // see [Rig.Keep]
}

// RunKey has all that changes the course of a run on new workers.
type RunKey struct {
	title, plan            string
	Control                playscenes.Control
	RealTimeUpTo, Patience time.Duration
}

// KeyOf returns the key of a scene's plain run.
func KeyOf(scene playscenes.Scene) RunKey {
	return RunKey{title: scene.Title, plan: scene.Plan.OneLine()}
}

// LanePlay plays a plan or a probe in a lane. A probe has no outcome.
type LanePlay func(context.Context, *Lane) (*playscenes.Outcome, error)

// Task is a plan in the background.
type Task struct {
	cancel  context.CancelFunc
	done    chan struct{}
	hasRoom atomic.Bool

	outcome *playscenes.Outcome
	fails   bool // the series may take the verdict of the outcome back
	err     error
}

// InBackground starts a plan in a new lane. The plan outlives ctx, and ends with the test at the latest.
func (r *Rig) InBackground(ctx context.Context, play LanePlay) *Task {
	return r.startAfter(ctx, nil, play)
}

// startAfter is [Rig.InBackground] for a plan that needs the success of a probe, unless that is nil.
func (r *Rig) startAfter(ctx context.Context, probe *Task, play LanePlay) *Task {
	ctx, cancel := context.WithCancel(context.WithoutCancel(callsite.Record(ctx)))
	t := &Task{cancel: cancel, done: make(chan struct{})}
	r.background.mu.Lock()
	defer r.background.mu.Unlock()
	r.background.tasks = append(r.background.tasks, t)
	go func() {
		defer close(t.done)
		if probe != nil {
			_, t.err = probe.Wait(ctx)
		}
		if t.err == nil {
			t.outcome, t.err = r.withRoom(ctx, t, play)
		}
		t.fails = t.err == nil && t.outcome != nil && t.outcome.Violated()
	}()
	return t
}

func (r *Rig) withRoom(ctx context.Context, t *Task, play LanePlay) (*playscenes.Outcome, error) {
	weight := int64(1)
	if r.Upstream != "" && !r.CanCrashServer() {
		weight *= weightOnLentServer
	}
	if r.PlansHavePools {
		weight *= weightOfLoop
	}
	if err := backgroundRoom.Acquire(ctx, weight); err != nil {
		return nil, err
	}
	defer backgroundRoom.Release(weight)
	t.hasRoom.Store(true)
	return r.inNewLane(ctx, play)
}

func (r *Rig) inNewLane(ctx context.Context, play LanePlay) (*playscenes.Outcome, error) {
	l, err := r.OpenLane(context.WithoutCancel(ctx)) // a server may still create a database after its client has left
	if err != nil {
		return nil, ErrNoLane
	}
	defer r.CloseLane(l)
	return play(ctx, l)
}

// Wait returns the result of the plan.
func (t *Task) Wait(ctx context.Context) (*playscenes.Outcome, error) {
	select {
	case <-t.done:
		return t.outcome, t.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Fails waits for the plan, and reports whether it has a violation. Any goroutine may call it.
func (t *Task) Fails(ctx context.Context) bool {
	_, err := t.Wait(ctx)
	return err == nil && t.fails
}

func (t *Task) isOver() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

// Keep lets a task stand for the next run with this key.
func (r *Rig) Keep(key RunKey, t *Task) {
	r.background.mu.Lock()
	defer r.background.mu.Unlock()
	r.background.kept[key] = t
}

// Kept returns nil if no task stands for the run.
func (r *Rig) Kept(key RunKey) *Task {
	return Locked(&r.background.mu, func() *Task { return r.background.kept[key] })
}

// Collect waits for the task that stands for a run. Each task counts only once. Without one, the error is [ErrNoLane].
func (r *Rig) Collect(ctx context.Context, key RunKey) (*playscenes.Outcome, error) {
	t := Locked(&r.background.mu, func() *Task {
		defer delete(r.background.kept, key)
		return r.background.kept[key]
	})
	if t == nil {
		return nil, ErrNoLane
	}
	return t.Wait(ctx)
}

// RunningInBackground returns the plans that have not ended.
func (r *Rig) RunningInBackground() (running []*Task) {
	r.background.mu.Lock()
	defer r.background.mu.Unlock()
	for _, t := range r.background.tasks {
		if !t.isOver() {
			running = append(running, t)
		}
	}
	return running
}

// AwaitBackground is for a plan that crashes the server.
func (r *Rig) AwaitBackground(ctx context.Context) {
	for _, t := range r.RunningInBackground() {
		_, _ = t.Wait(ctx) // the plan that needs its outcome reports the error
	}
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
