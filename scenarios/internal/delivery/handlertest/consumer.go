package handlertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/jobs"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/solo"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// consumer is one instance of the team's program: its handler, with connections of its own.
type consumer struct {
	*instance.Instance
	handle         adapters.Handler
	loop           *solo.Worker // in place of handle
	lane           *rig.Lane
	pool           *proxy.SessionPool        // nil: its server sessions are new
	serves         atomic.Pointer[execution] // nil: it has no plan yet
	worn           atomic.Bool               // something of it was broken, so no other plan gets it
	lostConnection atomic.Bool               // in a delivery; see [execution.outlivesItsFault]
	// isSpent says that its process ends with its delivery.
	isSpent  atomic.Bool
	refusals atomic.Int64 // errors in a row, also in earlier plans

	jobs      *jobs.Process
	heir      *atomic.Pointer[consumer] // that has its real processes now
	isRevived bool
	isWarm    atomic.Bool // see [execution.warmUpRacers]

	closeAddresses func()      // of its providers
	wasRefused     atomic.Bool // by one of them
}

// mostRefusals may open a circuit breaker, so no other plan gets such a consumer.
const mostRefusals = 3

// OpenError is what scenarios.Must panics with, in a function that opens a handler and returns no error.
type OpenError struct{ error }

// Must returns v, or panics with an [OpenError].
func Must[T any](v T, err error) T {
	if err != nil {
		panic(OpenError{err})
	}
	return v
}

// take returns an idle consumer, or starts one. A loop's messages begin at an offset, unless that is zero. follow gets a new
// consumer before its code runs, and a kept job worker.
func (s *suite) take(ctx context.Context, l *rig.Lane, pool *proxy.SessionPool, offset int64, follow func(*consumer)) (*consumer, error) {
	if offset == 0 {
		if c := s.takeIdle(l, pool); c != nil {
			if s.defersWork {
				follow(c)
			}
			return c, nil
		}
	}
	if s.workers.isOneProcess { // an older one would use the connections of the new one
		if err := s.closeIdle(ctx, l); err != nil {
			return nil, err
		}
	}
	began := time.Now()
	c, err := s.launch(ctx, l, pool, offset, follow)
	if err != nil || s.loop != nil {
		return c, err
	}
	launched := time.Since(began)
	if err := s.awaitReady(ctx, c); err != nil {
		return nil, err
	}
	if c.HasProcesses() {
		s.noteStart(time.Since(began))
		s.workers.standby.noteStart(c, launched, time.Since(began))
	}
	return c, nil
}

// takeIdle returns nil if no consumer fits.
func (s *suite) takeIdle(l *rig.Lane, pool *proxy.SessionPool) *consumer {
	s.workers.mu.Lock()
	defer s.workers.mu.Unlock()
	at := slices.IndexFunc(s.workers.idle, func(c *consumer) bool { return c.lane == l && c.pool == pool && !c.IsDead() })
	if at < 0 {
		return nil
	}
	c := s.workers.idle[at]
	s.workers.idle = slices.Delete(s.workers.idle, at, at+1)
	return c
}

// put keeps a consumer for the next plan, because a new connection costs more than most plans.
func (s *suite) put(c *consumer) {
	s.workers.mu.Lock()
	defer s.workers.mu.Unlock()
	s.workers.idle = append(s.workers.idle, c)
}

// closeIdle ends the idle consumers of a lane.
func (s *suite) closeIdle(ctx context.Context, l *rig.Lane) error {
	s.workers.mu.Lock()
	idle := slices.DeleteFunc(slices.Clone(s.workers.idle), func(c *consumer) bool { return c.lane != l })
	s.workers.idle = slices.DeleteFunc(s.workers.idle, func(c *consumer) bool { return c.lane == l })
	s.workers.mu.Unlock()
	var errs []error
	for _, c := range idle {
		errs = append(errs, c.Close(ctx))
	}
	return errors.Join(errs...)
}

