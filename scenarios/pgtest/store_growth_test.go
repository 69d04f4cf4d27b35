package pgtest_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/pgtest"
	"github.com/jackc/pgx/v5/pgxpool"
)

func TestOnlyStoresOwnDataGrowsForEver(t *testing.T) {
	db := pgtest.Database[*pgxpool.Pool](t, leasesTable+`; CREATE TABLE written (what text)`)
	for name, c := range map[string]struct {
		writes     string // in the completion; $1 is the key
		cleansIdle bool   // the cleaner waits for an hour after its start
		grows, gap string
	}{
		"an index of all keys":      {writes: "$1::text", grows: `["written"]`},
		"a business table":          {writes: "length($1::text)", gap: "count as business data"},
		"a cleaner with a low rate": {writes: "$1::text", cleansIdle: true, gap: "limits its own rate"},
	} {
		var lines []string
		r := testharness.WantNoViolation(t, db.Store(func(pool *pgxpool.Pool) scenarios.Store {
			s, started := leases(pool, func(error) bool { return false }), time.Now()
			finish := s.Complete
			s.Complete = func(ctx context.Context, call scenarios.Call, token int64) error {
				if _, err := pool.Exec(ctx, "INSERT INTO written SELECT "+c.writes, call.Key()); err != nil {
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
		}), scenarios.Only(scenarios.Chaos), scenarios.Classes("none"), scenarios.Plans(1), scenarios.Progress(func(line string) { lines = append(lines, line) }))
		if r.Scope.Grows != c.grows || !strings.Contains(strings.Join(r.Gaps, "\n"), c.gap) {
			t.Errorf("%s: grows %q, gaps %q", name, r.Scope.Grows, r.Gaps)
		}
		if saidFirst := len(lines) > 0 && strings.Contains(lines[0], "grows for ever"); saidFirst != (c.grows != "") {
			t.Errorf("%s: before the plans, the run said %q", name, lines)
		}
	}
}
