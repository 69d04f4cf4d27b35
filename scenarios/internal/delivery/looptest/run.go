package looptest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// atOnce is how many plans run side by side. Clients wait more than they work, but a database has few connections. With twice as
// many plans for each processor, kafka-go gets answers too late, and then waits for them in a busy loop.
func atOnce(h *adapters.Harness, c *config.Config) int {
	if c.Duration > 0 && h.Upstream == "" {
		return 16 * runtime.GOMAXPROCS(0)
	}
	if h.Upstream == "" {
		return 16
	}
	return 8
}

// suite tests one loop. It implements [playscenes.Player].
type suite struct {
	*adapters.Harness
	config    *config.Config
	sender    observe.Sender
	bodyHasID bool
	kinds     map[plan.Fault]kind
	gaps      *gaps
	withholds bool // see [Withholding]

	slots   *semaphore.Weighted // for plans
	first   *lane
	idle    chan *lane     // in which no plan runs that needs it to itself
	offsets atomic.Int64   // that plans have taken
	loops   sync.WaitGroup // that have not returned

	// What the first plans have shown.
	isKnown    bool     // the loop reads from the broker of the test
	watch      *watch   // nil: the test has no watching query
	effects    []string // the names of those of each message
	outputs    outputs
	requests   int  // see [setUp]
	oneAtATime bool // see [suite.separate]
	holdsBack  bool // it leaves messages waiting until it ends, as a batch without a timer does
	skips      bool // it drops a message that fails for ever, and the team wants that
	timing

	// What the loop has done at least once.
	commits, asides, sendsHTTP atomic.Bool
	called                     atomic.Bool // see [playscenes.Series.Called]
	announces                  atomic.Bool // an effect, through its message
	stopsAtEffects             atomic.Bool // it has made an effect at which the kit can stop it
	namesTables                atomic.Bool // it has written a watched table by name, and not through a trigger or a procedure
}

func newSuite(h *adapters.Harness, c *config.Config) (*suite, error) {
	s := &suite{Harness: h, config: c, slots: semaphore.NewWeighted(int64(atOnce(h, c))), idle: make(chan *lane, mostLanes), kinds: kindsOf(h.Loop), gaps: newGaps()}
	if observe.Has(h, adapters.Watches) {
		s.watch = &watch{}
	}
	if s.sender.ID, s.sender.Body = c.MessageID, c.MessageBody; c.MessageBody == nil {
		s.sender.Body = func(m adapters.Message) []byte { return h.Loop.BodyOf(m.ID) }
	}
	if err := errors.Join(c.ForScenes("a consume loop"), s.sender.Check()); err != nil {
		return nil, err
	}
	two := s.sender.New(2).All
	one, other := outgoing(h.Loop, two[0], ""), outgoing(h.Loop, two[1], "")
	s.bodyHasID = !bytes.Equal(one.Body, other.Body)
	switch {
	case !s.bodyHasID && bytes.Equal(one.Key, other.Key) && maps.Equal(one.Headers, other.Headers):
		return nil, errors.New("all messages are the same; put the id into the body, the key or a header")
	case c.MessageBody != nil && h.Loop.Body != nil:
		return nil, errors.New("both scenarios.Body and the broker's option Body are set; use one")
	case c.ResendsEvents && c.MessageBody == nil:
		return nil, errors.New("the option ResendsEvents needs scenarios.Body, which puts the event into the message")
	case c.RedeliveryWindow > plan.FarFuture:
		return nil, fmt.Errorf("the RedeliveryWindow can be %s at most", observe.Short(plan.FarFuture))
	case c.SharedHandler:
		return nil, errors.New("the option SharedHandler is for a handler")
	}
	return s, nil
}

// Run tests a consume loop: first the scenes, then random plans for a part of the budget. found receives the report of a
// violation before its plan shrinks.
func Run(ctx context.Context, h *adapters.Harness, c *config.Config, found func(checker.Report)) (checker.Report, error) {
	return within(ctx, h, c, func(s *suite, t *playscenes.Series) (checker.Report, error) {
		r, err := t.Run(ctx, found)
		if err == nil && r.Verdict == checker.Pass && c.Plan == "" {
			s.measureWindow(ctx)
		}
		return r, err
	})
}

// Scenes plays the scenes only.
func Scenes(ctx context.Context, h *adapters.Harness, c *config.Config) (checker.Report, error) {
	return within(ctx, h, c, func(_ *suite, t *playscenes.Series) (checker.Report, error) { return t.RunScenes(ctx) })
}

// Announces reports whether the loop makes its effects through its messages. Otherwise the kit only observes them.
func Announces(ctx context.Context, h *adapters.Harness, c *config.Config) (announces bool, err error) {
	_, err = within(ctx, h, c, func(s *suite, _ *playscenes.Series) (checker.Report, error) {
		announces = s.announces.Load()
		return checker.Report{}, nil
	})
	return announces, err
}

// Withholding makes a loop lose a message without a change of its code: it gets a duplicate in that message's place.
func Withholding(ctx context.Context, h *adapters.Harness, c *config.Config) (checker.Report, error) {
	return within(ctx, h, c, func(s *suite, t *playscenes.Series) (checker.Report, error) {
		s.withholds = true
		failed, err := t.First(ctx, undisturbed())
		return t.Failure(failed), err
	})
}

