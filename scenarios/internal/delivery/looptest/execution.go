package looptest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// execution is one run of one plan, with a broker of its own.
type execution struct {
	suite      *suite
	plan       *plan.Plan
	broker     adapters.Broker
	group      *instance.Group
	partitions int
	mode
	batch    *observe.Messages // all messages, if the plan has its lane to itself; else nil
	keys     observe.Keys
	started  time.Time
	restarts sync.WaitGroup

	publishing sync.Mutex   // so that nothing happens to a message whose offset is unknown
	server     sync.RWMutex // locked while the database's server is down

	mu        sync.Mutex
	events    []model.DeliveryEvent
	times     map[happening]int
	moved     time.Time // when a message came further
	worked    time.Time // when the loop last sent a request for a message
	messages  []*message
	committed []adapters.Progress  // by partition, as far as the proxies know
	reported  []adapters.Progress  // the same, as of the last look at the broker
	elsewhere []adapters.Elsewhere // as of that look

	consumers []*consumer // all that are not closed, the newest last
	workers   int
	returns   int  // of loops, since the last effect or commit
	ending    bool // no consumer starts again
	applying  int  // effects in progress
	standing  int  // deliveries that the kit holds

	fired    int  // faults
	regroups bool // a fault may have cost a consumer its membership
	healed   bool // no fault happens any more
	stalled  bool // a message has waited for the recovery time

	afterCrash observe.AfterCrash

	clock
	setUp
	failure error // of the broker or of the harness
}

// mode says how a plan runs.
type mode struct {
	lane      *lane
	begin     int64 // the first offset of each partition
	keepsData bool  // a crash of the database only ends its connections
	isControl bool  // see [execution.unlessAgeingShows]
}

// happening is a kind of event of one message.
type happening struct {
	message int
	what    model.DeliveryStep
}

func (s *suite) newExecution(p *plan.Plan, m mode) *execution {
	x := &execution{suite: s, plan: p, group: instance.NewGroup(), mode: m, started: time.Now(), partitions: 1, times: map[happening]int{}}
	for _, step := range p.Steps {
		x.partitions = max(x.partitions, step.Partition+1)
	}
	x.committed, x.reported = make([]adapters.Progress, x.partitions), make([]adapters.Progress, x.partitions)
	return x
}

// play runs a plan and judges it.
func (s *suite) play(ctx context.Context, one scene.Scene, m mode) (playscenes.Outcome, error) {
	x := s.newExecution(one.Plan, m)
	phases := []phase{x.skip, x.publishAll, x.startAll} // so that each run reads the same
	if x.hasStall() || s.Loop.Declares {
		phases = []phase{x.skip, x.startAll, x.waitForDeclaration, x.waitForAll, x.publishAll}
	}
	phases = append(phases, x.waitForFirst, x.letRecover, x.stop, x.resetOffsets, x.outlastClaims, x.readRest, x.takeClockSteps)
	if s.watchesTotal() {
		if err := x.seedBatch(ctx, x.batchSize()); err != nil {
			return playscenes.Outcome{}, err
		}
		phases = append(phases, x.judgeTotal)
	}
	if err := x.run(goexit.While(ctx, x.plan), phases...); err != nil {
		return playscenes.Outcome{}, err
	}
	return x.unlessAgeingShows(ctx, x.conclude(one))
}

func (x *execution) hasStall() bool {
	return slices.ContainsFunc(x.plan.Steps, func(s plan.Step) bool { return s.Fault == plan.Stall })
}

// waitForAll lets every consumer join before one stalls, because a rebalance would wait for that one.
func (x *execution) waitForAll(ctx context.Context) error {
	if x.hasStall() {
		x.wait(ctx, x.patience(), x.allConsume)
	}
	return nil
}

