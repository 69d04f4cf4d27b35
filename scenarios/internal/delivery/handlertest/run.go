package handlertest

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/semaphore"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
)

const (
	// consumersAtOnce is well below what a server has connections for: a handler may open several.
	consumersAtOnce = 16
	// plansAtOnce are judged together, because one query reads the effects of all.
	plansAtOnce = 12
	// groupsOfLongRun run side by side, so that the slowest plan of a group does not leave the machine idle.
	groupsOfLongRun = 3
)

// Run tests a handler: first the scenes, then random plans for a part of the budget. found receives the report of a violation
// before its plan shrinks.
func Run(ctx context.Context, h *adapters.Harness, c *config.Config, found func(checker.Report)) (checker.Report, error) {
	return within(ctx, h, c, func(_ *suite, t *playscenes.Series) (checker.Report, error) { return t.Run(ctx, found) })
}

// Scenes plays the scenes only. It trusts the lease, because it is for spoiled handlers, which pass as they are.
func Scenes(ctx context.Context, h *adapters.Harness, c *config.Config) (checker.Report, error) {
	return within(ctx, h, c, func(s *suite, t *playscenes.Series) (checker.Report, error) {
		s.leaseIsKnown = true
		return t.RunScenes(ctx)
	})
}

// within prepares a namespace and plays the scene in which nothing goes wrong. If that fails, nothing else would show more.
func within(ctx context.Context, h *adapters.Harness, c *config.Config, test func(*suite, *playscenes.Series) (checker.Report, error)) (report checker.Report, err error) {
	if err := c.ForScenes("a handler"); err != nil {
		return checker.Report{}, fmt.Errorf("scenarios: %s: %w", h.Name, err)
	}
	c.ChooseSeed()
	s := &suite{Harness: h, Lease: c.Lease, leaseIsKnown: c.LeaseIsKnown, Seed: c.Seed, slots: semaphore.NewWeighted(consumersAtOnce)}
	namespace, drop, err := playscenes.Prepare(ctx, h)
	if err != nil {
		return checker.Report{}, err
	}
	s.namespace = namespace
	defer func() { err = errors.Join(err, s.closeIdle(ctx), drop()) }()
	groups := 1
	if c.Duration > 0 {
		groups = groupsOfLongRun
	}
	t := &playscenes.Series{
		Player: s, Config: c, Name: h.Name, Tier: plan.Handler, AtOnce: groups, GroupSize: plansAtOnce, Called: &s.called,
		Slowest: s.Lease, Why: fmt.Sprintf("leases of %v end", s.Lease),
	}
	if h.Upstream == "" {
		t.Gaps = []string{"the handler runs in the test process without a server, so no request was lost"}
	}
	t.Begin()
	if failed, err := t.First(ctx, scene.Undisturbed()); err != nil || failed != nil {
		return t.Failure(failed), err
	}
	if err := s.learnRequests(ctx); err != nil {
		return checker.Report{}, err
	}
	return test(s, t)
}

// Scenes implements [playscenes.Player].
func (s *suite) Scenes() [][]scene.Scene {
	return [][]scene.Scene{scene.Repeated(), scene.Disturbed(s.Lease, s.requests)}
}

// Draw implements [playscenes.Player].
func (s *suite) Draw(number int) scene.Scene {
	return scene.Draw(s.Seed, number, s.Lease, len(s.requests))
}

// SceneOf implements [playscenes.Player].
func (s *suite) SceneOf(p *plan.Plan) scene.Scene { return scene.Of(p, s.Lease, s.requests) }
