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
	"github.com/effectonce/effectonce/model/deliverylog"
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
	planCtx    context.Context  // ends with the plan
	partitions int
	mode
	batch *observe.Messages // all messages, if the plan has its lane to itself; else nil

	publishing sync.Mutex   // so that nothing happens to a message whose offset is unknown
	server     sync.RWMutex // locked while the database's server is down
	reading    sync.Mutex   // see [suite.watchBetweenRequests]
	// beforeStop runs before the faults of each stop; nil: nothing does.
	beforeStop func(*consumer, *instance.Stop)

	clock

	// Mu guards the rest.
	messages     []*message
	workers      int // the highest number that a consumer has got
	toBroker     brokerRequests
	needsReaders bool // see [execution.isUnderWay]
	loopActivity
	brokerView
	faultState
	setUp
}

// loopActivity is what the loop is doing, as far as the waits of a plan need to know.
type loopActivity struct {
	eventCounts       map[eventKind]int
	lastRequestAt     time.Time // when the loop last sent a request for a message
	effectsInProgress int       // effects in progress
	parked            int       // deliveries that the kit holds, and publishes beside them
	stalled           bool      // a message has waited for the recovery time

	// These count the writes that name no message, by [statement.Kind].
	writesWithoutID, writesWithoutIDSinceCommit map[string]int
}

// brokerView is what the kit knows about the state of the plan's broker.
type brokerView struct {
	committed []adapters.Progress  // by partition, as far as the proxies know
	reported  []adapters.Progress  // by partition, as of the last look at the broker
	elsewhere []adapters.Elsewhere // the records in other topics, as of that look
}

// faultState is how far the faults of a plan have come.
type faultState struct {
	faultsFired         int  // how many faults have happened
	mayRebalance        bool // a fault may have cost a consumer its membership
	endsFaultsAtBackOff bool // counted failures end once the loop's back-off is long
	faultsDisabled      bool // no fault happens any more
	missedLimit         bool // see [execution.reachLimit]
}

// mode says how a plan runs.
type mode struct {
	lane        *rig.Lane
	firstOffset int64 // the first offset of each partition
	allowed     playscenes.Shortcuts
	// assumedLease is a lease that the kit has not measured. Such a plan has already waited for the recovery time once.
	assumedLease  time.Duration
	learns        *path // gets the requests of the plan; nil: none does
	probesReaders bool  // the plan is that of [suite.probeReaders]
}

// eventKind is a kind of event of one message.
type eventKind struct {
	message int
	what    deliverylog.Step
}

func (s *suite) newExecution(p *plan.Plan, m mode) *execution {
	run := s.NewRun(p, m.lane)
	run.ReuseBackends(m.allowed)
	x := &execution{
		Run:        run,
		Supervisor: rig.NewSupervisor[*consumer](run),
		suite:      s,
		mode:       m,
		partitions: 1,
		toBroker:   brokerRequests{counts: map[string]int{}},
		loopActivity: loopActivity{
			eventCounts:                map[eventKind]int{},
			stalled:                    m.assumedLease > 0,
			writesWithoutID:            map[string]int{},
			writesWithoutIDSinceCommit: map[string]int{},
		},
		setUp: setUp{
			serverErrors: map[int][]instance.ServerError{},
			requestNames: map[int]plan.RequestName{},
			allNames:     rig.RequestNames{},
		},
	}
	x.OnEvent = x.noteProgress
	for _, step := range p.Steps {
		x.partitions = max(x.partitions, step.Partition+1)
	}
	x.committed = make([]adapters.Progress, x.partitions)
	x.reported = make([]adapters.Progress, x.partitions)
	return x
}

// play runs a plan and judges it.
func (s *suite) play(ctx context.Context, scene playscenes.Scene, m mode) (*playscenes.Outcome, error) {
	x := s.newExecution(scene.Plan, m)
	x.scene = scene
	x.endsFaultsAtBackOff = scene.Beyond != ""
	x.KeepsData = scene.Control == playscenes.KeepsData
	phases := append(x.openingPhases(),
		x.reachLimit, x.letRecover, x.learnBroker, x.stop, // the first consumers meet the faults
		x.resetOffsets, x.expireClaims, x.readUnread, // a new one reads what they have left
		x.takeClockSteps, x.awaitSkippedAcks,
	)
	if s.watchesTotal() {
		if err := x.seedBatch(ctx, x.batchSize()); err != nil {
			return nil, err
		}
		phases = append(phases, x.judgeTotalInTime)
	}
	if err := x.run(goexit.While(ctx, x.Plan), phases...); err != nil {
		return nil, err
	}
	o := x.conclude(scene)
	if s.asksTooMuch(o) {
		return nil, playscenes.ErrLeftOut
	}
	isDoubled := o.Violated() && o.Report.Reasons[0].Invariant == model.AtMostOneEffect
	if isDoubled || !x.needsReaders {
		return o, nil
	}

	// The plan took a copy in another topic for a dead letter. If the copy has a reader, it may be a retry, so the plan runs again.
	hasReaders, err := s.probeReaders(ctx, m.lane)
	if !hasReaders || err != nil {
		return o, err
	}
	m.firstOffset = s.takeOffsets(scene.Plan)
	return s.play(ctx, scene, m)
}

