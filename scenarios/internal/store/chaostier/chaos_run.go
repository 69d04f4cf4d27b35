package chaostier

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/chaos/broker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// chaosRun is one run of a plan. The time moves from one round to the next. In each round, every free worker takes what
// the broker has for it.
//
// A round leaves a worker behind if it stalls, or if its call is stuck in a broken environment. The worker rejoins when
// it is free again.
type chaosRun struct {
	run       *run.Execution
	settings  *plan.ChaosSettings
	broker    *broker.Broker
	consumers []*consumer
	round     atomic.Int64
	repaired  atomic.Bool  // no fault is active any more
	granted   atomic.Int64 // the message of the latest claim, from 1; 0: there was none

	mu            sync.Mutex
	faults        map[plan.DeliveryID][]plan.Step
	keys          map[model.Key]int // from 1
	deliveries    []int             // so far, by message
	poisoned      []bool
	claimedUntil  map[int]time.Duration // see setClaimed
	knowsClaims   bool                  // see claimsAreOver
	dead          map[int]bool          // messages that the store has as dead letters
	replayed      map[int]bool          // messages whose dead letter was replayed, or cannot be
	fired         map[plan.Fault]int    // faults that changed something
	ofClass       map[int]int           // see [run.ChaosResult]
	failedEffects map[int]int           // by message: the calls whose effect was to fail
	skews         []time.Duration       // by worker
	frozen        []time.Duration       // by worker: the time at which its clock stands still, or notFrozen
	trace         []plan.Step           // what was done, as steps of a stepped plan

	byRound     map[int64][]plan.Step // faults of the environment
	environment []*environmentFault
	toxicHits   map[string]int
	active      atomic.Int64           // environment faults that may break calls
	repairedAt  atomic.Int64           // when the last of them ended, in ns since 1970
	firstCall   atomic.Pointer[signal] // of the round
	undrained   bool                   // old connections did not end, so that open calls may take effect at any time
}

// signal is sent once.
type signal struct {
	sent chan struct{}
	once sync.Once
}

func newSignal() *signal { return &signal{sent: make(chan struct{})} }

func (s *signal) send() { s.once.Do(func() { close(s.sent) }) }

const notFrozen = time.Duration(-1 << 62)

// Run runs a plan of the chaos tier.
func Run(ctx context.Context, x *run.Execution) (*run.Result, error) {
	c, err := newChaosRun(x)
	if err != nil {
		return nil, err
	}
	if err := x.Sandbox.OpenExternal(ctx); err != nil {
		return nil, err
	}
	x.Sandbox.Reserve(len(c.consumers))
	defer func() {
		if slices.ContainsFunc(c.environment, func(f *environmentFault) bool { return f.breaksCalls }) {
			x.Sandbox.MarkStale()
		}
	}()
	defer c.finishWorkers(ctx)
	for n := 1; n <= c.settings.Rounds; n++ {
		c.round.Store(int64(n))
		if err := c.takeRound(ctx); err != nil {
			return nil, errors.Join(err, c.repairAll(context.WithoutCancel(ctx)))
		}
	}
	if err := errors.Join(c.duplicateBeforeRepair(ctx, math.MaxInt64), c.repairAll(context.WithoutCancel(ctx))); err != nil {
		return nil, err
	}
	if err := c.settleMessages(ctx); err != nil {
		return nil, err
	}
	return c.result(ctx)
}

func (c *chaosRun) result(ctx context.Context) (*run.Result, error) {
	c.explainFailures()
	c.countServerFaults()
	r, err := c.run.Finish(ctx)
	if err != nil {
		return nil, err
	}
	r.Chaos = run.ChaosResult{Trace: c.trace, Fired: c.fired, OfClass: c.ofClass, ToxicHits: c.toxicHits, Outstanding: c.broker.Outstanding(), Dead: c.dead}
	if c.run.Hung() {
		return r, nil
	}
	if r.Chaos.Reversed, err = run.ReverseDuplicates(ctx, c.run.Sandbox, r.History); err != nil {
		return nil, err
	}
	return r, c.restoreReplica(ctx)
}

