package dedup

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const InboxTable = `create table inbox (key text primary key)`

// Once runs work in the transaction that records the key. It returns false for a duplicate.
func Once(ctx context.Context, pool *pgxpool.Pool, key string, work func(pgx.Tx) error) (first bool, err error) {
	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, `insert into inbox values ($1) on conflict do nothing`, key)
		if err != nil {
			return err
		}
		first = tag.RowsAffected() == 1
		if !first {
			return nil
		}
		return work(tx)
	})
	return first, err
}
