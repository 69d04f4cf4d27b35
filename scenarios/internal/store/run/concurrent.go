package run

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
)

// Concurrent runs all workers at once, in rounds. The time moves and workers crash only between two rounds.
func (x *Execution) Concurrent(ctx context.Context) (*Result, error) {
	if x.Sandbox.InProcesses() {
		x.Log.Reach(WorkerProcesses)
	}
	x.Sandbox.Reserve(len(x.Workers))
	x.Sandbox.WarmOnly(x.callsToWarm)
	inLockstep := x.Plan.HasLockstep()
	for at := 0; at < len(x.Plan.Steps) && !x.hung; {
		if s := &x.Plan.Steps[at]; !s.IsCall() {
			if err := x.betweenCalls(ctx, s); err != nil {
				return nil, err
			}
			at++
			continue
		}
		end := at
		for end < len(x.Plan.Steps) && x.Plan.Steps[end].IsCall() && (!inLockstep || goTogether(&x.Plan.Steps[at], &x.Plan.Steps[end])) {
			end++
		}
		round := x.round
		if x.Plan.Steps[at].Lockstep {
			round = x.roundInLockstep
		}
		if err := round(ctx, at, end); err != nil {
			return nil, err
		}
		at = end
	}
	return x.Finish(ctx)
}

// callsToWarm lists the calls of a worker that the plan breaks at a request. Begin is always among them, because a worker
// that still has to connect would come too late to overlap with the others.
func (x *Execution) callsToWarm(number int) []model.Kind {
	kinds := []model.Kind{model.Begin}
	for i := range x.Plan.Steps {
		if s := &x.Plan.Steps[i]; s.Worker == number && s.Fault.AtRequest() {
			kinds = append(kinds, s.Verb)
		}
	}
	return kinds
}

// WorkerProcesses is the situation of a plan whose workers ran in processes of their own.
const WorkerProcesses = "workers were processes"

// round has every worker take its steps from one to another, while the others take theirs.
func (x *Execution) round(ctx context.Context, from, to int) error {
	first := make([]int, len(x.Workers)) // each worker's first step; 0: none
	for at := to - 1; at >= from; at-- {
		first[x.Plan.Steps[at].Worker-1] = at + 1
	}
	atOnce := 0
	for i, step := range first {
		if step == 0 {
			continue
		}
		if err := x.Open(ctx, &x.Workers[i], false); err != nil {
			return err
		}
		if !x.Plan.Steps[step-1].Fault.AtRequest() { // arming a fault takes a while, and the others would wait for it
			atOnce++
		}
	}
	barrier := newBarrier(atOnce)
	running := map[int]bool{}
	for i, step := range first {
		if step == 0 {
			continue
		}
		if s := &x.Plan.Steps[step-1]; !s.Fault.AtRequest() && !s.Lockstep {
			x.barriers[i] = barrier
		}
		running[i+1] = true
	}
	finished := make(chan stopped, len(first))
	numbers := slices.Sorted(maps.Keys(running))
	play := func(ctx context.Context, number int) {
		goexit.Run(ctx, func() error {
			defer x.AddPlanToPanic()
			return x.takeSteps(ctx, number, from, to)
		}, func(err error) { finished <- stopped{number, err} })
	}
	if x.Plan.Steps[from].Lockstep {
		go x.playInLockstep(ctx, numbers, play)
	} else {
		for _, number := range numbers {
			go play(ctx, number)
		}
	}
	if err := x.waitFor(ctx, running, finished); err != nil {
		return err
	}
	if !x.hung {
		x.WarmUpReconnected(ctx)
	}
	return ctx.Err()
}

// stopped says that a worker has taken its steps.
type stopped struct {
	worker int
	err    error
}

// takeSteps has one worker take its steps of a round.
func (x *Execution) takeSteps(ctx context.Context, number, from, to int) error {
	w := &x.Workers[number-1]
	ctx, cancel := context.WithCancel(ctx) // so that the contexts of two workers' calls share no lock
	defer cancel()
	if w.Meeting != nil {
		return x.race(ctx, w, from, to)
	}
	for at := from; at < to; at++ {
		n := x.Plan.BatchSize(at)
		if x.Plan.Steps[at].Worker != number {
			continue
		}
		if _, err := x.Call(ctx, w, x.Plan.Steps[at:at+n], at); err != nil {
			return err
		}
		at += n - 1
	}
	return nil
}

// waitFor waits until each worker has stopped or was given up.
func (x *Execution) waitFor(ctx context.Context, running map[int]bool, finished <-chan stopped) error {
	var err error
	watch := time.NewTicker(WatchEvery)
	defer watch.Stop()
	for len(running) > 0 {
		select {
		case s := <-finished:
			delete(running, s.worker)
			err = errors.Join(err, s.err)
		case <-watch.C:
			for number := range running {
				hangs, failed := x.Hangs(ctx, number)
				err = errors.Join(err, failed)
				if hangs && x.Clock.IsFake() {
					return err // the other workers may wait for the clock
				}
				if hangs {
					delete(running, number)
					x.Workers[number-1].Meeting.Leave(number)
				}
			}
		}
	}
	return err
}
