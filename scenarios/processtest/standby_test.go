package processtest_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func TestNextWorkerStartsAhead(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	t.Parallel()
	for role, wantUnused := range map[string]int32{"starts quietly": 1, "slow": 0} { // the second one runs a migration
		h := webhook(t, self(role))
		var unused atomic.Int32
		var lives []context.Context
		open := h.OpenHandler
		h.OpenHandler = func(ctx context.Context, env scenarios.Env) (scenarios.Handler, error) {
			unused.Add(1)
			lives = append(lives, env.Alive)
			use := sync.OnceFunc(func() { unused.Add(-1) })
			handle, err := open(ctx, env)
			return func(ctx context.Context, m scenarios.Message) error {
				use()
				return handle(ctx, m)
			}, err
		}
		r, err := testharness.Run(t, h, testharness.OnlyScenes("crashed right before"))
		testharness.WantOutcome(t, "pass", r, err)
		if unused.Load() != wantUnused {
			t.Errorf("%s: %d workers got no message, want %d", role, unused.Load(), wantUnused)
		}
		if slices.ContainsFunc(lives, func(alive context.Context) bool { return alive.Err() == nil }) {
			t.Errorf("%s: a worker has outlived the test", role)
		}
	}
}

// afterCheck looks at its table once it has been idle for a moment, and skips all messages if that fails. No plan breaks that request.
func afterCheck(ctx context.Context, db *pgxpool.Pool, handle func(string) error) func(string) error {
	var isOff atomic.Bool
	check := time.AfterFunc(loadsFor/2, func() {
		_, err := db.Exec(ctx, `SELECT FROM inbox`)
		isOff.Store(err != nil)
	})
	return func(id string) error {
		check.Stop()
		if isOff.Load() {
			return nil
		}
		return handle(id)
	}
}

func TestWorkerThatLostRequestAheadGetsNoPlan(t *testing.T) {
	testlevel.Long(t, "it starts and kills real processes many times")
	t.Parallel()
	r, err := testharness.Run(t, webhook(t, self("checks its tables later")), testharness.OnlyScenes("longer than its lease|shut down right"))
	testharness.WantOutcome(t, "pass", r, err)
	if observed := strings.Join(r.Observed, "\n"); len(r.Doubts)+len(r.Withdrawn) > 0 || strings.Contains(observed, "after a plan had failed") {
		t.Errorf("doubts %q\n%s", r.Doubts, observed)
	}
}
