package campaign

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"golang.org/x/sync/errgroup"
)

// failedPlan is the error with which a plan that did not pass ends its phase.
type failedPlan struct{ *diagnose.Failure }

func (failedPlan) Error() string { return search.ErrFound.Error() }

// failureIn returns nil for any other error.
func failureIn(err error) *diagnose.Failure {
	failed, _ := errors.AsType[failedPlan](err)
	return failed.Failure
}

// jobs is work for a pool. The jobs start in the order of their numbers, from 0.
type jobs struct {
	// has reports whether a job exists, and whether there is time for it.
	has func(job int) bool
	do  func(b *sandbox.Sandbox, job int) error
}

// upTo allows so many jobs. The least ones start even if the time is over.
func upTo(most, least int, until time.Time) func(int) bool {
	return func(job int) bool { return job < most && (job < least || time.Now().Before(until)) }
}

// pool holds the idle sandboxes. A sandbox costs nothing before its first plan.
type pool chan *sandbox.Sandbox

// inSandboxes runs jobs in a new pool, and returns how many it has started.
func (g *Campaign) inSandboxes(ctx context.Context, size int, work jobs) (started int, err error) {
	p := g.newPool(size)
	started, err = p.run(ctx, work)
	return started, errors.Join(err, p.close(ctx))
}

func (g *Campaign) newPool(size int) pool {
	p := make(pool, size)
	for range size {
		p <- g.newSandbox()
	}
	return p
}

// run has one worker for each sandbox, and starts no job after one has failed. If several plans fail, the earliest job counts,
// so that a seed gives the same failure each time.
func (p pool) run(ctx context.Context, work jobs) (started int, err error) {
	var mu sync.Mutex
	errs := map[int]error{} // by job
	take := func() (job int, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		if len(errs) > 0 || ctx.Err() != nil || !work.has(started) {
			return 0, false
		}
		started++
		return started - 1, true
	}
	err = p.inEach(ctx, func(b *sandbox.Sandbox) error {
		for job, ok := take(); ok; job, ok = take() {
			if err := work.do(b, job); err != nil {
				mu.Lock()
				defer mu.Unlock()
				errs[job] = err
				return err
			}
		}
		return ctx.Err()
	})
	for _, job := range slices.Sorted(maps.Keys(errs)) {
		if failureIn(errs[job]) != nil {
			return started, errs[job]
		}
	}
	return started, err
}

func (p pool) close(ctx context.Context) error {
	return p.inEach(ctx, func(b *sandbox.Sandbox) error { return b.Close(ctx) })
}

// inEach calls a function for all sandboxes at once, and returns the first error.
func (p pool) inEach(ctx context.Context, do func(*sandbox.Sandbox) error) error {
	var group errgroup.Group
	for range cap(p) {
		b := <-p
		defer func() { p <- b }()
		group.Go(func() error {
			return goexit.Wait(ctx, func() error { return do(b) })
		})
	}
	return group.Wait()
}

func (g *Campaign) newSandbox() *sandbox.Sandbox {
	return &sandbox.Sandbox{
		Target: g.Target, Server: g.Server, Program: g.program, PlanFile: g.Config.Folder.PlanFile(), ReusesSessions: g.reusesSessions,
	}
}
