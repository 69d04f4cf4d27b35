package campaign

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// failedPlan is the error with which a plan that did not pass ends its phase.
type failedPlan struct{ *diagnose.Failure }

func (failedPlan) Error() string { return search.ErrFound.Error() }

// failureIn returns nil for any other error.
func failureIn(err error) *diagnose.Failure {
	failed, _ := errors.AsType[failedPlan](err)
	return failed.Failure
}

// unconfirmed is the error of a plan that has failed, but not when it ran again. It stops no other job.
type unconfirmed struct{ failedPlan }

// upTo allows so many jobs. The least ones start even if the time is over.
func upTo(most, least int, until time.Time) func(int) bool {
	return func(job int) bool { return job < most && (job < least || time.Now().Before(until)) }
}

// runJobs starts the jobs in the order of their numbers, from 0, while has allows it and none has failed. If several plans fail, the
// earliest job counts, so that a seed gives the same failure each time. An unconfirmed violation counts if it proves more.
func runJobs(ctx context.Context, workers int, has func(job int) bool, do func(job int) error) (started int, err error) {
	var mu sync.Mutex
	errs := map[int]error{} // by job
	lucky := map[int]*diagnose.Failure{}
	take := func() (job int, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		if len(errs) > 0 || ctx.Err() != nil || !has(started) {
			return 0, false
		}
		started++
		return started - 1, true
	}
	work := func() error {
		for job, ok := take(); ok; job, ok = take() {
			err := do(job)
			mu.Lock()
			if once, isUnconfirmed := errors.AsType[unconfirmed](err); isUnconfirmed {
				lucky[job] = once.Failure
			} else if err != nil {
				errs[job] = err
			}
			mu.Unlock()
		}
		return nil
	}
	err = atOnce(ctx, workers, work)
	for _, job := range slices.Sorted(maps.Keys(errs)) {
		if failureIn(errs[job]) != nil {
			err = errs[job]
			break
		}
		err = cmp.Or(err, errs[job])
	}
	for _, job := range slices.Sorted(maps.Keys(lucky)) {
		if provesMore(lucky[job], failureIn(err)) {
			err = failedPlan{lucky[job]}
		}
	}
	return started, cmp.Or(err, ctx.Err())
}

// provesMore prefers a violation to a doubt, and a wrong answer to an error, which a busy machine can cause.
func provesMore(violation, other *diagnose.Failure) bool {
	if other == nil || !other.Violated() {
		return true
	}
	return doubtAboutError(other) != "" && doubtAboutError(violation) == ""
}

// atOnce calls a function in so many goroutines, and returns the first error.
func atOnce(ctx context.Context, goroutines int, do func() error) error {
	var group errgroup.Group
	for range goroutines {
		group.Go(func() error { return goexit.Wait(ctx, do) })
	}
	return group.Wait()
}

// pool holds the idle sandboxes. A sandbox costs nothing before its first plan.
type pool chan *sandbox.Sandbox

// inSandboxes runs jobs in a new pool, and returns how many it has started.
func (g *Campaign) inSandboxes(ctx context.Context, size int, has func(job int) bool, do func(*sandbox.Sandbox, int) error) (int, error) {
	p := g.newPool(size)
	started, err := runJobs(ctx, size, has, func(job int) error {
		b := <-p
		defer func() { p <- b }()
		return do(b, job)
	})
	return started, errors.Join(err, p.close(ctx))
}

func (g *Campaign) newPool(size int) pool {
	p := make(pool, size)
	for range size {
		p <- g.newSandbox()
	}
	return p
}

func (p pool) close(ctx context.Context) error {
	return atOnce(ctx, cap(p), func() error { return (<-p).Close(ctx) })
}

func (g *Campaign) newSandbox() *sandbox.Sandbox {
	return &sandbox.Sandbox{
		Target: g.Target, Server: g.Server, Program: g.program, PlanFile: g.Config.Folder.PlanFile(), ReusesSessions: g.reusesSessions,
	}
}
