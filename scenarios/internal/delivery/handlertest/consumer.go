package handlertest

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// consumer is one instance of the team's program: its handler, with connections of its own.
type consumer struct {
	handle adapters.Handler
	proxy  *proxy.Proxy // nil: the handler has no server
	worn   bool         // something of it was broken
	alive  context.Context
	end    func() // ends alive. The handler's connections close with it.
	gone   atomic.Bool
}

// OpenError is what scenarios.Must panics with, in a function that opens a handler and returns no error.
type OpenError struct{ error }

// Must returns v, or panics with an [OpenError].
func Must[T any](v T, err error) T {
	if err != nil {
		panic(OpenError{err})
	}
	return v
}

// take returns an idle consumer, or starts one.
func (s *suite) take(ctx context.Context) (*consumer, error) {
	s.mu.Lock()
	if last := len(s.idle) - 1; last >= 0 {
		c := s.idle[last]
		s.idle = s.idle[:last]
		s.mu.Unlock()
		return c, nil
	}
	s.opened++
	number := s.opened
	s.mu.Unlock()
	c, err := s.open(ctx, number)
	if err != nil {
		return nil, err
	}
	return c, s.warmUp(ctx, c)
}

// put keeps a consumer for the next plan, because a new connection costs more than most plans. It must be idle, and nothing
// of it may have been broken: a server can be busy with a broken connection for a while.
func (s *suite) put(c *consumer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = append(s.idle, c)
}

// closeIdle ends the idle consumers.
func (s *suite) closeIdle(ctx context.Context) error {
	s.mu.Lock()
	idle := s.idle
	s.idle = nil
	s.mu.Unlock()
	var errs []error
	for _, c := range idle {
		errs = append(errs, c.close(ctx))
	}
	return errors.Join(errs...)
}

// open starts a consumer. Each has a proxy of its own in front of its servers.
func (s *suite) open(ctx context.Context, number int) (*consumer, error) {
	c, env := &consumer{}, adapters.Env{Namespace: s.namespace, Worker: number, Now: time.Now}
	c.alive, c.end = context.WithCancel(context.WithoutCancel(ctx))
	env.Alive = c.alive
	var err error
	if c.proxy, err = playscenes.OpenProxy(s.Harness, &env); err != nil {
		return nil, errors.Join(fmt.Errorf("scenarios: %s: %w", s.Harness.Name, err), c.close(ctx))
	}
	err = timeout.Call(ctx, func(ctx context.Context) (err error) {
		defer func() {
			switch p := recover().(type) {
			case nil:
			case OpenError:
				err = p.error
			default:
				panic(p)
			}
		}()
		c.handle, err = s.Harness.OpenHandler(ctx, env)
		if err == nil && c.handle == nil {
			err = errors.New("the harness returned neither a handler nor an error")
		}
		return err
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("scenarios: %s: open the handler: %w", s.Harness.Name, err), c.close(ctx))
	}
	return c, nil
}

func (c *consumer) isGone() bool { return c.gone.Load() || c.alive.Err() != nil }

// crash ends the consumer as the death of its process does: the connections first, so that nothing that reacts to the end
// of a context can still reach the server.
func (c *consumer) crash() {
	c.gone.Store(true) // before the handler can return because of its lost connection
	if c.proxy != nil {
		c.proxy.Cut()
	}
	c.end()
}

// close ends the consumer, and waits until the server has ended its sessions: none of its transactions can commit later.
func (c *consumer) close(ctx context.Context) error {
	if c.proxy == nil {
		c.end()
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout.OfConnectionEnd)
	defer cancel()
	_ = c.proxy.Drain(ctx) // after an error, Close ends the server's side itself
	c.crash()
	return c.proxy.Close()
}
