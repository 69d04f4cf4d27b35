package looptest

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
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
	plans     atomic.Int64        // that have begun

	stuckAfter time.Duration // see the constant
	isKnown    bool          // the loop has passed its first scene, so it reads from the broker of the test

	outputs envelope.Outputs // from the first scene

	commits atomic.Bool    // the loop has committed an offset at least once
	asides  atomic.Bool    // the loop has put a message aside at least once
	called  atomic.Bool    // see [playscenes.Series.Called]
	isIdle  atomic.Bool    // see [execution.isIdle]; no other plan has to wait for it
	loops   sync.WaitGroup // that have not returned
	faults  *playscenes.FaultTally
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
	if err := c.ForScenes("a consume loop"); err != nil {
		return checker.Report{}, fmt.Errorf("scenarios: %s: %w", h.Name, err)
	}
	c.ChooseSeed()
	s := &suite{Harness: h, config: c, slots: semaphore.NewWeighted(int64(atOnce(h, c))), share: 1, stuckAfter: stuckAfter, faults: playscenes.NewFaultTally()}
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
	t := &playscenes.Series{Player: s, Config: c, Name: h.Name, Tier: plan.Loop, AtOnce: atOnce(h, c), GroupSize: 1, Called: &s.called, Gaps: []string{"a panic in the handler, because it would end the test"}}
	if h.Loop.Acks {
		for _, f := range scene.WithoutAcks() {
			s.faults.CannotTry(f)
		}
	}
	t.Begin()
	if failed, err := t.First(ctx, scene.LoopUndisturbed()); err != nil || failed != nil {
		return t.Failure(failed), err
	}
	s.isKnown = true
	if failed, err := s.separate(ctx, t); err != nil || failed != nil {
		return t.Failure(failed), err
	}
	r, err := test(t)
	if c.MayRepeat {
		r.Facts = append(r.Facts, checker.RepeatsAccepted)
	}
	r.Gaps = append(r.Gaps, s.gaps()...)
	return r, err
}

// separate finds out whether the loop keeps offsets in its database without the name of their topic. That is right if it reads only
// one topic. But each plan has a topic of its own, so plans side by side would disturb each other. Then only one runs at a time.
func (s *suite) separate(ctx context.Context, t *playscenes.Series) (failed *playscenes.Outcome, err error) {
	if s.Upstream == "" {
		return nil, nil
	}
	again, err := s.play(ctx, scene.LoopUndisturbed(), 0) // the first plan had the same offsets, in another topic
	if err != nil || !again.Violated() {
		return nil, err
	}
	s.share = int64(atOnce(s.Harness, s.config))
	return t.First(ctx, scene.LoopUndisturbed()) // with new offsets; if this fails, too, the topic is not the reason
}

// Play implements [playscenes.Player].
func (s *suite) Play(ctx context.Context, all []scene.Scene) ([]playscenes.Outcome, error) {
	outcomes := make([]playscenes.Outcome, len(all))
	var plans errgroup.Group
	for i := range all {
		plans.Go(func() error {
			o, err := s.PlayAlone(ctx, all[i])
			outcomes[i] = *o
			return err
		})
	}
	return outcomes, plans.Wait()
}

// offsetsOfPlan is more than any plan needs in a partition.
const offsetsOfPlan = 50

// PlayAlone implements [playscenes.Player].
func (s *suite) PlayAlone(ctx context.Context, one scene.Scene) (*playscenes.Outcome, error) {
	if err := s.slots.Acquire(ctx, s.share); err != nil {
		return &playscenes.Outcome{}, err
	}
	defer s.slots.Release(s.share)
	o, err := s.play(ctx, one, (s.plans.Add(1)-1)*offsetsOfPlan)
	return &o, err
}

// Scenes implements [playscenes.Player].
func (s *suite) Scenes() [][]scene.Scene {
	repeated, all := scene.LoopRepeated(), scene.LoopDisturbed()
	if s.Loop.Acks {
		repeated, all = scene.AckLoopRepeated(), scene.AckLoopDisturbed()
	}
	if s.Upstream != "" {
		all = append(all, scene.LoopRequests()...)
	}
	return [][]scene.Scene{repeated, all}
}

// Draw implements [playscenes.Player].
func (s *suite) Draw(number int) scene.Scene {
	return scene.DrawLoop(s.config.Seed, number, s.Upstream != "", s.Loop.Acks)
}

// SceneOf implements [playscenes.Player].
func (s *suite) SceneOf(p *plan.Plan) scene.Scene { return scene.LoopOf(p, s.Loop.Acks) }

// Doubt implements [playscenes.Player]. A plan has already waited for long before it calls a message stuck.
func (s *suite) Doubt(_ context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	return stuck, nil
}
