package looptest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// execution is one run of one plan, with a broker of its own.
type execution struct {
	*rig.Run
	*rig.Supervisor[*consumer]
	suite      *suite
	scene      playscenes.Scene // zero: the plan is not judged
	lasts      context.Context  // until the plan ends
	partitions int
	mode
	batch *observe.Messages // all messages, if the plan has its lane to itself; else nil

	publishing sync.Mutex   // so that nothing happens to a message whose offset is unknown
	server     sync.RWMutex // locked while the database's server is down
	reading    sync.Mutex   // see [suite.watchClosely]
	// beforeStop runs before the faults of each stop; nil: nothing does.
	beforeStop func(*consumer, *instance.Stop)

	// Mu guards the rest.
	times  map[happening]int
	worked time.Time // when the loop last sent a request for a message
	// Writes that name no message, by [statement.Kind].
	nameless, namelessSinceCommit map[string]int

	messages  []*message
	committed []adapters.Progress  // by partition, as far as the proxies know
	reported  []adapters.Progress  // the same, as of the last look at the broker
	elsewhere []adapters.Elsewhere // as of that look

	toBroker     brokerRequests
	needsReaders bool // it has taken a copy for put aside, before the suite knew who reads it
	missedLimit  bool // see [execution.reachLimit]

	workers  int
	applying int // effects in progress
	standing int // deliveries that the kit holds

	fired    int  // faults
	regroups bool // a fault may have cost a consumer its membership
	relents  bool // counted failures end once the loop's back-off is long
	healed   bool // no fault happens any more
	stalled  bool // a message has waited for the recovery time

	clock
	setUp
}

// mode says how a plan runs.
type mode struct {
	lane    *rig.Lane
	begin   int64 // the first offset of each partition
	allowed playscenes.Shortcuts
	// assumesLease is a lease that the kit has not measured. Such a plan has already waited for the recovery time once.
	assumesLease  time.Duration
	probesReaders bool
}

// happening is a kind of event of one message.
type happening struct {
	message int
	what    model.DeliveryStep
}

func (s *suite) newExecution(p *plan.Plan, m mode) *execution {
	run := s.NewRun(p, m.lane)
	run.ReuseBackends(m.allowed)
	x := &execution{Run: run, Supervisor: rig.NewSupervisor[*consumer](run), suite: s, mode: m, partitions: 1, times: map[happening]int{}}
	x.OnEvent, x.stalled = x.noteProgress, m.assumesLease > 0
	x.errors, x.sent, x.allNames = map[int][]instance.ServerError{}, map[int]plan.RequestName{}, rig.RequestNames{}
	x.toBroker.counts = map[string]int{}
	x.nameless, x.namelessSinceCommit = map[string]int{}, map[string]int{}
	for _, step := range p.Steps {
		x.partitions = max(x.partitions, step.Partition+1)
	}
	x.committed, x.reported = make([]adapters.Progress, x.partitions), make([]adapters.Progress, x.partitions)
	return x
}

// play runs a plan and judges it.
func (s *suite) play(ctx context.Context, one playscenes.Scene, m mode) (*playscenes.Outcome, error) {
	x := s.newExecution(one.Plan, m)
	x.scene, x.relents = one, one.Beyond != ""
	x.KeepsData = one.Control == playscenes.KeepsData
	phases := append(x.opening(), x.reachLimit, x.letRecover, x.learnBroker, x.stop, x.resetOffsets, x.outlastClaims, x.readRest, x.takeClockSteps)
	if s.watchesTotal() {
		if err := x.seedBatch(ctx, x.batchSize()); err != nil {
			return nil, err
		}
		phases = append(phases, x.judgeTotal)
	}
	if err := x.run(goexit.While(ctx, x.Plan), phases...); err != nil {
		return nil, err
	}
	o := x.conclude(one)
	if isDoubled := o.Violated() && o.Report.Reasons[0].Invariant == model.AtMostOneEffect; isDoubled || !x.needsReaders {
		return o, nil
	}
	if some, err := s.probeReaders(ctx, m.lane); !some || err != nil {
		return o, err
	}
	m.begin = s.takeOffsets(one.Plan)
	return s.play(ctx, one, m)
}

