package baredriver

import (
	"context"
	"database/sql"
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/sqlitetest"
)

const (
	ordersSchema = `CREATE TABLE inbox (id TEXT PRIMARY KEY); CREATE TABLE orders (id TEXT NOT NULL, body BLOB); CREATE TABLE audit (id TEXT NOT NULL);`
	// A trigger makes the INSERT write several rows, so SQLite keeps a journal for that statement, and can undo it alone.
	auditTrigger = `CREATE TRIGGER log AFTER INSERT ON orders BEGIN INSERT INTO audit VALUES (new.id); END;`
)

// dropsError commits although its order may be missing. seen says how a delivery with a failed order has ended.
type dropsError struct {
	mu   sync.Mutex
	seen string
}

func (d *dropsError) handle(ctx context.Context, db *sql.DB, id string) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	mark, err := tx.ExecContext(ctx, `INSERT OR IGNORE INTO inbox VALUES (?)`, id)
	if err != nil {
		return err
	}
	if n, err := mark.RowsAffected(); n == 0 {
		return err
	}
	_, orderErr := tx.ExecContext(ctx, `INSERT INTO orders VALUES (?, zeroblob(50000))`, id)
	err = tx.Commit()
	if orderErr != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.seen = fmt.Sprintf("order: %v; commit: %v", orderErr, err)
	}
	return err
}

// compareFullDisk lets a real file run full in both ways, and looks for each among the kit's faults.
func compareFullDisk(t *testing.T, driver string) {
	for _, c := range []struct {
		undoes, schema, fault string
		verdict               checker.Verdict
	}{
		{"the transaction", ordersSchema, "server-error", checker.Pass},
		{"the statement", ordersSchema + auditTrigger, "conflict", checker.Violated},
	} {
		t.Run("a full disk undoes "+c.undoes, func(t *testing.T) {
			db := scenarios.Must(sql.Open(driver, "file:"+filepath.Join(t.TempDir(), "app.db")))
			defer db.Close()
			db.SetMaxOpenConns(1)
			scenarios.Must(db.Exec(c.schema))
			scenarios.Must(db.Exec("PRAGMA max_page_count = 1")) // the file cannot grow
			var bare, kit dropsError
			_ = bare.handle(t.Context(), db, "m") // seen has the error

			const plan = `effectonce plan 1; tier handler; worker w1 zone=0; key k1 "handler" "m1"; w1 deliver k1 fault=%s request=3; end 1`
			t.Setenv("EFFECTONCE_PLAN", fmt.Sprintf(plan, c.fault))
			file := sqlitetest.Database(t, driver, "file:app.db", c.schema).Watch("orders", `SELECT count(*) FROM orders WHERE id = ?`)
			h := file.Handler(func(db *sql.DB) scenarios.Handler {
				return func(ctx context.Context, m scenarios.Message) error { return kit.handle(ctx, db, m.ID) }
			})
			h.Name = "orders"
			r := scenarios.Must(scenarios.Explore(t.Context(), h))
			if kit.seen != bare.seen || bare.seen == "" || r.Verdict != c.verdict {
				t.Errorf("bare: %s\n kit: %s\nwant %s:\n%s", bare.seen, kit.seen, c.verdict, r.Explain())
			}
		})
	}
}
