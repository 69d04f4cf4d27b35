package pgtest_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// service is an inbox whose code can tell a reused backend from a new one.
type service struct {
	parameter    string // of its DSN
	pings        bool   // when it starts
	column       string // of its table of orders
	forDuplicate string
	racy         bool // it asks before it takes the lock
}

func (s service) open(dsn string) scenarios.Handler {
	db := scenarios.Must(sql.Open("pgx", dsn+s.parameter))
	if db.SetMaxOpenConns(1); s.pings {
		scenarios.Must(db, db.Ping())
	}
	return func(ctx context.Context, m scenarios.Message) error {
		known := false
		if s.racy {
			if err := db.QueryRowContext(ctx, "SELECT count(*) > 0 FROM inbox WHERE id = $1", m.ID).Scan(&known); known || err != nil {
				return err
			}
		}
		return s.book(ctx, db, m)
	}
}

func (s service) book(ctx context.Context, db *sql.DB, m scenarios.Message) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if locked := !s.racy; !locked {
		if err := tx.QueryRowContext(ctx, "SELECT pg_try_advisory_xact_lock(hashtext($1))", m.ID).Scan(&locked); !locked {
			return errors.Join(err, errors.New("another worker has the message"))
		}
	}
	result, err := tx.ExecContext(ctx, "INSERT INTO inbox VALUES ($1) ON CONFLICT DO NOTHING", m.ID)
	if err != nil {
		return err
	}
	if n, _ := result.RowsAffected(); n == 0 && !s.racy {
		_, err := tx.ExecContext(ctx, s.forDuplicate)
		return err
	}
	if _, err := tx.ExecContext(ctx, "INSERT INTO orders VALUES ($1)", m.ID); err != nil {
		return err
	}
	return tx.Commit()
}

func TestHandlerThatNoticesReuseGetsFullSearch(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	const (
		strict = "&require_auth=!password"
		tenant = "set_config('app.tenant', coalesce(current_setting('app.tenant', true), '1'), false)::int"
	)
	for name, c := range map[string]struct {
		service
		want string
	}{
		"plain":                     {service{}, ""},
		"require_auth":              {service{parameter: strict}, "a delivery went differently"},
		"require_auth at the start": {service{parameter: strict, pings: true}, "new Postgres backends"},
		"custom setting":            {service{column: ", tenant int DEFAULT " + tenant}, "new Postgres backends"},
		"setting for a duplicate":   {service{forDuplicate: "SELECT " + tenant + "; COMMIT"}, "new Postgres backends"},
		"bug that reuse hides":      {service{column: ", tenant text DEFAULT set_config('app.tenant', '1', true)", forDuplicate: "SELECT current_setting('app.tenant')"}, "NEVER ENDS"},
		"race with require_auth":    {service{parameter: strict, racy: true}, "DOUBLED"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := pgtest.Database[string](t, schema+"; CREATE TABLE orders (id text"+c.column+")").Watch("orders", "SELECT count(*) FROM orders WHERE id = $1")
			tier := scenarios.Concurrent
			if c.want == "NEVER ENDS" {
				tier = scenarios.Handwritten
			}
			r := testharness.Explore(t, db.Handler(c.open), scenarios.Plans(1), scenarios.Only(tier), scenarios.HandlerLease(scenarios.Lease))
			isWrong, said := c.want == "DOUBLED" || c.want == "NEVER ENDS", testharness.Unwrapped(r.Explain())+fmt.Sprint(r.Observed)
			if !strings.Contains(said, c.want) || c.want == "" && strings.Contains(said, "new Postgres backends") || isWrong == (r.Verdict == checker.Pass) {
				t.Fatalf("want %q:\n%s", c.want, said)
			}
			if !isWrong && (r.Search.Completed == nil || r.Search.Completed.Schedules < 10) { // a handler that fails at once has two
				t.Error("searched:", r.Search)
			}
		})
	}
}
