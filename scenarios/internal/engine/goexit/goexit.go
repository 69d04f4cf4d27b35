package goexit

import (
	"context"
	"errors"
	"runtime"
	"time"
)

// graceAfterExit is what the rest of the run gets to clean up. The function that ended may hold a lock, and then
// nothing that needs the lock returns.
const graceAfterExit = 3 * time.Second

type (
	noteKey struct{}
	planKey struct{}
)

// Guard runs do. If code under test ends a goroutine meanwhile, its context ends, and Guard returns an error that says
// where that happened.
func Guard[T any](ctx context.Context, do func(context.Context) (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	exited, done := make(chan error, 1), make(chan result, 1)
	ctx = context.WithValue(ctx, noteKey{}, func(err error) {
		select {
		case exited <- err:
			cancel()
		default: // the first one counts
		}
	})
	var r result
	go Run(ctx, func() (err error) {
		r.value, err = do(ctx)
		return err
	}, func(err error) { done <- result{r.value, err} })
	var none T
	select {
	case err := <-exited:
		select {
		case <-done:
		case <-time.After(graceAfterExit):
		}
		return none, err
	case r := <-done:
		select {
		case err := <-exited:
			return none, err
		default:
			return r.value, r.err
		}
	}
}

// While returns the context of a running plan. The error of [Guard] shows the plan.
func While(ctx context.Context, plan interface{ OneLine() string }) context.Context {
	return context.WithValue(ctx, planKey{}, plan)
}

// Run calls do, and then returned with its error. If do ends the goroutine, returned gets an error that says so, and
// the run of [Guard] ends. A panic goes on. Each goroutine that calls code under test begins with Run.
func Run(ctx context.Context, do func() error, returned func(error)) {
	returns := false
	defer func() {
		if returns {
			return
		}
		text := describe()
		if text == "" {
			return // a panic, or End
		}
		if plan, running := ctx.Value(planKey{}).(interface{ OneLine() string }); running {
			text += "\nwhile this plan ran: EFFECTONCE_PLAN='" + plan.OneLine() + "'"
		}
		err := errors.New(text)
		if note, guarded := ctx.Value(noteKey{}).(func(error)); guarded {
			note(err)
		}
		returned(err)
	}()
	err := do()
	returns = true
	returned(err)
}

// End ends the calling goroutine, as the death of its process does. [Run] does not report it, and does not call returned.
func End() { runtime.Goexit() }

// Wait is [Run] for a caller that waits.
func Wait(ctx context.Context, do func() error) error {
	done := make(chan error, 1)
	go Run(ctx, do, func(err error) { done <- err })
	return <-done
}