// run starts a broker, goes through the phases, and ends everything.
func (x *execution) run(ctx context.Context, phases ...phase) (err error) {
	if err := x.makeMessages(ctx); err != nil {
		return err
	}
	if x.broker, err = x.suite.Loop.Broker(ctx, x.partitions); err != nil {
		return fmt.Errorf("scenarios: %s: start a broker: %w", x.suite.Name, err)
	}
	defer func() {
		x.killAll()
		err = errors.Join(err, x.closeAll(ctx), x.broker.Close())
		if x.aged > 0 {
			err = errors.Join(err, timeout.Call(context.WithoutCancel(ctx), x.lane.data.Restore)) // the rows of the schema have aged, too
		}
	}()
	for _, next := range phases {
		err := next(ctx)
		x.mu.Lock()
		failure, isUseless := x.failure, x.isUseless()
		x.mu.Unlock()
		if err = cmp.Or(err, ctx.Err(), failure); err != nil || isUseless {
			return err
		}
	}
	return nil
}

type phase func(context.Context) error

func (x *execution) makeMessages(ctx context.Context) error {
	faults := map[int][]*fault{}
	for _, step := range x.plan.Steps {
		if step.Verb == plan.PublishStep || isClock(step) {
			continue
		}
		f, err := x.suite.faultOf(step)
		if err != nil {
			return err
		}
		faults[step.Key] = append(faults[step.Key], f)
	}
	for i, k := range x.plan.Keys {
		if err := x.seed(ctx, x.newMessage(k.Consumer, faults[i+1]...)); err != nil {
			return err
		}
	}
	return nil
}

// skip lets the partitions begin at an offset that no other plan has.
func (x *execution) skip(ctx context.Context) error {
	b, can := x.broker.(adapters.Skipper)
	if !can || x.suite.Upstream == "" {
		x.begin = 0
	}
	if x.begin == 0 {
		return nil
	}
	if err := b.SkipTo(ctx, x.begin); err != nil {
		return fmt.Errorf("scenarios: %s: %w", x.suite.Name, err)
	}
	for p := range x.committed {
		x.committed[p] = adapters.Progress{Next: x.begin}
	}
	return nil
}

func (x *execution) publishAll(ctx context.Context) error {
	return x.publishUntilClock(ctx, x.plan.Steps)
}

func (x *execution) publishUntilClock(ctx context.Context, steps []plan.Step) error {
	messages := locked(x, func() []*message { return x.messages })
	for _, s := range steps {
		if isClock(s) {
			break
		}
		if s.Verb != plan.PublishStep {
			continue
		}
		m := messages[s.Key-1]
		out := m.Outgoing
		switch {
		case s.Nonce > 0 && x.suite.config.ResendsEvents:
			out = m.resent
		case s.Key == faultedMessage && x.suite.withholds:
			out = messages[0].Outgoing
		}
		if err := x.publish(ctx, m, out, s.Partition); err != nil {
			return err
		}
	}
	return nil
}

// locked reads something under x.mu.
func locked[T any](x *execution, read func() T) T {
	x.mu.Lock()
	defer x.mu.Unlock()
	return read()
}

// lockPublished takes x.mu once no message is on its way to the broker.
func (x *execution) lockPublished() {
	x.publishing.Lock()
	defer x.publishing.Unlock()
	x.mu.Lock()
}

// countedRepeats is how often the same thing may happen to a message and count as progress. Beyond it the loop goes round in circles.
const countedRepeats = 8

// add appends an event. The caller holds x.mu.
func (x *execution) add(e model.DeliveryEvent) {
	e.At = cmp.Or(e.At, time.Since(x.started)).Truncate(time.Microsecond)
	x.events = append(x.events, e)
	kind := happening{e.Message, e.What}
	if x.times[kind]++; x.times[kind] > countedRepeats {
		return
	}
	switch e.What {
	case model.Published, model.LoopReturned, model.Statement:
	case model.EffectApplied, model.KeyedEffect, model.EffectWritten, model.OffsetCommitted:
		x.moved, x.returns = time.Now(), 0
	default:
		x.moved = time.Now()
	}
}

func (x *execution) log(e model.DeliveryEvent) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.add(e)
}

func (x *execution) count(n *int, by int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	*n += by
}

// check notes an error with which the kit itself could not do what the plan says.
func (x *execution) check(what string, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if err != nil && x.failure == nil {
		x.failure = fmt.Errorf("scenarios: %s: %s: %w", x.suite.Name, what, err)
	}
}
