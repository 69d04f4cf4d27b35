package dedup

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"
)

const OutboxTables = `create table orders (id text); create table outbox (n bigserial primary key, body bytea)`

// Place stores an order and its event. The event holds its own id, so each copy has the same one.
func Place(ctx context.Context, pool *pgxpool.Pool, id string, event []byte) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `insert into orders values ($1)`, id); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, `insert into outbox (body) values ($1)`, event)
		return err
	})
}

// Relay publishes events until an error occurs. Start it again then.
func Relay(ctx context.Context, pool *pgxpool.Pool, kafka *kgo.Client) error {
	const take = `delete from outbox where n = (select n from outbox order by n limit 1 for update skip locked) returning body`
	for {
		err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			var event kgo.Record
			if err := tx.QueryRow(ctx, take).Scan(&event.Value); err != nil {
				return err
			}
			return kafka.ProduceSync(ctx, &event).FirstErr()
		})
		if errors.Is(err, pgx.ErrNoRows) {
			time.Sleep(100 * time.Millisecond)
		} else if err != nil {
			return err
		}
	}
}
