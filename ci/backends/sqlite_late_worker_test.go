package backends

import (
	"context"
	"database/sql"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
)

// A takeover deletes the expired row, and then inserts one. A late completion between the two finds nothing, which its risk excuses. The
// wrong twin also deletes what that completion has made DONE.
func TestTakeoverByDeleteAndInsert(t *testing.T) {
	for f, want := range map[flaw]checker.Verdict{none: checker.Pass, race: checker.Violated} {
		h := mattn().store(t, claimsSchema, func(db *sql.DB) scenarios.Store {
			begin := func(ctx context.Context, c scenarios.Call) (bool, error) {
				var token string
				err := db.QueryRowContext(ctx, `SELECT ifnull(max(token), '') FROM claims WHERE key = ? AND until < ?`, c.Key(), now()).Scan(&token)
				if token != "" {
					_, err = db.ExecContext(ctx, `DELETE FROM claims WHERE key = ? AND (until < ? OR ? AND token = 'DONE')`, c.Key(), now(), f == race && token != done)
				}
				if err != nil {
					return false, err
				}
				return changed(db.ExecContext(ctx, `INSERT OR IGNORE INTO claims VALUES (?, 'held', ?)`, c.Key(), now().Add(lease)))
			}
			complete := func(ctx context.Context, c scenarios.Call) error {
				_, err := db.ExecContext(ctx, `UPDATE claims SET token = 'DONE', until = ? WHERE key = ?`, now().Add(window), c.Key())
				return err
			}
			return scenarios.ByKey{Lease: lease, TTL: window, Begin: begin, Complete: complete}
		})
		byKey := scenarios.Accept(scenarios.LateWorker, "it completes by key")
		mayGrow := scenarios.AllowPartial() // only its own key deletes an expired row
		if r := explore(t, h, scenarios.Only(scenarios.Handwritten), byKey, acceptsBareRefusal, mayGrow); r.Verdict != want {
			t.Errorf("want %s:\n%s", want, r.Explain())
		}
	}
}
