package looptest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// atOnce is how many plans run side by side. Clients wait more than they work, but a database has few connections. With twice as
// many plans for each processor, kafka-go gets answers too late, and then waits for them in a busy loop.
func atOnce(h *adapters.Harness, c *config.Config) int {
	if c.Duration > 0 && h.Upstream == "" {
		return 16 * runtime.GOMAXPROCS(0)
	}
	return 8
}

// suite tests one loop in one namespace. It implements [playscenes.Player].
type suite struct {
	*adapters.Harness
	config    *config.Config
	namespace string
	slots     *semaphore.Weighted // for plans
	share     int64               // the slots of one plan
	offsets   atomic.Int64        // that plans have taken
	kinds     map[plan.Fault]kind
	bodyHasID bool
	gaps      *gaps
	loops     sync.WaitGroup // that have not returned

	// What the first plans have shown.
	isKnown   bool // the loop reads from the broker of the test
	outputs   outputs
	requests  int  // see [setUp]
	holdsBack bool // it leaves messages waiting until it ends, as a batch without a timer does
	skips     bool // it drops a message that fails for ever, and the team wants that

	// What the loop has done at least once.
	commits, asides atomic.Bool
	called          atomic.Bool // see [playscenes.Series.Called]
	stopsAtEffects  atomic.Bool // it has made an effect through the kit
}

func newSuite(h *adapters.Harness, c *config.Config) (*suite, error) {
	if err := c.ForScenes("a consume loop"); err != nil {
		return nil, err
	}
	one, other := outgoing(h.Loop, playscenes.NewID(), ""), outgoing(h.Loop, playscenes.NewID(), "")
	bodyHasID := !bytes.Equal(one.Body, other.Body)
	if !bodyHasID && bytes.Equal(one.Key, other.Key) && maps.Equal(one.Headers, other.Headers) {
		return nil, errors.New("all messages are the same; put the id into the body, the key or a header")
	}
	return &suite{Harness: h, config: c, slots: semaphore.NewWeighted(int64(atOnce(h, c))), share: 1, kinds: kindsOf(h.Loop), bodyHasID: bodyHasID, gaps: newGaps()}, nil
}

// Run tests a consume loop: first the scenes, then random plans for a part of the budget. found receives the report of a
// violation before its plan shrinks.
func Run(ctx context.Context, h *adapters.Harness, c *config.Config, found func(checker.Report)) (checker.Report, error) {
	return within(ctx, h, c, func(t *playscenes.Series) (checker.Report, error) { return t.Run(ctx, found) })
}

// Scenes plays the scenes only.
func Scenes(ctx context.Context, h *adapters.Harness, c *config.Config) (checker.Report, error) {
	return within(ctx, h, c, func(t *playscenes.Series) (checker.Report, error) { return t.RunScenes(ctx) })
}

// within prepares a namespace and plays the scene in which nothing goes wrong. If that fails, nothing else would show more.
func within(ctx context.Context, h *adapters.Harness, c *config.Config, test func(*playscenes.Series) (checker.Report, error)) (report checker.Report, err error) {
	s, err := newSuite(h, c)
	if err != nil {
		return checker.Report{}, fmt.Errorf("scenarios: %s: %w", h.Name, err)
	}
	c.ChooseSeed()
	namespace, drop, err := playscenes.Prepare(ctx, h)
	if err != nil {
		return checker.Report{}, err
	}
	s.namespace = namespace
	defer func() {
		_ = timeout.Run(context.WithoutCancel(ctx), timeout.Grace, func(context.Context) error {
			s.loops.Wait() // a killed loop may hang for ever, because it waits for something that died with it
			return nil
		})
		err = errors.Join(err, drop())
	}()
	t := &playscenes.Series{Player: s, Config: c, Name: h.Name, Tier: plan.Loop, AtOnce: atOnce(h, c), GroupSize: 1, Called: &s.called}
	t.Begin()
	if failed, err := t.First(ctx, undisturbed()); err != nil || failed != nil {
		return t.Failure(failed), err
	}
	s.isKnown = true
	if failed, err := s.separate(ctx, t); err != nil || failed != nil {
		return t.Failure(failed), err
	}
	if c.Loop.SkipsPoison {
		if failed, err := t.First(ctx, failsForEver()); err != nil || failed != nil {
			return t.Failure(failed), err
		}
		s.skips = !s.asides.Load()
	}
	r, err := test(t)
	s.complete(&r)
	return r, err
}

// separate finds out whether the loop keeps offsets in its database without the name of their topic. That is right if it reads only
// one topic. But each plan has a topic of its own, so plans side by side would disturb each other. Then only one runs at a time.
func (s *suite) separate(ctx context.Context, t *playscenes.Series) (failed *playscenes.Outcome, err error) {
	if s.Upstream == "" {
		return nil, nil
	}
	again, err := s.play(ctx, undisturbed(), mode{}) // the first plan had the same offsets, in another topic
	if err != nil || !again.Violated() {
		return nil, err
	}
	s.share = int64(atOnce(s.Harness, s.config))
	return t.First(ctx, undisturbed()) // with new offsets; if this fails, too, the topic is not the reason
}

// Play implements [playscenes.Player].
func (s *suite) Play(ctx context.Context, all []scene.Scene) ([]playscenes.Outcome, error) {
	outcomes := make([]playscenes.Outcome, len(all))
	var plans errgroup.Group
	plans.SetLimit(atOnce(s.Harness, s.config)) // so that they begin in their order
	for i := range all {
		plans.Go(func() error {
			o, err := s.PlayAlone(ctx, all[i])
			outcomes[i] = *o
			return err
		})
	}
	return outcomes, plans.Wait()
}

// offsetsFor is more than a plan needs in a partition: each fault can lead to a few probes, and a loop can publish, too.
func offsetsFor(p *plan.Plan) int64 {
	n := 20
	for _, step := range p.Steps {
		if n++; step.Verb != plan.PublishStep {
			n += 8 * max(1, step.Rounds)
		}
	}
	return int64(n)
}

// PlayAlone implements [playscenes.Player]. A plan that crashes the database waits until it has the server to itself.
func (s *suite) PlayAlone(ctx context.Context, one scene.Scene) (*playscenes.Outcome, error) {
	share := s.share
	if slices.ContainsFunc(one.Plan.Steps, func(step plan.Step) bool { return step.Fault.OfServer() }) {
		share = int64(atOnce(s.Harness, s.config))
	}
	if err := s.slots.Acquire(ctx, share); err != nil {
		return &playscenes.Outcome{}, err
	}
	defer s.slots.Release(share)
	offsets := offsetsFor(one.Plan)
	o, err := s.play(ctx, one, mode{begin: s.offsets.Add(offsets) - offsets})
	if err != nil || !o.IsProof() || !o.Log.Has(model.ServerCrashed) {
		return &o, err
	}
	// The loop cannot tell a crash from the end of its connections. If only the crash hurts, the server has lost data.
	control, err := s.play(ctx, one, mode{begin: s.offsets.Add(offsets) - offsets, keepsData: true})
	if err == nil && !control.Violated() {
		o.BlameServer()
	}
	return &o, err
}

// Doubt implements [playscenes.Player]. A plan has already waited for long before it calls a message stuck.
func (s *suite) Doubt(_ context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	return stuck, nil
}