// openingPhases returns the first phases of a plan. They publish before the consumers start if they can, so that each run reads the same.
func (x *execution) openingPhases() []phase {
	if x.hasStall() || x.suite.Loop.Declares {
		return []phase{x.skipOffsets, x.startAll, x.waitForDeclaration, x.waitForAllToJoin, x.publishAll, x.waitForFirstMessage}
	}
	return []phase{x.skipOffsets, x.publishAll, x.startAll, x.waitForFirstMessage}
}

func (x *execution) hasStall() bool {
	return slices.ContainsFunc(x.Plan.Steps, func(s plan.Step) bool { return s.Fault == plan.Stall })
}

// waitForAllToJoin lets every consumer join before one stalls, because a rebalance would wait for that one.
func (x *execution) waitForAllToJoin(ctx context.Context) error {
	if x.hasStall() {
		x.wait(ctx, x.recoveryTimeout(), x.allConsume)
	}
	return nil
}

// run starts a broker, goes through the phases, and ends everything.
func (x *execution) run(ctx context.Context, phases ...phase) (err error) {
	defer x.NotePlan()()
	lasts, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	x.planCtx = lasts
	if err := x.makeMessages(ctx); err != nil {
		return err
	}
	if err := x.StartBroker(ctx, x.partitions); err != nil {
		return err
	}
	defer func() {
		x.killAll()
		err = errors.Join(err, x.closeAll(ctx), x.Broker.Close())
		if x.Aged() > 0 || x.ageingErr != nil {
			err = errors.Join(err, timeout.Call(context.WithoutCancel(ctx), x.Lane.Data.Restore)) // the rows of the schema have aged, too
		}
	}()
	for _, next := range phases {
		if err := cmp.Or(next(ctx), x.Err(ctx)); err != nil {
			return err
		}
		if rig.Locked(&x.Mu, x.isUntestable) {
			break
		}
	}
	return nil
}

// phase is one stage in the run of a plan.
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

// skipOffsets lets the partitions begin at an offset that no other plan has.
func (x *execution) skipOffsets(ctx context.Context) error {
	b, can := x.Broker.(adapters.Skipper)
	if !can || x.suite.Upstream == "" {
		x.firstOffset = 0
	}
	if x.firstOffset == 0 {
		return nil
	}
	if err := b.SkipTo(ctx, x.firstOffset); err != nil {
		return x.suite.Errorf("%w", err)
	}
	for p := range x.committed {
		x.committed[p] = adapters.Progress{Next: x.firstOffset}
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

// maxCountedRepeats is how often the same thing may happen to a message and count as progress. Beyond it the loop goes round in circles.
const maxCountedRepeats = playscenes.MostLoggedAttempts

// noteProgress is [rig.Run.OnEvent].
func (x *execution) noteProgress(e *deliverylog.Event) {
	kind := eventKind{e.Message, e.What}
	x.eventCounts[kind]++
	if x.eventCounts[kind] > maxCountedRepeats {
		return
	}
	drains := e.What == deliverylog.Delivered || e.What == deliverylog.OffsetCommitted
	if drains && x.scene.IsOverdue() && !x.stalled {
		x.Failure = cmp.Or(x.Failure, playscenes.ErrLeftOut)
	}
	switch e.What {
	case deliverylog.Published, deliverylog.LoopReturned, deliverylog.Statement, deliverylog.CommittedBack, deliverylog.Rebalance, deliverylog.TopicMissing:
		// These are no progress.
	case deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.EffectWritten, deliverylog.OffsetCommitted:
		x.Returns = 0
		clear(x.writesWithoutIDSinceCommit)
		x.Move()
	default:
		x.Move()
	}
}

func (x *execution) addParked(delta int) {
	x.Mu.Lock()
	defer x.Mu.Unlock()
	x.parked += delta
}