func newChaosRun(x *run.Execution) (*chaosRun, error) {
	p := x.Plan
	c := &chaosRun{
		run: x, settings: p.Chaos, faults: map[plan.DeliveryID][]plan.Step{}, keys: map[model.Key]int{},
		deliveries: make([]int, len(p.Keys)+1), poisoned: make([]bool, len(p.Keys)+1), dead: map[int]bool{}, replayed: map[int]bool{},
		toxicHits: map[string]int{}, claimedUntil: map[int]time.Duration{}, ofClass: map[int]int{}, failedEffects: map[int]int{},
		fired: map[plan.Fault]int{}, byRound: map[int64][]plan.Step{}, skews: make([]time.Duration, len(p.Zones)),
	}
	c.firstCall.Store(newSignal())
	x.SettleLater, x.Disturbed, x.OnCall = true, c.broken, func() { c.firstCall.Load().send() }
	x.Busy = c.anyBusy
	for i := range x.Workers {
		c.consumers = append(c.consumers, &consumer{worker: &x.Workers[i], wake: make(chan chan struct{}, 1)})
		c.frozen = append(c.frozen, notFrozen)
	}
	for _, s := range p.Steps {
		switch {
		case s.Verb == plan.EnvironmentFaultStep:
			c.byRound[int64(s.Round)] = append(c.byRound[int64(s.Round)], s)
		case s.Verb != plan.DeliveryFaultStep:
		case s.Fault == plan.Poisoned:
			c.poisoned[s.Key] = true
		default:
			at := plan.DeliveryID{Key: s.Key, Delivery: max(s.Delivery, 1)}
			c.faults[at] = append(c.faults[at], s)
		}
	}
	var err error
	c.broker, err = broker.New(broker.Settings{AckTimeout: c.settings.AckTimeout, DeadAfter: c.settings.DeadAfter, Partitions: c.settings.Partitions})
	if err != nil {
		return nil, err
	}
	for i, k := range p.Keys {
		c.keys[k] = i + 1
		c.broker.Publish(model.Message{Consumer: k.Consumer, ID: k.ID, Effect: model.Effect{Amount: c.amountOf(i + 1)}}, 0)
	}
	return c, nil
}

// amountOf is a message's own amount, except in the delivery experiment, where the balance counts effects.
func (c *chaosRun) amountOf(key int) int64 {
	if c.settings.Class == plan.ClassAtRates {
		return 1
	}
	return int64(key)
}

func (c *chaosRun) takeRound(ctx context.Context) error {
	if err := c.duplicateBeforeRepair(ctx, c.round.Load()); err != nil {
		return err
	}
	if err := c.repairDue(ctx); err != nil {
		return err
	}
	if err := c.advance(ctx, c.settings.Tick); err != nil {
		return err
	}
	if err := c.reopenHandles(ctx); err != nil {
		return err
	}
	c.firstCall.Store(newSignal())
	waitForFaults, err := c.injectFaults(ctx)
	if err != nil {
		return err
	}
	c.resumeStalled()
	for _, h := range c.consumers {
		c.dispatch(ctx, h)
	}
	if err := errors.Join(c.waitForWorkers(ctx), waitForFaults()); err != nil {
		return err
	}
	return errors.Join(c.removeCrashed(), ctx.Err())
}

// advance moves the time for every worker whose clock is not frozen.
func (c *chaosRun) advance(ctx context.Context, by time.Duration) error {
	c.addToTrace(plan.Step{Verb: plan.ClockStep, By: by})
	return c.run.Advance(ctx, by)
}

func (c *chaosRun) addToTrace(steps ...plan.Step) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.trace = append(c.trace, steps...)
}

// countFired counts a fault of the environment that changed something.
func (c *chaosRun) countFired(f plan.Fault) { c.countHit(0, f) }

// countHit counts a fault that has hit one message.
func (c *chaosRun) countHit(key int, f plan.Fault) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fired[f]++
	if c.settings.Class.IsShownBy(f) {
		c.ofClass[key]++
	}
}

// setClock sets a worker's clock, which may be skewed or frozen. It returns that fault.
func (c *chaosRun) setClock(h *consumer) plan.Fault {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := h.worker.Number - 1
	h.worker.Time, h.worker.Skew = c.run.Now(), c.skews[i]
	if c.frozen[i] != notFrozen {
		h.worker.Time = c.frozen[i]
		return plan.ClockFrozen
	}
	if c.skews[i] != 0 {
		return plan.ClockSkewed
	}
	return plan.NoFault
}
