package broken

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/effectonce/effectonce/model"
)

// Flaws of a [PostgresInbox] that writes the mark and the effect in two transactions.
const (
	MarkFirst    Flaw = "mark-then-effect" // the mark is committed first
	EffectBefore Flaw = "effect-then-mark" // the effect is committed first
)

// PostgresInbox is an inbox on Postgres with the tables of PreparePostgresInbox. It is safe for concurrent use. MarkTakenBack
// and SelectThenWrite are two of its flaws, too.
type PostgresInbox struct{ *Postgres }

// PreparePostgresInbox creates the schema of a namespace with its tables.
func PreparePostgresInbox(ctx context.Context, admin *pgxpool.Pool, namespace string) error {
	_, err := admin.Exec(ctx, fmt.Sprintf(`
		create schema %[1]s;
		create table %[1]s.marks (consumer text collate "C", id text collate "C", at timestamptz not null, primary key (consumer, id));
		create table %[1]s.ledger (consumer text, id text, effect text, account text, amount bigint)`, namespace))
	return err
}

// PostgresInboxContract describes [PostgresInbox].
func PostgresInboxContract() model.Contract {
	c := PostgresContract()
	c.NoLease, c.NoAttempts = true, true
	return c
}

const (
	insertMark   = `insert into %s.marks values ($1, $2, $3) on conflict do nothing`
	insertEffect = `insert into %s.ledger values ($1, $2, $3, $4, $5)`
	selectMark   = `select true from %s.marks where consumer = $1 and id = $2`
)

// ApplyOnce applies a message that has no mark.
func (p PostgresInbox) ApplyOnce(ctx context.Context, consumer, id string, now time.Time, effect model.Effect) (bool, error) {
	if err := checkKey(consumer, id); err != nil {
		return false, err
	}
	switch p.flaw {
	case MarkFirst:
		if fresh, err := p.mark(ctx, p.pool, consumer, id, now); err != nil || !fresh {
			return false, err
		}
		return true, p.write(ctx, p.pool, consumer, id, effect)
	case EffectBefore:
		if marked, err := p.marked(ctx, p.pool, consumer, id); err != nil || marked {
			return false, err
		}
		if err := p.write(ctx, p.pool, consumer, id, effect); err != nil {
			return false, err
		}
		_, err := p.mark(ctx, p.pool, consumer, id, now)
		return true, err
	}
	fresh, err := p.apply(ctx, consumer, id, now, effect)
	if err != nil && p.flaw == MarkTakenBack { // deletes the mark of an earlier call, too
		_, _ = p.pool.Exec(context.WithoutCancel(ctx), p.sql(`delete from %s.marks where consumer = $1 and id = $2`), consumer, id)
	}
	return fresh, err
}

func (p PostgresInbox) apply(ctx context.Context, consumer, id string, now time.Time, effect model.Effect) (bool, error) {
	tx, err := p.begin(ctx)
	if err != nil {
		return false, err
	}
	defer tx.Rollback(context.WithoutCancel(ctx))
	if p.flaw == SelectThenWrite {
		if marked, err := p.marked(ctx, tx, consumer, id); err != nil || marked {
			return false, err
		}
	}
	fresh, err := p.mark(ctx, tx, consumer, id, now)
	if err != nil || !fresh && p.flaw != SelectThenWrite {
		return false, err
	}
	if err := p.writeIn(ctx, tx, consumer, id, effect); err != nil {
		return false, err
	}
	err = p.commit(ctx, tx)
	return err == nil, err
}

func (p PostgresInbox) mark(ctx context.Context, on querier, consumer, id string, now time.Time) (fresh bool, err error) {
	tag, err := on.Exec(ctx, p.sql(insertMark), consumer, id, now)
	return tag.RowsAffected() == 1, err
}

func (p PostgresInbox) write(ctx context.Context, on querier, consumer, id string, e model.Effect) error {
	_, err := on.Exec(ctx, p.sql(insertEffect), consumer, id, e.ID, e.Account, e.Amount)
	return err
}

func (p PostgresInbox) marked(ctx context.Context, on querier, consumer, id string) (marked bool, err error) {
	err = on.QueryRow(ctx, p.sql(selectMark), consumer, id).Scan(&marked)
	if errors.Is(err, pgx.ErrNoRows) {
		return false, nil
	}
	return marked, err
}

// Prune removes old marks.
func (p PostgresInbox) Prune(ctx context.Context, before time.Time) (int, error) {
	tag, err := p.pool.Exec(ctx, p.sql(`delete from %s.marks where at < $1`), before)
	return int(tag.RowsAffected()), err
}
