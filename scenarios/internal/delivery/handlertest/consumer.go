package handlertest

import (
	"context"
	"errors"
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
)

// consumer is one instance of the team's program: its handler, with connections of its own.
type consumer struct {
	*instance.Instance
	handle         adapters.Handler
	loop           *solo.Worker // in place of handle
	lane           *rig.Lane
	pool           *proxy.SessionPool        // nil: its server sessions are new
	execution      atomic.Pointer[execution] // its latest plan; nil: it has had none
	isBroken       atomic.Bool               // it is unfit for later plans, unless [suite.revive] succeeds
	lostConnection atomic.Bool               // in a delivery; see [suite.survivesLostConnection]
	mustExit       atomic.Bool               // it is killed when its delivery returns, and never revived
	errorsInARow   atomic.Int64              // of its handler, also in earlier plans

	jobs         *jobs.Process
	processOwner *atomic.Pointer[consumer] // owns the real processes: this consumer, or the one that was revived from it
	isRevived    bool                      // its process has outlived a lost connection, which may still be in its pool
	isWarm       atomic.Bool               // it has had no fault since [execution.warmUpRacers]

	closeAddresses func()      // closes its addresses of the providers
	wasRefused     atomic.Bool // a call to a provider came after its death
}

// Errors in a row may open a circuit breaker, so no other plan gets a consumer that has had maxErrorsInARow.
const maxErrorsInARow = 3

// OpenError is what scenarios.Must panics with, in a function that opens a handler and returns no error.
type OpenError struct{ error }

// Must returns v, or panics with an [OpenError].
func Must[T any](v T, err error) T {
	if err != nil {
		panic(OpenError{err})
	}
	return v
}

// takeConsumer returns an idle consumer, or starts one. A loop's messages begin at an offset, unless that is zero. follow is called
// with the consumer, and with a new one before its code runs.
func (s *suite) takeConsumer(ctx context.Context, l *rig.Lane, pool *proxy.SessionPool, offset int64, follow func(*consumer)) (*consumer, error) {
	if offset == 0 {
		if c := s.takeIdle(l, pool); c != nil {
			follow(c)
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
	if err != nil {
		return nil, err
	}
	if err := s.program.awaitReady(ctx, c, began); err != nil {
		return nil, err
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

// keepIdle keeps a consumer for the next plan, because a new connection costs more than most plans.
func (s *suite) keepIdle(c *consumer) {
	s.workers.mu.Lock()
	defer s.workers.mu.Unlock()
	s.workers.idle = append(s.workers.idle, c)
}

// closeIdle ends the idle consumers of a lane.
func (s *suite) closeIdle(ctx context.Context, l *rig.Lane) error {
	return s.closeIdleIf(ctx, func(c *consumer) bool { return c.lane == l })
}

// closeIdleIf asks once for each idle consumer.
func (s *suite) closeIdleIf(ctx context.Context, hasToEnd func(*consumer) bool) error {
	var idle []*consumer
	s.workers.mu.Lock()
	s.workers.idle = slices.DeleteFunc(s.workers.idle, func(c *consumer) bool {
		ends := hasToEnd(c)
		if ends {
			idle = append(idle, c)
		}
		return ends
	})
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
	c := &consumer{Instance: i, jobs: jobs.NewProcess(i), lane: l, pool: pool, processOwner: &atomic.Pointer[consumer]{}}
	env := i.Env
	c.processOwner.Store(c)
	until, closeAddresses := context.WithCancel(context.WithoutCancel(ctx))
	c.closeAddresses = closeAddresses
	env.Alive = observe.WithSink(env.Alive, until, func(ctx context.Context, r *observe.Request) (*observe.Answer, error) {
		return c.processOwner.Load().callerOf(r).send(ctx, r)
	})
	env.Serving, i.OnShutDown = context.WithCancel(env.Alive)
	follow(c)
	if err := s.program.open(ctx, c, env, offset); err != nil {
		return nil, errors.Join(err, c.Close(ctx))
	}
	return c, nil
}

// Close also ends the addresses of the consumer's providers.
func (c *consumer) Close(ctx context.Context) error {
	defer c.closeAddresses()
	return c.Instance.Close(ctx)
}

// send takes a request to the provider. If the request belongs to a delivery or a job, that one counts it and may break it.
func (c *consumer) send(ctx context.Context, r *observe.Request) (*observe.Answer, error) {
	if c.IsDead() {
		c.logRefusal(r)
		return nil, instance.ErrCrashed
	}
	x := c.execution.Load()
	if x == nil { // such as a login when the program starts
		return r.Execute(), nil
	}
	message := x.describeRequest(c, r)
	d, p := x.sender(c, message)
	if d == nil {
		return r.Execute(), nil
	}

	s := x.suite
	isHandlerAtWork := d.consumer == c && !d.hasReturned.Load() && d.Stop() == nil
	mayBeEffectOfJob := c.jobs.Worker() != nil && r.Effect != ""
	if mayBeEffectOfJob && (!isHandlerAtWork || s.jobs.HasEffect(r.Effect)) {
		s.habits.namesRequests.Store(true)
		return c.jobs.Worker().Counter(message).Send(ctx, r)
	}
	if r.Effect != "" {
		s.habits.namesRequests.Store(true)
		return d.counter(p).Send(ctx, r)
	}
	// A schedule has to be the same for new and used workers, so it leaves logins out.
	if d.hasReturned.Load() || (d.step.Stepwise && slices.Contains(s.clean.logins, r.Line)) {
		return r.Execute(), nil
	}
	return d.counter(p).Send(ctx, r)
}

// describeRequest fills in the effect of a request and the messages that it names. It returns [execution.messageOf].
func (x *execution) describeRequest(c *consumer, r *observe.Request) (message int) {
	r.Effect = x.withoutIDs(r.Effect)
	hasID := x.messages.Anonymous(string(r.Text)) != string(r.Text)
	r.Messages = x.messages.NamedIn(r.Content)
	r.NamesSomebody = hasID || len(r.Messages) > 0
	x.suite.Names.Classify(r)
	message = x.messageOf(c, r)
	if slices.Contains(x.suite.clean.sharedEffects, r.Effect) {
		r.Messages = nil
	}
	return message
}
