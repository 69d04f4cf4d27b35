package looptest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

// execution is one run of one plan, with a broker of its own.
type execution struct {
	suite      *suite
	plan       *plan.Plan
	broker     adapters.Broker
	partitions int
	begin      int64 // the first offset of each partition

	publishing sync.Mutex // so that no commit passes a message whose offset is unknown

	mu        sync.Mutex
	started   time.Time
	moved     time.Time // when a message came further
	events    []model.DeliveryEvent
	messages  []*message
	forms     []envelope.Message  // of all messages, to find them in other topics
	committed []adapters.Progress // by partition: as far as the proxies know
	instances []*instance         // all that ever ran
	running   []*instance         // by worker; nil: none
	returns   int                 // of loops, since a message came further
	applying  int                 // effects in progress
	standing  int                 // those of them that the kit holds
	inVain    int                 // instances that have returned without a message
	lastError error               // that a loop has returned
	lastStart *instance
	restarts  sync.WaitGroup
	requests  []*brokenRequest
	healed    bool // no fault happens any more
	isIdle    bool // the loop does not handle a message again that failed
	ending    bool // no instance starts again
	misuse    error
	failure   error // of the broker or of the harness
}

// message is one message of the plan.
type message struct {
	number     int
	id         string
	key, body  []byte
	forms      envelope.Message
	copies     []copyAt
	deliveries int
	effects    int  // outside the loop's database
	written    bool // an effect is in a transaction, which may have committed
	aside      bool
	faults     []*fault
}

// copyAt is where a copy of a message lies.
type copyAt struct {
	partition int
	offset    int64
}

// play runs a plan and judges it.
func (s *suite) play(ctx context.Context, one scene.Scene, begin int64) (playscenes.Outcome, error) {
	x := &execution{suite: s, plan: one.Plan, begin: begin, started: time.Now(), moved: time.Now(), partitions: 1}
	for _, step := range x.plan.Steps {
		x.partitions = max(x.partitions, step.Partition+1)
	}
	x.running, x.committed = make([]*instance, len(x.plan.Zones)), make([]adapters.Progress, x.partitions)
	if err := x.runToEnd(goexit.While(ctx, x.plan)); err != nil {
		return playscenes.Outcome{}, err
	}
	l := x.finish(one)
	o := playscenes.Outcome{Scene: one, Log: l, Misuse: x.misuse, Report: checker.JudgeDeliveries(l)}
	o.Report.Plan = one.Plan.Print()
	if x.isIdle && o.Report.Verdict == checker.Pass {
		s.isIdle.Store(true)
		o.Report.Verdict, o.Report.Limit = checker.Inconclusive, fmt.Sprintf("when %s, the loop did not handle it again within %v, but only after a restart; "+
			"if your loop pauses for longer between two tries, let it pause for less in the test; if not, the message waits until somebody restarts your program", one.Title, s.stuckAfter)
	}
	return o, nil
}

func (x *execution) runToEnd(ctx context.Context) (err error) {
	if x.broker, err = x.suite.Loop.Broker(ctx, x.partitions); err != nil {
		return fmt.Errorf("scenarios: %s: start a broker: %w", x.suite.Name, err)
	}
	defer func() {
		x.killAll(ctx)
		err = errors.Join(err, x.closeAll(ctx), x.broker.Close())
	}()
	if err := errors.Join(x.skip(ctx), x.publishAll(ctx)); err != nil {
		return err
	}
	for worker := range x.running {
		if err := x.start(ctx, worker+1); err != nil {
			return err
		}
	}
	effects, err := x.settle(ctx)
	if err != nil {
		return err
	}
	x.mu.Lock()
	failure := x.failure
	x.mu.Unlock()
	return errors.Join(failure, x.conclude(ctx, effects))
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

// publishAll fills the topic before the first instance starts, so that each run reads the same.
func (x *execution) publishAll(ctx context.Context) error {
	for i, k := range x.plan.Keys {
		x.messages = append(x.messages, x.newMessage(i+1, k.Consumer))
	}
	for i := range x.plan.Steps {
		s := &x.plan.Steps[i]
		m := x.messages[s.Key-1]
		if s.Verb != plan.PublishStep {
			m.faults = append(m.faults, &fault{Step: s, left: max(1, s.Rounds)})
		} else if err := x.publish(ctx, m, s.Partition); err != nil {
			return err
		}
	}
	return nil
}

// newMessage makes a message of the plan. The caller holds x.mu if an instance is running.
func (x *execution) newMessage(number int, key string) *message {
	m := &message{number: number, id: playscenes.NewID(), key: []byte(key)}
	m.body = x.suite.Loop.BodyOf(m.id)
	m.forms = envelope.MessageOf(m.id, m.body)
	x.forms = append(x.forms, m.forms)
	return m
}

func (x *execution) publish(ctx context.Context, m *message, partition int) error {
	x.publishing.Lock()
	defer x.publishing.Unlock()
	offset, err := x.broker.Publish(ctx, partition, m.key, m.body)
	if err != nil {
		return fmt.Errorf("scenarios: %s: publish a message: %w", x.suite.Name, err)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	m.copies = append(m.copies, copyAt{partition, offset})
	x.add(model.DeliveryEvent{Message: m.number, What: model.Published, Partition: partition, Offset: offset, Detail: string(m.key)})
	if x.committed[partition].Has(offset) {
		x.add(model.DeliveryEvent{Message: m.number, What: model.CommittedEarly, Partition: partition, Offset: offset})
	}
	return nil
}

// add appends an event. The caller holds x.mu.
func (x *execution) add(e model.DeliveryEvent) {
	e.At = time.Since(x.started).Truncate(time.Microsecond)
	x.events = append(x.events, e)
	if x.isProgress(&e) {
		x.moved = time.Now()
		if e.What == model.EffectApplied || e.What == model.EffectWritten || e.What == model.OffsetCommitted {
			x.returns = 0
		}
	}
}

// countedDeliveries is how often a message that comes again counts as progress.
const countedDeliveries = 8

func (x *execution) isProgress(e *model.DeliveryEvent) bool {
	switch {
	case e.What == model.Published || e.What == model.LoopReturned:
		return false
	case e.What == model.LoopStarted:
		return x.returns <= countedDeliveries
	case e.Delivery > 0: // a batch repeats the effects of other messages, too
		return x.messages[e.Message-1].deliveries <= countedDeliveries
	}
	return true
}

func (x *execution) log(e model.DeliveryEvent) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.add(e)
}

// misused notes that the loop uses the kit in a wrong way. The first mistake counts.
func (x *execution) misused(format string, args ...any) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.misuse == nil {
		x.misuse = fmt.Errorf(format, args...)
	}
	return x.misuse
}

// isUseless reports whether the loop cannot be tested. Only the first scene decides that.
func (x *execution) isUseless() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.misuse != nil && !x.suite.isKnown
}

// fail notes that the kit itself could not do what the plan says.
func (x *execution) fail(what string, err error) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.failure = errors.Join(x.failure, fmt.Errorf("scenarios: %s: %s: %w", x.suite.Name, what, err))
	return err
}

// find returns the message that a value belongs to.
func (x *execution) find(value []byte) *message {
	x.mu.Lock()
	defer x.mu.Unlock()
	if i := slices.IndexFunc(x.messages, func(m *message) bool { return m.forms.IsNamedIn(value) }); i >= 0 {
		return x.messages[i]
	}
	return nil
}
