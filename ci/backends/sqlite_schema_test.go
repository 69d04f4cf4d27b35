package backends

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/sqlitetest"
)

func TestWorkerSeesSchema(t *testing.T) {
	const table, count = "CREATE TABLE t (n); INSERT INTO t VALUES (1);", "SELECT count(*) FROM t"
	for _, c := range []struct{ name, parameters, schema, query, want string }{
		{"goose", "", "-- +goose Up\n" + table + "\n-- +goose Down\nDROP TABLE t;", count, "1"},
		{"dbmate", "", "-- migrate:up\n" + table + "\n-- migrate:down\nDROP TABLE t;", count, "1"},
		{"no commit", "", "BEGIN;" + table, count, "1"},
		{"open comment", "", table + "/* the end", count, "1"},
		{"exclusive", "", "PRAGMA locking_mode = EXCLUSIVE;" + table, count, "1"},
		{"foreign keys", "", "PRAGMA foreign_keys = OFF;" + table + "PRAGMA foreign_keys = ON", "PRAGMA foreign_keys", "1"},
		{"ignored in a transaction", "", "BEGIN; PRAGMA foreign_keys = ON; COMMIT", "PRAGMA foreign_keys", "0"},
		{"dump", "_fk=1", "PRAGMA foreign_keys=OFF; BEGIN;" + table + "COMMIT;", "PRAGMA foreign_keys", "1"},
		{"timeout", "", "pragma BUSY_TIMEOUT(70)", "PRAGMA busy_timeout", "70"},
		{"timeout of the DSN", "_busy_timeout=80", "PRAGMA busy_timeout = 70", "PRAGMA busy_timeout", "80"},
		{"like", "", "PRAGMA case_sensitive_like = ON", "SELECT 'a' LIKE 'A'", "0"},
		{"of the file", "", "PRAGMA journal_mode = WAL; PRAGMA user_version = 3; PRAGMA wal_checkpoint(FULL)", "PRAGMA journal_mode", "wal"},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := sqlitetest.Database(t, "sqlite3", "app.db?"+c.parameters, c.schema)
			if err := file.Prepare(t.Context(), "seen"); err != nil {
				t.Fatal(err)
			}
			defer file.Drop(t.Context(), "seen")
			var got string
			err := scenarios.Must(file.Connect(t.Context(), "seen", file.Upstreams)).QueryRow(c.query).Scan(&got)
			if got != c.want {
				t.Errorf("%s gives %q, %v; want %s", c.query, got, err, c.want)
			}
		})
	}
}

const cascadeSchema = `CREATE TABLE claims (key TEXT PRIMARY KEY, token TEXT NOT NULL, until INTEGER NOT NULL);
CREATE TABLE done (key TEXT PRIMARY KEY REFERENCES claims ON DELETE CASCADE, at INTEGER NOT NULL)`

// prunesByCascade needs foreign keys.
func prunesByCascade(db *sql.DB) scenarios.Store {
	const (
		claim = `INSERT INTO claims VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET token = ?2, until = ?3
			WHERE until <= ?4 AND key NOT IN (SELECT key FROM done)`
		finish = `INSERT INTO done SELECT key, ? FROM claims WHERE key = ? AND token = ? ON CONFLICT DO UPDATE SET at = at`
		prune  = `DELETE FROM claims WHERE key IN (SELECT key FROM done WHERE at < ?)`
	)
	return scenarios.ByClaim[string]{
		Begin: func(ctx context.Context, c scenarios.Call) (string, bool, error) {
			token := rand.Text()
			granted, err := changed(db.ExecContext(ctx, claim, c.Key(), token, c.Now().Add(c.Lease()).UnixNano(), c.Now().UnixNano()))
			return token, granted, err
		},
		Complete: func(ctx context.Context, c scenarios.Call, token string) error {
			if isDone, err := changed(db.ExecContext(ctx, finish, c.Now().UnixNano(), c.Key(), token)); !isDone {
				return cmp.Or(err, errLost)
			}
			return nil
		},
		Prune: func(ctx context.Context, before time.Time) (int, error) {
			result, err := db.ExecContext(ctx, prune, before.UnixNano())
			if err != nil {
				return 0, err
			}
			n, err := result.RowsAffected()
			return int(n), err
		},
	}
}

func TestPragmaInSchema(t *testing.T) {
	const schema = "PRAGMA foreign_keys = ON;" + cascadeSchema
	wantOfWrittenPlans(t, mattn().store(t, cascadeSchema, prunesByCascade), checker.Violated)
	wantOfWrittenPlans(t, mattn().oneProcess(t, schema, prunesByCascade), checker.Pass, acceptsBareRefusal)
	r := wantComplete(t, mattn().store(t, schema, prunesByCascade), acceptsBareRefusal)
	if !strings.Contains(fmt.Sprint(r.Notes), "PRAGMA foreign_keys = 1; production needs that in the DSN") {
		t.Errorf("the pass is silent about the pragma:\n%v", r.Notes)
	}
}

func TestPassNamesSharedCache(t *testing.T) {
	shared := setting{driver: "sqlite3", dsn: mattn().dsn + "&cache=shared"}
	r := wantOfWrittenPlans(t, shared.oneProcess(t, inboxSchema, inboxWith(none)), checker.Pass)
	if !strings.Contains(fmt.Sprint(r.Notes), "cache=shared") {
		t.Errorf("the pass is silent about the cache:\n%v", r.Notes)
	}
}
