package backends

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/sqlitetest"
)

// The manual's page on stores shows the bodies of these tests.

func TestInboxOnSQLite(t *testing.T) {
	file := sqlitetest.Database(t, "sqlite3", "app.db?_journal_mode=WAL", inboxSchema)
	scenarios.Test(t, file.Store(func(db *sql.DB) scenarios.Store {
		return scenarios.Inbox{Forever: true, Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
			return inbox{db: db}.once(ctx, c.Key(), func(tx *sql.Tx) error { return c.ApplyTx(ctx, tx) })
		}}
	}))
}

func TestClaimsOnMemcached(t *testing.T) {
	memcached := startMemcached(t).Addr
	server := scenarios.AnyServer{Addr: memcached, Age: shortenTTL(t, memcached)}
	scenarios.Test(t, scenarios.OnServer(server, func(addr string) scenarios.Store {
		s := connectMemcached(addr)
		return scenarios.ByClaim[string]{
			Lease: lease, TTL: window, ErrBusy: errBusy, Begin: s.begin, Complete: s.complete, Close: s.close,
			Contract: scenarios.Contract{Precision: 2 * time.Second}, // the clock of memcached sometimes skips a second
		}
	}))
}
