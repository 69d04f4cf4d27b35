package pgtest_test

import (
	"context"
	"database/sql"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

// agedStore has a lease of 30 s and a TTL of a day. The fields are SQL.
type agedStore struct{ newToken, token, lease string }

func (s agedStore) harness(t *testing.T) scenarios.Harness {
	const table = `CREATE TABLE claims (key text PRIMARY KEY, token text, until timestamptz, done bool NOT NULL DEFAULT false)`
	return pgtest.Database[*sql.DB](t, table).Store(func(db *sql.DB) scenarios.Store {
		return scenarios.ByClaim[string]{Lease: 30 * time.Second, TTL: 24 * time.Hour, ErrBusy: sql.ErrNoRows, ErrDone: sql.ErrNoRows,
			Begin: func(ctx context.Context, c scenarios.Call) (token string, granted bool, err error) {
				err = db.QueryRowContext(ctx, `INSERT INTO claims AS c VALUES ($1, `+s.newToken+`, now() + '`+s.lease+`') ON CONFLICT (key)
					DO UPDATE SET token = excluded.token, until = excluded.until, done = false WHERE c.until <= now() RETURNING `+s.token, c.Key()).Scan(&token)
				return token, err == nil, err
			},
			Complete: func(ctx context.Context, c scenarios.Call, token string) error {
				return commitIf(ctx, db, c, func(tx *sql.Tx) *sql.Row {
					return tx.QueryRowContext(ctx, `UPDATE claims SET done = true, until = now() + '24 hours'
						WHERE key = $1 AND NOT done AND `+s.token+` = $2 RETURNING 1`, c.Key(), token)
				})
			},
		}
	})
}

const randomToken = "gen_random_uuid()"

func TestAgedStoreNamesLockedData(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	r := testharness.WantNoViolation(t, agedStore{randomToken, "token", "30 s"}.harness(t), scenarios.Only(scenarios.Handwritten), scenarios.AllowPartial()) // its table grows
	if gaps := strings.Join(r.Gaps, "\n"); r.Scope.RealTime || r.Scope.TTLAbove != "" || !strings.Contains(gaps, "while a transaction holds locks") {
		t.Errorf("scope %+v, gaps:\n%s", r.Scope, gaps)
	}
}

func TestAgeingShowsWrongLease(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	testharness.WantViolation(t, agedStore{randomToken, "token", "30 hours"}.harness(t), model.TakeoverAfterExpiry)
	testharness.WantViolation(t, agedStore{randomToken, "token", "25 s"}.harness(t), model.NoEarlySteal)
}

func TestTokenThatAgesIsRefused(t *testing.T) {
	for _, token := range []string{"xmin::text", "until::text"} {
		testharness.WantRefused(t, agedStore{randomToken, token, "30 s"}.harness(t), "as if the token held a time or the row's version")
	}
}

// The second of a claim is a token in real time, because a takeover comes 30 s later. A constant is none.
func TestControlSeparatesViolationFromAgeing(t *testing.T) {
	testlevel.Long(t, "it runs whole tests, or waits for other processes, on Postgres")
	for token, want := range map[string]checker.Verdict{"date_trunc('second', now())": checker.Inconclusive, "'worker'": checker.Violated} {
		r := testharness.Explore(t, agedStore{token, "token", "30 s"}.harness(t), scenarios.Only(scenarios.Handwritten))
		if r.Verdict != want || want == checker.Inconclusive && !strings.Contains(r.Limit, "of each step in real time") {
			t.Errorf("the token %s: want %s, got %s", token, want, r.Explain())
		}
	}
}