// within prepares a namespace and plays the scene in which nothing goes wrong. If that fails, nothing else would show more.
func within(ctx context.Context, h *adapters.Harness, c *config.Config, test func(*suite, *playscenes.Series) (checker.Report, error)) (report checker.Report, err error) {
	s, err := newSuite(h, c)
	if err != nil {
		return checker.Report{}, fmt.Errorf("scenarios: %s: %w", h.Name, err)
	}
	c.ChooseSeed()
	if s.first, err = s.openLane(ctx); err != nil {
		return checker.Report{}, err
	}
	s.idle <- s.first
	defer func() {
		_ = timeout.Run(context.WithoutCancel(ctx), timeout.Grace, func(context.Context) error {
			s.loops.Wait() // a killed loop may hang for ever, because it waits for something that died with it
			return nil
		})
		err = errors.Join(err, s.closeLanes())
	}()
	if s.watch != nil {
		if err := s.learnWatches(ctx); err != nil {
			return checker.Report{}, err
		}
	}
	t := &playscenes.Series{Player: s, Config: c, Name: h.Name, Tier: plan.Loop, AtOnce: atOnce(h, c), Called: &s.called}
	t.Begin()
	if failed, err := t.First(ctx, undisturbed()); err != nil || failed != nil {
		return t.Failure(failed), err
	}
	s.isKnown = true
	if failed, err := s.separate(ctx, t); err != nil || failed != nil {
		return t.Failure(failed), err
	}
	if err := s.calibrate(ctx); err != nil {
		return checker.Report{}, err
	}
	if c.Loop.SkipsPoison {
		if failed, err := t.First(ctx, failsForEver()); err != nil || failed != nil {
			return t.Failure(failed), err
		}
		s.skips = !s.asides.Load()
	}
	r, err := test(s, t)
	s.complete(&r)
	playscenes.Assess(&r)
	return r, err
}

// separate finds out whether the loop keeps offsets in its database without the name of their topic. That is right if it reads only
// one topic. But each plan has a topic of its own, so plans side by side would disturb each other. Then only one runs at a time.
func (s *suite) separate(ctx context.Context, t *playscenes.Series) (failed *playscenes.Outcome, err error) {
	if s.Upstream == "" || s.watchesTotal() {
		return nil, nil
	}
	again, err := s.play(ctx, undisturbed(), mode{lane: s.first}) // the first plan had the same offsets, in another topic
	if err != nil || !again.Violated() {
		return nil, err
	}
	s.oneAtATime = true
	return t.First(ctx, undisturbed()) // with new offsets; if this fails, too, the topic is not the reason
}

// Play implements [playscenes.Player].
func (s *suite) Play(ctx context.Context, all []scene.Scene) ([]playscenes.Outcome, error) {
	outcomes := make([]playscenes.Outcome, len(all))
	var isProved atomic.Bool
	var plans errgroup.Group
	plans.SetLimit(atOnce(s.Harness, s.config)) // so that they begin in their order
	for i := range all {
		plans.Go(func() error {
			if outcomes[i].Scene = all[i]; isProved.Load() {
				return nil
			}
			o, err := s.PlayAlone(ctx, all[i])
			isProved.CompareAndSwap(false, o.IsProof())
			o.Beside = true
			outcomes[i] = *o
			return err
		})
	}
	return outcomes, plans.Wait()
}

// takeOffsets returns the first of more offsets than a plan needs in a partition: each fault can lead to a few probes, and a loop can
// publish, too.
func (s *suite) takeOffsets(p *plan.Plan) int64 {
	n := 20
	for _, step := range p.Steps {
		if n++; step.Verb != plan.PublishStep {
			n += 8 * max(1, step.Rounds)
		}
	}
	return s.offsets.Add(int64(n)) - int64(n)
}

// PlayAlone implements [playscenes.Player].
func (s *suite) PlayAlone(ctx context.Context, one scene.Scene) (*playscenes.Outcome, error) {
	l, leave, err := s.enter(ctx, one.Plan)
	if err != nil {
		return &playscenes.Outcome{}, err
	}
	defer leave()
	o, err := s.play(ctx, one, mode{lane: l, begin: s.takeOffsets(one.Plan)})
	if err != nil {
		return &o, err
	}
	return &o, o.ExcuseCrash(func() (*playscenes.Outcome, error) {
		control, err := s.play(ctx, one, mode{lane: l, begin: s.takeOffsets(one.Plan), keepsData: true})
		return &control, err
	})
}

// Doubt implements [playscenes.Player]. A plan has already waited for long before it calls a message stuck, but not for a long lease.
func (s *suite) Doubt(_ context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	if r := stuck.Report.Reasons[0]; stuck.Aged && (r.Invariant == model.EveryMessageEnds || r.Invariant == model.NoLostEffect) {
		return stuck.Inconclusive(r.Sentence + " But the kit aged the data instead of waiting, which proves no stuck message; use scenarios.Lease in the test"), nil
	}
	return stuck, nil
}
