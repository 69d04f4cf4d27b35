package mariadbtest

import (
	"context"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

func (d *databases) write(ctx context.Context, name, text, id string) error {
	statements, err := sqlscript.SplitSeed(sqlscript.MySQL, text)
	if err != nil {
		return failed("seed", err)
	}
	db, err := d.open(name)
	if err != nil {
		return err
	}
	session, err := openDB(db.loginInZone())
	if err != nil {
		return err
	}
	defer session.Close()
	tx, err := session.BeginTx(ctx, nil)
	if err != nil {
		return failed("seed", err)
	}
	defer func() { _ = tx.Rollback() }() // fails after the commit
	for _, s := range statements {
		bound, err := bind(s.Text, id)
		if err != nil {
			return failed("seed", err)
		}
		if _, err := tx.ExecContext(ctx, bound); err != nil {
			return failed("seed", err)
		}
	}
	return failed("seed", tx.Commit())
}
