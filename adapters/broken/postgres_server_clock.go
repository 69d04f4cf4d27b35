package broken

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/model"
)

// PostgresServerClock is a correct store on Postgres that uses the server's clock and ignores the caller's.
type PostgresServerClock struct{ *Postgres }

// PostgresServerClockContract describes [PostgresServerClock].
func PostgresServerClockContract() model.Contract {
	c := PostgresContract()
	c.Clock = model.ServerClock
	return c
}

func (p PostgresServerClock) now(ctx context.Context) (now time.Time, err error) {
	err = p.pool.QueryRow(ctx, "select now()").Scan(&now)
	return now, err
}

// Begin claims a message.
func (p PostgresServerClock) Begin(ctx context.Context, consumer, id string, _ time.Time, lease time.Duration) (model.Record, bool, error) {
	for {
		r, err := scan(p.pool.QueryRow(ctx, p.sql(`
			insert into %[1]s.dedup as d values ($1, $2, 'PROCESSING', 1, nextval('%[1]s.token'), clock_timestamp(), clock_timestamp() + $3::interval, clock_timestamp())
			on conflict (consumer, id) do update set attempts = d.attempts + 1, token = nextval('%[1]s.token'),
				claimed = clock_timestamp(), until = clock_timestamp() + $3::interval, updated = clock_timestamp()
				where d.state = 'PROCESSING' and d.until <= clock_timestamp()
			returning `+columns), consumer, id, lease))
		if err == nil {
			return r, true, nil
		}
		if !errors.Is(err, pgx.ErrNoRows) {
			return model.Record{}, false, err
		}
		r, found, err := p.Lookup(ctx, consumer, id)
		if err != nil || found {
			return r, false, err
		}
	}
}

// Complete completes by key.
func (p PostgresServerClock) Complete(ctx context.Context, consumer, id string, _ time.Time) error {
	tag, err := p.pool.Exec(ctx, p.sql(`update %s.dedup set updated = case state when 'DONE' then updated else clock_timestamp() end,
		state = 'DONE', until = null where consumer = $1 and id = $2`), consumer, id)
	if err == nil && tag.RowsAffected() == 0 {
		return model.ErrNotFound
	}
	return err
}

// CompleteClaim completes by claim.
func (p PostgresServerClock) CompleteClaim(ctx context.Context, consumer, id string, claim model.Record, _ time.Time) error {
	now, err := p.now(ctx)
	if err != nil {
		return err
	}
	_, err = p.finish(ctx, p.pool, consumer, id, claim, now)
	return err
}

// Extend makes a lease longer.
func (p PostgresServerClock) Extend(ctx context.Context, consumer, id string, claim model.Record, _ time.Time, lease time.Duration) (model.Record, error) {
	now, err := p.now(ctx)
	if err != nil {
		return model.Record{}, err
	}
	return p.Postgres.Extend(ctx, consumer, id, claim, now, lease)
}

// CommitEffect writes the effect and DONE in one transaction.
func (p PostgresServerClock) CommitEffect(ctx context.Context, consumer, id string, claim model.Record, _ time.Time, effect model.Effect) error {
	now, err := p.now(ctx)
	if err != nil {
		return err
	}
	return p.Postgres.CommitEffect(ctx, consumer, id, claim, now, effect)
}
