package natstest_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/natstest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// orderUnderClaim uses the end of its claim as a fencing token, so it would notice if the kit aged a live claim.
func orderUnderClaim(ctx context.Context, db *sql.DB, id string) error {
	var ends string
	if db.QueryRowContext(ctx, `INSERT INTO claims VALUES ($1, false, now() + interval '5 minutes') ON CONFLICT (id) DO UPDATE SET ends = excluded.ends
		WHERE NOT claims.done AND claims.ends < now() RETURNING ends::text`, id).Scan(&ends) != nil {
		return db.QueryRowContext(ctx, `SELECT id FROM claims WHERE id = $1 AND done`, id).Scan(&id)
	}
	return db.QueryRowContext(ctx, `WITH mine AS (UPDATE claims SET done = true WHERE id = $1 AND ends::text = $2 AND NOT done RETURNING id)
		INSERT INTO orders SELECT id FROM mine RETURNING event`, id, ends).Scan(&id)
}

func TestLeaseRowNamesDeadlineThatApplies(t *testing.T) {
	testlevel.CI(t, "it waits for a takeover")
	t.Parallel()
	backsOff := func(c *jetstream.ConsumerConfig) {
		c.AckWait = 30 * time.Second
		c.BackOff = []time.Duration{10 * time.Second, time.Minute}
	}
	h := natstest.Loop(t, func(ctx context.Context, env natstest.Env) error {
		return consume(ctx, env, jetstream.Msg.Nak, backsOff)
	})
	const lease = "a worker outlasts its lease"
	takeover := testharness.OnlyScenes("stood still for longer")
	t.Run("at least once", func(t *testing.T) {
		r := testharness.Explore(t, h, takeover, scenarios.AtLeastOnce())
		testharness.WantRemark(t, &r, lease, "the lease is 10s, the first step of BackOff")
	})
	t.Run("no claim", func(t *testing.T) {
		r := testharness.Explore(t, h, takeover)
		testharness.WantRows(t, &r, "two workers race: DOUBLED", lease+": DOUBLED")
		testharness.WantRemark(t, &r, lease, "the lease is 10s, the first step of BackOff")
	})
}

func TestLongLeaseWithWatchedEffect(t *testing.T) {
	testlevel.Long(t, "it waits for redeliveries in many scenes")
	t.Parallel()
	d := pgtest.Database[*sql.DB](t, "CREATE TABLE claims (id text PRIMARY KEY, done bool, ends timestamptz); CREATE TABLE orders (event text)").
		Watch("orders", "SELECT count(*) FROM orders WHERE event = $1")
	r, err := testharness.Run(t, natstest.LoopWith(t, d, func(ctx context.Context, env natstest.Env, db *sql.DB) error {
		nc, err := nats.Connect(env.URL)
		if err != nil {
			return err
		}
		defer nc.Close()
		js, err := jetstream.New(nc)
		if err != nil {
			return err
		}
		consumer, err := js.CreateOrUpdateConsumer(ctx, env.Stream, jetstream.ConsumerConfig{Durable: env.Consumer})
		if err != nil {
			return err
		}
		running, err := consumer.Consume(func(m jetstream.Msg) {
			var order struct{ ID string }
			if json.Unmarshal(m.Data(), &order) == nil && orderUnderClaim(ctx, db, order.ID) == nil {
				_ = m.Ack() // otherwise the message comes again
			}
		})
		if err != nil {
			return err
		}
		defer running.Stop()
		select {
		case <-ctx.Done():
		case <-running.Closed():
		}
		return nil
	}), scenarios.Plans(4), scenarios.AllowPartial()) // no stall can outlast this lease inside a transaction
	if err != nil {
		t.Fatal(err)
	}
	if r.Verdict != checker.Pass || !slices.Contains(r.Observed, "lease: 5m") || !slices.Contains(r.Facts, checker.ResultsWatched) {
		t.Errorf("want a pass of watched results with a lease of 5m, got %s: %s %q %q", r.Verdict, r.Explain(), r.Observed, r.Facts)
	}
}
