package pgtest

import (
	"context"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

// write runs a seed as one batch, which is one transaction. It has a connection of its own, because the kit's sessions fire no triggers.
func (d *databases) write(ctx context.Context, name, text, id string) error {
	statements, err := sqlscript.SplitSeed(sqlscript.Postgres, text)
	if err != nil {
		return failed("seed", err)
	}
	var batch pgconn.Batch
	for _, s := range statements {
		bound, ids, err := bind(s.Text, id)
		if err != nil {
			return failed("seed", err)
		}
		batch.ExecParams(bound, ids, nil, nil, nil)
	}
	config, err := d.configOf(name, "")
	if err != nil {
		return err
	}
	conn, err := pgconn.ConnectConfig(ctx, &config.Config)
	if err != nil {
		return failed("seed", err)
	}
	defer conn.Close(ctx)
	return failed("seed", conn.ExecBatch(ctx, &batch).Close())
}
