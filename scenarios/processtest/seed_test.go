package processtest_test

import (
	"context"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/mariadbtest"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

const bookings = `CREATE TABLE customers (id varchar(64) PRIMARY KEY);
	CREATE TABLE bookings (customer varchar(64), note text, FOREIGN KEY (customer) REFERENCES customers (id));`

func TestSeedSQL(t *testing.T) {
	t.Run("Postgres", func(t *testing.T) { testSeed(t, pgtest.Database[scenarios.Address](t, bookings)) })
	t.Run("MariaDB", func(t *testing.T) { testSeed(t, mariadbtest.Database[scenarios.Address](t, bookings)) })
}

func testSeed(t *testing.T, db scenarios.Database[scenarios.Address]) {
	namespace, err := testharness.Prepare(t, db)
	testharness.Must(t, err)
	const event = `it's; "7"\`
	seed := func(statements string) error {
		run, err := db.SeedSQL(statements).Handler(nil).Hooks[0].Open(t.Context(), namespace)
		testharness.Must(t, err)
		_, err = run(t.Context(), scenarios.Message{ID: "other", Event: event})
		return err
	}
	for statements, want := range map[string]string{
		" -- nothing":                         "no statement",
		"INSERT INTO customers VALUES ('$1')": "without quotes",
		"INSERT INTO customers VALUES ($2)":   "only parameter is $1",
		"INSERT INTO customers VALUES ('":     "never ends",
		"INSERT INTO nowhere VALUES ($1)":     "nowhere",
		// The seed below fails if this one keeps its customer.
		"INSERT INTO customers VALUES ($1); INSERT INTO bookings VALUES ('nobody', '')": "foreign key",
	} {
		if err := seed(statements); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", statements, err, want)
		}
	}
	testharness.Must(t, seed("INSERT INTO customers VALUES ($1);\nINSERT INTO bookings VALUES ($1, 'costs; $1');"))
	rows, err := db.Data[0].Query(t.Context(), namespace, "SELECT note FROM bookings WHERE customer = $1", event)
	if err != nil || len(rows.Values) != 1 || rows.Values[0][0] != "costs; $1" {
		t.Errorf("%q, %v", rows.Values, err)
	}
}

func TestRedisTakesNoSeedSQL(t *testing.T) {
	h := redistest.Address(t).SeedSQL("SET a 1").Handler(func(scenarios.Address) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error { return m.Apply(ctx) }
	})
	_, err := testharness.Run(t, h)
	mustSay(t, err, "SeedSQL: this database takes no SQL; use Seed")
}
