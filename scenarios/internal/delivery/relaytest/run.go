// Package relaytest tests a team's outbox: the function that writes an event, and the relay that publishes it.
//
// Writers and relays are instances behind proxies. The database's proxy holds or breaks a writer's commit, and so knows which events
// are committed. The broker's proxy breaks publishes. In the end the broker itself says what it holds.
//
// Each plan has a database and a broker of its own, because a relay reads its whole table.
package relaytest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/scene"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// atOnce is how many plans run side by side. A relay waits more than it works, but a database has few connections.
const atOnce = 6

// suite tests one relay. It implements [playscenes.Player].
type suite struct {
	*adapters.Harness
	config *config.Config
	sender observe.Sender
	calls  sync.WaitGroup // of the team's code, that have not returned

	// What the first plan has shown.
	isKnown bool
	latency time.Duration // from a commit to its publish
}

// Run tests a relay: first the scenes, then random plans for a part of the budget. found receives the report of a violation before
// its plan shrinks.
func Run(ctx context.Context, h *adapters.Harness, c *config.Config, found func(checker.Report)) (checker.Report, error) {
	s := &suite{Harness: h, config: c, sender: observe.Sender{ID: c.MessageID}}
	if err := errors.Join(c.ForScenes("a relay"), s.checkOptions(), s.sender.Check()); err != nil {
		return checker.Report{}, fmt.Errorf("scenarios: %s: %w", h.Name, err)
	}
	c.ChooseSeed()
	defer func() { // killed code may hang for ever
		_ = timeout.Run(context.WithoutCancel(ctx), timeout.Grace, func(context.Context) error { s.calls.Wait(); return nil })
	}()
	t := &playscenes.Series{Player: s, Config: c, Name: h.Name, Tier: plan.Relay, AtOnce: atOnce, Called: new(atomic.Bool)}
	t.Begin()
	if failed, err := t.First(ctx, undisturbed()); err != nil || failed != nil {
		return t.Failure(failed), err
	}
	s.isKnown = true
	r, err := t.Run(ctx, found)
	s.complete(&r)
	playscenes.Assess(&r)
	return r, err
}

func (s *suite) checkOptions() error {
	switch c := s.config; {
	case s.Upstream == "" || s.Prepare == nil:
		return errors.New("a relay needs a database such as pgtest.Database")
	case len(s.Hooks) > 0:
		return errors.New("the test of a relay runs no queries or seeds of its database; put the rows that a writer needs into the schema")
	case s.Loop.Key != nil || s.Loop.Headers != nil || c.MessageBody != nil:
		return errors.New("the options for keys, headers and bodies are for consumers; a relay publishes what your writer has written")
	case c.Loop != config.LoopDemands{Recovery: c.Loop.Recovery}, c.ResendsEvents, c.RenewsClaims, c.RecoversPanics, c.SharedHandler, c.DeferredWork+c.RedeliveryWindow > 0:
		return errors.New("an option is for handlers or consume loops; those for a relay are InOrder, RecoversWithin and IDs")
	}
	return nil
}

// complete says what a pass has left out.
func (s *suite) complete(r *checker.Report) {
	if s.config.KeepsOrder {
		r.Facts = append(r.Facts, checker.OrderPerKey)
	}
	if r.Verdict != checker.Pass {
		return
	}
	if !s.config.KeepsOrder {
		r.Gaps = append(r.Gaps, "the order of events with the same key; the option scenarios.InOrder demands it")
	}
	if r.Counts.Unavoidable == 0 {
		r.Gaps = append(r.Gaps, "the id of a duplicate, because the broker held no event twice when the plans ended")
	}
	r.Gaps = append(r.Gaps, "a crash of the database or of the broker")
}

// Play implements [playscenes.Player]. No plan begins after a violation, because each may wait for the recovery time.
func (s *suite) Play(ctx context.Context, all []scene.Scene) ([]playscenes.Outcome, error) {
	outcomes := make([]playscenes.Outcome, len(all))
	var plans errgroup.Group
	var failed atomic.Bool
	plans.SetLimit(atOnce)
	for i := range all {
		plans.Go(func() error {
			if outcomes[i].Scene = all[i]; failed.Load() {
				return nil
			}
			o, err := s.PlayAlone(ctx, all[i])
			if outcomes[i] = *o; err != nil || o.Violated() {
				failed.Store(true)
			}
			return err
		})
	}
	return outcomes, plans.Wait()
}

// Doubt implements [playscenes.Player]. A plan has already waited for the recovery time.
func (s *suite) Doubt(_ context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	return stuck, nil
}
