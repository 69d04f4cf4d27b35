package kafkatest_test

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/providertest"
)

// No loop in this file calls the kit.

const shopSchema = inboxSchema + `;
CREATE TABLE orders (n serial, event text, at timestamptz DEFAULT now());
CREATE TABLE account AS SELECT 0 AS balance;
CREATE TABLE dead (id text);
CREATE TABLE invoices (id bigint PRIMARY KEY, paid int DEFAULT 0)`

type payment struct{ ID, Event string }

func observed[DB any](t *testing.T, d scenarios.Database[DB], onError func(error) error, handle func(context.Context, DB, payment) error) scenarios.Harness {
	return kafkatest.LoopWith(t, d, func(ctx context.Context, env kafkatest.Env, db DB) error {
		return consumeWith(ctx, env, func(ctx context.Context, value []byte) error {
			var p payment
			if err := json.Unmarshal(value, &p); err != nil {
				return err
			}
			return handle(ctx, db, p)
		}, onError)
	})
}

func placeOrder(ctx context.Context, db *sql.DB, p payment) error {
	return once(ctx, db, p.ID, func(tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, "INSERT INTO orders (event) VALUES ($1)", cmp.Or(p.Event, p.ID))
		return err
	})
}

func orBury(ctx context.Context, db *sql.DB, p payment) (err error) {
	if placeOrder(ctx, db, p) != nil {
		_, err = db.ExecContext(ctx, "INSERT INTO dead VALUES ($1)", p.ID)
	}
	return err
}

func credit(lock string) func(context.Context, *sql.DB, payment) error {
	return func(ctx context.Context, db *sql.DB, p payment) error {
		return once(ctx, db, p.ID, func(tx *sql.Tx) error {
			var balance int
			err := tx.QueryRowContext(ctx, "SELECT balance FROM account "+lock).Scan(&balance)
			if err == nil {
				_, err = tx.ExecContext(ctx, "UPDATE account SET balance = $1", balance+1)
			}
			return err
		})
	}
}

// executing runs one statement, with the id as a number if it has a parameter.
func executing(statement string) func(context.Context, *sql.DB, payment) error {
	return func(ctx context.Context, db *sql.DB, p payment) error {
		id, _ := strconv.Atoi(p.ID)
		_, err := db.ExecContext(ctx, statement, []any{id}[:strings.Count(statement, "$1")]...)
		return err
	}
}

func TestWatchedLoops(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	db := pgtest.Database[*sql.DB](t, shopSchema)
	orders, balance := db.Watch("orders", "SELECT * FROM orders WHERE event = $1"), db.Watch("account", "SELECT balance FROM account")
	invoices := db.Watch("invoice", "SELECT paid FROM invoices WHERE id = $1").Seed(func(ctx context.Context, db *sql.DB, m scenarios.Message) error {
		return executing("INSERT INTO invoices VALUES ($1)")(ctx, db, payment{ID: m.ID})
	})
	byEvent := func(ctx context.Context, db *sql.DB, p payment) error {
		return placeOrder(ctx, db, payment{ID: p.Event})
	}
	type options = []scenarios.Option
	scenes, fails := options{scenarios.Only(scenarios.Handwritten)}, options{onlyPlan(atSecond + "handler-failed")}
	crashes := options{onlyPlan(atSecond + "crash point=after-effect"), scenarios.IDs(func(n int64) string { return fmt.Sprint(n) })}
	overtaken := options{onlyPlan("publish k1; delivery-fault k1 fault=stall request=3 partition=1"), twoConsumers}
	resends := options{onlyPlan(twoMessages + "; publish k1 nonce=1"), scenarios.ResendsEvents(), scenarios.Body(func(m scenarios.Message) []byte {
		return fmt.Appendf(nil, `{"id": %q, "event": %q}`, m.ID, m.Event)
	})}
	for name, c := range map[string]struct {
		loop    scenarios.Harness
		options options
		want    string
	}{
		"inbox":                  {observed(t, orders, stopAtError, placeOrder), scenes, "pass … no watching query names: inbox"},
		"goes on after an error": {observed(t, orders, goOn, placeOrder), fails, "LOST … which had failed … found no row … INSERT INTO orders"},
		"dead-letter table":      {observed(t, orders.DeadLetters("SELECT id FROM dead WHERE id = $1"), stopAtError, orBury), fails, "pass"},
		"dedups by message":      {observed(t, orders, stopAtError, placeOrder), resends, "DOUBLED"},
		"dedups by event":        {observed(t, orders, stopAtError, byEvent), resends, "pass"},
		"adds to a seeded row":   {observed(t, invoices, stopAtError, executing("UPDATE invoices SET paid = paid + 1 WHERE id = $1")), crashes, "DOUBLED … expected (paid=1), found (paid=2)"},
		"sets a seeded row":      {observed(t, invoices, stopAtError, executing("UPDATE invoices SET paid = 1 WHERE id = $1")), crashes, "pass"},
		"sends no id":            {observed(t, balance, stopAtError, executing("UPDATE account SET balance = balance + 1")), crashes, "DOUBLED"},
		"lost update":            {observed(t, balance, stopAtError, credit("")), overtaken, "LOST … different messages at once … account: expected"},
		"locked update":          {observed(t, balance, stopAtError, credit("FOR UPDATE")), overtaken, "pass"},
		"useless query":          {observed(t, balance, stopAtError, placeOrder), nil, "error … sees no change"},
		"missing table":          {observed(t, balance, stopAtError, executing("DELETE FROM carts")), nil, `error … relation "carts" does not exist`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, c.want, c.loop, c.options...)
		})
	}
}