// launch starts a consumer. Its processes may not be ready yet.
func (s *suite) launch(ctx context.Context, l *rig.Lane, pool *proxy.SessionPool, offset int64, follow func(*consumer)) (*consumer, error) {
	i, err := instance.Start(ctx, s.Harness, l.Namespace, int(s.workers.opened.Add(1)), pool)
	if err != nil {
		return nil, s.Errorf("%w", err)
	}
	c, env := &consumer{Instance: i, jobs: jobs.NewProcess(i), lane: l, pool: pool, heir: &atomic.Pointer[consumer]{}}, i.Env
	c.heir.Store(c)
	until, closeAddresses := context.WithCancel(context.WithoutCancel(ctx))
	c.closeAddresses = closeAddresses
	env.Alive = observe.WithSink(env.Alive, until, func(ctx context.Context, r *observe.Request) (*observe.Answer, error) {
		return c.heir.Load().callerOf(r).send(ctx, r)
	})
	follow(c)
	if s.loop != nil {
		if err := s.startLoop(ctx, c, env, offset); err != nil {
			return nil, errors.Join(err, c.Close(ctx))
		}
		return c, nil
	}
	err = timeout.Call(ctx, func(ctx context.Context) (err error) {
		defer func() {
			switch p := recover().(type) {
			case nil:
			case OpenError:
				err = p.error
			default: // as an error, its text is masked
				err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
			}
		}()
		c.handle, err = s.OpenHandler(ctx, env)
		if err == nil && c.handle == nil {
			err = errors.New("the harness returned neither a handler nor an error")
		}
		return err
	})
	if err != nil {
		return nil, s.failToOpen(ctx, c, cmp.Or(c.AwaitProcesses(ctx), err))
	}
	return c, nil
}

// awaitReady closes a consumer whose processes do not get ready.
func (s *suite) awaitReady(ctx context.Context, c *consumer) error {
	if err := c.AwaitProcesses(ctx); err != nil {
		return s.failToOpen(ctx, c, err)
	}
	return nil
}

func (s *suite) failToOpen(ctx context.Context, c *consumer, why error) error {
	return errors.Join(s.Errorf("open the handler: %w", why), c.Close(ctx))
}

// Close also ends the addresses of the consumer's providers.
func (c *consumer) Close(ctx context.Context) error {
	defer c.closeAddresses()
	return c.Instance.Close(ctx)
}

// send takes a request to the provider. See [execution.messageOf] for whose it is.
func (c *consumer) send(ctx context.Context, r *observe.Request) (*observe.Answer, error) {
	if c.IsDead() {
		c.logRefusal(r)
		return nil, instance.ErrCrashed
	}
	if x := c.serves.Load(); x != nil {
		r.Effect, r.NamesSomebody = x.withoutIDs(r.Effect), x.messages.Anonymous(string(r.Text)) != string(r.Text)
		r.Messages = x.messages.NamedIn(r.Content)
		r.NamesSomebody = r.NamesSomebody || len(r.Messages) > 0
		x.suite.Names.Classify(r)
		message := x.messageOf(c, r)
		if slices.Contains(x.suite.clean.sharedEffects, r.Effect) {
			r.Messages = nil
		}
		d, p := x.sender(c, message)
		if isAtWork := d != nil && d.consumer == c && !d.over.Load() && d.Stop() == nil; d != nil && c.jobs.Worker() != nil && r.Effect != "" &&
			(!isAtWork || x.suite.jobs.HasEffect(r.Effect)) {
			x.suite.seen.namesRequests.Store(true)
			return c.jobs.Worker().Counter(message).Send(ctx, r)
		}
		// A schedule has to be the same for new and used workers, so it has no login.
		if d != nil && (r.Effect != "" || !d.over.Load() && (!d.step.Stepwise || !slices.Contains(x.suite.clean.logins, r.Line))) {
			x.suite.seen.namesRequests.CompareAndSwap(false, r.Effect != "")
			return d.counter(p).Send(ctx, r)
		}
	}
	return r.Execute(), nil // such as a login when the program starts
}
