package handlertest

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// This file starts the next worker while a plan runs. That is only for processes which send no request before their first message: a
// migration or a poll would work on the data of the running plan. The others start beside a plan only in a lane of their own.

// standby is the worker that has started ahead of its plan. Only a plan that has the first lane to itself uses next.
type standby struct {
	next       *consumer   // nil: there is none
	isDisabled atomic.Bool // the code does not allow this shortcut
}

// noteStart ends the shortcut for a worker that has sent a request, or whose function has itself waited for the processes.
func (b *standby) noteStart(c *consumer, launched, ready time.Duration) {
	if c.HasAsked() || launched > ready/2 {
		b.isDisabled.Store(true)
	}
}

func (b *standby) close(ctx context.Context) error {
	c := b.next
	b.next = nil
	if c == nil {
		return nil
	}
	return c.Close(ctx)
}

// startsAhead reports whether the plan uses a standby. A confirmation does not. Nor does a plan with a session pool, which would
// hand the standby sessions that the plan has yet to give up.
func (x *execution) startsAhead() bool {
	s := x.suite
	ownsFirstLane := x.isAlone() && !x.may(playscenes.ParallelNamespaces)
	if !x.takesStandby || !ownsFirstLane || x.Pool != nil {
		return false
	}
	return s.sparesProcesses() && !s.Config.OneInstance && !s.workers.standby.isDisabled.Load()
}

// takeAhead is [suite.takeConsumer] for a plan that starts ahead.
func (x *execution) takeAhead(ctx context.Context, follow func(*consumer)) (*consumer, error) {
	s := x.suite
	if c := s.takeIdle(x.Lane, x.Pool); c != nil {
		return c, nil
	}
	c := s.workers.standby.next
	s.workers.standby.next = nil
	if c != nil {
		c.StandBy(false)
		if c.HasAsked() || c.IsDead() {
			return x.replaceStandby(ctx, c, follow)
		}
	}
	next, err := s.launch(ctx, x.Lane, x.Pool, 0, func(next *consumer) { next.StandBy(true) })
	s.workers.standby.next = next
	if err != nil { // such as a request of the function itself
		s.workers.standby.isDisabled.Store(true)
	}
	if c == nil {
		return s.takeConsumer(ctx, x.Lane, x.Pool, 0, follow)
	}
	if c.AwaitProcesses(ctx) != nil {
		return x.replaceStandby(ctx, c, follow)
	}
	x.tookStandby = true
	return c, nil
}

// replaceStandby ends the shortcut, because the standby has sent a request or has died before it had a plan.
func (x *execution) replaceStandby(ctx context.Context, c *consumer, follow func(*consumer)) (*consumer, error) {
	x.suite.workers.standby.isDisabled.Store(true)
	if err := c.Close(ctx); err != nil {
		return nil, err
	}
	return x.suite.takeConsumer(ctx, x.Lane, x.Pool, 0, follow)
}
