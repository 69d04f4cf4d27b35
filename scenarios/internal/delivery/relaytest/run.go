// Package relaytest tests a team's outbox: the function that writes an event, and the relay that publishes it.
//
// Writers and relays are instances behind proxies. The database's proxy holds or breaks a writer's commit, and so knows which events
// are committed. The broker's proxy breaks publishes. In the end the broker itself says what it holds.
//
// Each plan has a database and a broker to itself, because a relay reads its whole table.
package relaytest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// parallelPlans is how many plans run side by side. A relay waits more than it works, but a database has few connections.
const parallelPlans = 6

// suite tests one relay. It implements [rig.Entry].
type suite struct {
	*rig.Rig
	spare chan reusableLane

	// What the first plan has shown.
	isLearned bool
	latency   time.Duration // from a commit to its publish
	requests  []request     // that follow a publish
	// repeatsEachEvent says that the relay saves its progress so rarely that no plan can wait for it.
	repeatsEachEvent bool
	// repeatInterval is the time between two publishes of an event that never ended, in nanoseconds. It is zero until then.
	repeatInterval atomic.Int64

	// sawTakeover says that an event was published twice, although its publish was only slow.
	sawTakeover atomic.Bool

	afterRefusal []request // that follow a refused one
}

// Run tests a relay: first the scenes, then random plans for a part of the budget. found receives the report of a violation before
// its plan shrinks.
func Run(ctx context.Context, h *adapters.Harness, c *config.Config, found func(checker.Report)) (checker.Report, error) {
	s := &suite{Rig: rig.New(h, c, plan.Relay), spare: make(chan reusableLane, parallelPlans)}
	s.PlansAtOnce = parallelPlans
	s.PlansHavePools = true
	report, err := s.Test(ctx, s, found)
	for len(s.spare) > 0 {
		err = errors.Join(err, (<-s.spare).Close())
	}
	return report, err
}

// SetUp implements [rig.Entry].
func (s *suite) SetUp(context.Context) error {
	switch {
	case s.Upstream == "" || s.Prepare == nil:
		return s.Errorf("a relay needs a database such as pgtest.Database")
	case slices.ContainsFunc(s.Hooks, func(h adapters.Hook) bool { return h.Role != adapters.FindsDeadLetter }):
		return s.Errorf("the test of a relay runs no queries or seeds of its database, apart from DeadLetters; put the rows that a writer needs into the schema")
	case s.Loop.Key != nil || s.Loop.Headers != nil:
		return s.Errorf("the options for keys and headers are for consumers; a relay publishes what your writer has written")
	}
	return nil
}

// Learn implements [rig.Entry].
func (s *suite) Learn(ctx context.Context, series *playscenes.Series) (*checker.Report, error) {
	s.isLearned = true
	failed, err := s.TryReuse(ctx, series)
	if failed == nil && err == nil {
		err = s.learnRefusal(ctx)
	}
	if failed == nil {
		return nil, err
	}
	return new(series.Failure(failed)), err
}

// Describe implements [rig.Entry].
func (s *suite) Describe(r *checker.Report) {
	if s.Config.KeepsOrder {
		r.Facts = append(r.Facts, checker.OrderPerKey)
	}
	s.NotCheckedIf(r.Verdict == checker.Pass && r.Counts.Unavoidable == 0, "the id of a duplicate, because the broker held no event twice when the plans ended")
	s.NotAsked("Outlasts", "a slow writer or an outage of more than "+observe.Short(cmp.Or(s.Config.Loop.Outlasts, defaultFaultDuration)))
	s.NotChecked(s.Note(note.Untested, "a crash of the database or of the broker"))
	if !s.sawTakeover.Load() {
		s.LeaveUntried(model.ExpiredLease, "only publishes were slow, and no other relay took their events over")
	}
	s.NotChecked("the orders of two processes' requests: no schedules were searched")
}

// Play implements [playscenes.Player]. No plan begins after a violation, because each may wait for the recovery time.
func (s *suite) Play(ctx context.Context, scenes []playscenes.Scene) ([]playscenes.Outcome, error) {
	return s.PlayAmongOthers(ctx, s, scenes, (*playscenes.Outcome).Violated)
}

// PlayPatiently implements [playscenes.Player]. A plan has already waited for the recovery time.
func (s *suite) PlayPatiently(_ context.Context, stuck *playscenes.Outcome) (*playscenes.Outcome, error) {
	return stuck, nil
}