// posting sends one request for each path. It checks the status of the first few.
func posting(t *testing.T, key func(payment) string, checked int, paths ...string) scenarios.Harness {
	provider := providertest.New(providertest.Provider{Key: func(r *http.Request) string { return r.Header.Get("Idempotency-Key") }})
	return observed(t, provider, stopAtError, func(ctx context.Context, to providertest.Endpoint, p payment) error {
		for n, path := range paths {
			r, err := http.NewRequestWithContext(ctx, http.MethodPost, to.URL+strings.ReplaceAll(path, "ID", p.ID), nil)
			if err != nil {
				return err
			}
			r.Header.Set("Idempotency-Key", path+key(p))
			response, err := http.DefaultClient.Do(r)
			if err != nil {
				return err
			}
			if response.Body.Close(); response.StatusCode != http.StatusOK && n < checked {
				return errors.New(response.Status)
			}
		}
		return nil
	})
}

func stableKey(p payment) string { return p.ID }

func TestLoopsThatCallProvider(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of loops")
	t.Parallel()
	freshKey := func(payment) string { return time.Now().String() }
	for want, h := range map[string]scenarios.Harness{
		"pass":                           posting(t, stableKey, 2, "/charge/ID", "/mail"),
		"DOUBLED … two idempotency keys": posting(t, freshKey, 1, "/charge/ID"),
		`LOST … effect "POST /mail"`:     posting(t, stableKey, 1, "/charge/ID", "/mail"),
		"error … names no message":       posting(t, freshKey, 1, "/mail"),
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			expect(t, want, h, testharness.OnlyScenes("effect|twice"))
		})
	}
}

func TestSelfCheckOfObservedLoop(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	scenarios.SelfCheck(t, posting(t, stableKey, 1, "/charge"))
}

// The loop only stores a job. A worker in the same program places the order.
func TestDeferredWorkOfLoop(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	d := pgtest.Database[*sql.DB](t, shopSchema+"; CREATE TABLE jobs (id text PRIMARY KEY, done bool DEFAULT false)").Watch("orders", "SELECT count(*) FROM orders WHERE event = $1")
	expect(t, "pass", kafkatest.LoopWith(t, d, func(ctx context.Context, env kafkatest.Env, db *sql.DB) error {
		go func() {
			for ; ctx.Err() == nil; timeout.Pause(ctx, 200*time.Millisecond) {
				_, _ = db.ExecContext(ctx, "WITH due AS (UPDATE jobs SET done = true WHERE NOT done RETURNING id) INSERT INTO orders (event) SELECT id FROM due")
			}
		}()
		return consumeWith(ctx, env, func(ctx context.Context, value []byte) error {
			_, err := db.ExecContext(ctx, "INSERT INTO jobs VALUES ($1::json->>'id') ON CONFLICT DO NOTHING", string(value))
			return err
		}, stopAtError)
	}), onlyPlan(atSecond+"crash point=after-commit"), scenarios.DeferredWork(time.Minute))
}
