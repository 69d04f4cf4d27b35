package backends

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios"
)

const (
	fullIsDuplicate flaw = "takes a full disk at its first write for a duplicate"
	trustsSavepoint flaw = "ignores that its savepoint is gone"
)

// In a deferred transaction, the first write can find the file locked, fail alone, or end the transaction.
func TestFullDiskAtFirstWrite(t *testing.T) {
	file := mattn().database(t, `CREATE TABLE inbox (id TEXT PRIMARY KEY); CREATE TABLE audit (id TEXT)`)
	t.Run("mark", func(t *testing.T) { wantTwins(t, file, marksFirst, none, fullIsDuplicate) })
	t.Run("savepoint", func(t *testing.T) { wantTwins(t, file, auditsFirst, none, trustsSavepoint) })
}

func marksFirst(db *sql.DB, f flaw) scenarios.Handler {
	return func(ctx context.Context, m scenarios.Message) error {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		_, err = tx.ExecContext(ctx, `INSERT INTO inbox VALUES (?)`, m.ID)
		switch text := fmt.Sprint(err); {
		case strings.Contains(text, "UNIQUE"), f == fullIsDuplicate && strings.Contains(text, "full"):
			return tx.Commit()
		case err != nil:
			return err
		}
		if err := m.ApplyTx(ctx, tx); err != nil {
			return err
		}
		return tx.Commit()
	}
}

// auditsFirst can do without its audit row. It has its effect before its mark, so both need the transaction.
func auditsFirst(db *sql.DB, f flaw) scenarios.Handler {
	return func(ctx context.Context, m scenarios.Message) error {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if _, err := tx.ExecContext(ctx, `SAVEPOINT audit`); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, `INSERT INTO audit VALUES (?)`, m.ID); err != nil {
			if _, err := tx.ExecContext(ctx, `ROLLBACK TO audit`); err != nil && f != trustsSavepoint {
				return err
			}
		}
		if err := m.ApplyTx(ctx, tx); err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, `INSERT INTO inbox VALUES (?)`, m.ID)
		if strings.Contains(fmt.Sprint(err), "UNIQUE") {
			return nil
		}
		if err != nil {
			return err
		}
		return tx.Commit()
	}
}
