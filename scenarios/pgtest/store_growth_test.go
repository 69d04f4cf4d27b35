package pgtest_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
)

func TestOnlyStoresOwnDataGrowsForEver(t *testing.T) {
	testlevel.Long(t, "it runs whole tests of stores")
	db := pgtest.Database[*pgxpool.Pool](t, leasesTable+`; CREATE TABLE written (what text)`)
	for name, c := range map[string]struct {
		isRead     bool // by a duplicate
		cleansIdle bool // the cleaner waits for an hour after its start
		grows, gap string
	}{
		"responses that Prune forgets": {isRead: true, grows: `["written"]`},
		"a business table":             {gap: "counts as business data"},
		"a cleaner with a low rate":    {cleansIdle: true, gap: "limits its own rate"},
	} {
		var lines []string
		r := testharness.Explore(t, db.Store(func(pool *pgxpool.Pool) scenarios.Store {
			s, started := leases(pool, func(error) bool { return false }), time.Now()
			begin, finish := s.Begin, s.Complete
			s.Begin = func(ctx context.Context, call scenarios.Call) (int64, bool, error) {
				token, granted, err := begin(ctx, call)
				if c.isRead && !granted && err == nil {
					_, err = pool.Exec(ctx, "SELECT FROM written WHERE what = md5($1::text)", call.Key())
				}
				return token, granted, err
			}
			s.Complete = func(ctx context.Context, call scenarios.Call, token int64) error {
				if _, err := pool.Exec(ctx, "INSERT INTO written VALUES (md5($1::text))", call.Key()); err != nil {
					return err
				}
				return finish(ctx, call, token)
			}
			s.Forever = false
			s.Prune = func(ctx context.Context, before time.Time) (int, error) {
				if c.cleansIdle && time.Since(started) < time.Hour {
					return 0, nil
				}
				tag, err := pool.Exec(ctx, `DELETE FROM leases WHERE done_at < $1`, before)
				return int(tag.RowsAffected()), err
			}
			return s
		}), testharness.BareRefusal, scenarios.Only(scenarios.Chaos), scenarios.Classes("none"), scenarios.Plans(1),
			scenarios.Progress(func(line string) { lines = append(lines, line) }))
		if len(r.Reasons) > 0 || r.Scope.Grows != c.grows || !strings.Contains(strings.Join(r.Gaps, "\n"), c.gap) {
			t.Errorf("%s: grows %q, gaps %q", name, r.Scope.Grows, r.Gaps)
		}
		if saidFirst := len(lines) > 0 && strings.Contains(lines[0], "grows for ever"); saidFirst != (c.grows != "") {
			t.Errorf("%s: before the plans, the run said %q", name, lines)
		}
	}
}
