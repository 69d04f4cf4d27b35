package kafkatest_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

const (
	day           = 24 * time.Hour
	afterTwoDays  = twoMessages + "; clock by=48h; publish k1"
	crashesAtWork = atSecond + "crash point=before-effect"
)

// claiming claims a message for the lease, and remembers it for the window. After a failure the claim stays for the back-off.
func claiming(t *testing.T, lease, window, backOff time.Duration) scenarios.Harness {
	return kafkatest.LoopWith(t, redistest.Database(t), func(ctx context.Context, env kafkatest.Env, rdb *redis.Client) error {
		return consumeWith(ctx, env, func(ctx context.Context, value []byte) error {
			m := env.Message(value)
			before, err := rdb.SetArgs(ctx, m.ID, "busy", redis.SetArgs{Mode: "NX", Get: true, TTL: lease}).Result()
			if before == "done" {
				return nil
			}
			if !errors.Is(err, redis.Nil) {
				return errors.Join(err, errors.New("not claimed"))
			}
			if err := m.Apply(ctx); err != nil {
				return errors.Join(err, rdb.Expire(ctx, m.ID, backOff).Err())
			}
			return rdb.Set(context.WithoutCancel(ctx), m.ID, "done", window).Err()
		}, stopAtError)
	})
}

func TestTimesOfProduction(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	const lease = 5 * time.Minute
	type options = []scenarios.Option
	ofTimes := options{scenarios.RedeliveryWindow(3 * day), testharness.OnlyScenes("window|crashed")}
	impatient := scenarios.RecoversWithin(2 * time.Second)
	for name, c := range map[string]struct {
		lease, window time.Duration
		options       options
		want          string
	}{
		"remembers for a week":  {lease, 7 * day, ofTimes, "pass … lease: 5m … dedup window: 7 days"},
		"remembers for an hour": {lease, time.Hour, ofTimes, "DOUBLED … redelivery window"},
		"declares its lease":    {lease, day, options{onlyPlan(crashesAtWork), scenarios.HandlerLease(lease)}, "pass … lease: 5m … recovery time 40s"},
		"outlasts its lease":    {lease, day, options{onlyPlan(crashesAtWork), scenarios.HandlerLease(time.Second), impatient}, "STUCK"},
		"claims for ever":       {0, day, options{onlyPlan(crashesAtWork), impatient}, "STUCK"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, c.want, claiming(t, c.lease, c.window, c.lease), c.options...)
		})
	}
}

func TestAgeingProvesNoStuckMessage(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	expect(t, "inconclusive … aged the data instead of waiting", claiming(t, 5*time.Minute, day, time.Hour),
		onlyPlan(atSecond+"handler-failed rounds=1"), scenarios.RecoversWithin(2*time.Second))
}

// A crash leaves a short claim, so the kit measures no long lease.
func TestBackOffInDataIsNotStuck(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	for backOff, want := range map[time.Duration]string{10 * time.Minute: "inconclusive … once the data was 1h older", day: "STUCK"} {
		t.Run(backOff.String(), func(t *testing.T) {
			t.Parallel()
			expect(t, want, claiming(t, scenarios.Lease, day, backOff), scenarios.RecoversWithin(2*time.Second))
		})
	}
}

func TestCleanupRunsAfterAgeing(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	const orders = "SELECT count(*) FROM orders WHERE event = $1"
	for name, c := range map[string]struct{ keeps, watch, want string }{
		"keeps three days":      {"3 days", orders, "pass"},
		"keeps three hours":     {"3 hours", orders, "DOUBLED"},
		"watches recent orders": {"3 days", orders + " AND at > now() - interval '1 day'", "pass"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := pgtest.Database[*sql.DB](t, shopSchema+"; ALTER TABLE inbox ADD at timestamptz DEFAULT now()").Watch("orders", c.watch)
			d = d.Cleanup(func(ctx context.Context, db *sql.DB) error {
				_, err := db.ExecContext(ctx, "DELETE FROM inbox WHERE at < now() - $1::interval", c.keeps)
				return err
			})
			expect(t, c.want, observed(t, d, stopAtError, placeOrder), onlyPlan(afterTwoDays))
		})
	}
}