// opening publishes first if it can, so that each run reads the same.
func (x *execution) opening() []phase {
	if x.hasStall() || x.suite.Loop.Declares {
		return []phase{x.skip, x.startAll, x.waitForDeclaration, x.waitForAll, x.publishAll, x.waitForFirst}
	}
	return []phase{x.skip, x.publishAll, x.startAll, x.waitForFirst}
}

func (x *execution) hasStall() bool {
	return slices.ContainsFunc(x.Plan.Steps, func(s plan.Step) bool { return s.Fault == plan.Stall })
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
	defer x.NotePlan()()
	lasts, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	x.lasts = lasts
	if err := x.makeMessages(ctx); err != nil {
		return err
	}
	if err := x.StartBroker(ctx, x.partitions); err != nil {
		return err
	}
	defer func() {
		x.killAll()
		err = errors.Join(err, x.closeAll(ctx), x.Broker.Close())
		if x.Aged() > 0 || x.skipped != nil {
			err = errors.Join(err, timeout.Call(context.WithoutCancel(ctx), x.Lane.Data.Restore)) // the rows of the schema have aged, too
		}
	}()
	for _, next := range phases {
		if err := cmp.Or(next(ctx), x.Err(ctx)); err != nil || rig.Locked(&x.Mu, x.isUseless) {
			return err
		}
	}
	return nil
}

type phase func(context.Context) error

func (x *execution) makeMessages(ctx context.Context) error {
	faults := map[int][]*fault{}
	for _, step := range x.Plan.Steps {
		if step.Verb == plan.PublishStep || isClock(step) {
			continue
		}
		f, err := x.suite.faultOf(step)
		if err != nil {
			return err
		}
		faults[step.Key] = append(faults[step.Key], f)
	}
	for i, k := range x.Plan.Keys {
		if err := x.seed(ctx, x.newMessage(k.Consumer, faults[i+1]...)); err != nil {
			return err
		}
	}
	return nil
}

// skip lets the partitions begin at an offset that no other plan has.
func (x *execution) skip(ctx context.Context) error {
	b, can := x.Broker.(adapters.Skipper)
	if !can || x.suite.Upstream == "" {
		x.begin = 0
	}
	if x.begin == 0 {
		return nil
	}
	if err := b.SkipTo(ctx, x.begin); err != nil {
		return x.suite.Errorf("%w", err)
	}
	for p := range x.committed {
		x.committed[p] = adapters.Progress{Next: x.begin}
	}
	return nil
}

func (x *execution) publishAll(ctx context.Context) error {
	return x.publishUntilClock(ctx, x.Plan.Steps)
}

func (x *execution) publishUntilClock(ctx context.Context, steps []plan.Step) error {
	messages := rig.Locked(&x.Mu, func() []*message { return x.messages })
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
		case s.Nonce > 0 && x.suite.Config.ResendsEvents:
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

// lockPublished takes x.Mu once no message is on its way to the broker.
func (x *execution) lockPublished() {
	x.publishing.Lock()
	defer x.publishing.Unlock()
	x.Mu.Lock()
}

// countedRepeats is how often the same thing may happen to a message and count as progress. Beyond it the loop goes round in circles.
const countedRepeats = 8

// noteProgress is [rig.Run.OnEvent].
func (x *execution) noteProgress(e *model.DeliveryEvent) {
	kind := happening{e.Message, e.What}
	if x.times[kind]++; x.times[kind] > countedRepeats {
		return
	}
	switch e.What {
	case model.Published, model.LoopReturned, model.Statement, model.CommittedBack:
	case model.EffectApplied, model.KeyedEffect, model.EffectWritten, model.OffsetCommitted:
		x.Returns = 0
		clear(x.namelessSinceCommit)
		x.Move()
	default:
		x.Move()
	}
}

func (x *execution) count(n *int, by int) {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	*n += by
}
