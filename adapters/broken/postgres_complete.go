package broken

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/model"
)

// Flaws of a completion of a [Postgres].
const (
	CompletesByKey   Flaw = "completes-by-key"  // the update names the message instead of the claim
	TransactionAgain Flaw = "transaction-again" // the transaction is repeated after a connection error, even if its COMMIT succeeded
	EffectOutside    Flaw = "effect-outside"    // the effect is committed before the record, in a transaction of its own
	RefusesItsOwner  Flaw = "refuses-its-owner" // the answer to a repeated completion is that the claim is stale
	ErrorSwallowed   Flaw = "error-swallowed"   // a failed transaction is logged, and the call succeeds
)

// Complete completes by key.
func (p *Postgres) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	tag, err := p.pool.Exec(ctx, p.sql(`update %s.dedup set updated = case state when 'DONE' then updated else $3 end, state = 'DONE', until = null
		where consumer = $1 and id = $2`), consumer, id, now)
	if err == nil && tag.RowsAffected() == 0 {
		return model.ErrNotFound
	}
	return err
}

// CompleteClaim completes by claim.
func (p *Postgres) CompleteClaim(ctx context.Context, consumer, id string, claim model.Record, now time.Time) error {
	if p.flaw == CompletesByKey {
		return p.Complete(ctx, consumer, id, now)
	}
	_, err := p.finish(ctx, p.pool, consumer, id, claim, now)
	return err
}

type querier interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// finish makes the record of a current claim DONE. again reports that this claim had completed it before.
func (p *Postgres) finish(ctx context.Context, on querier, consumer, id string, claim model.Record, now time.Time) (again bool, err error) {
	token, err := strconv.ParseInt(claim.Token, 10, 64)
	if err != nil {
		return false, model.ErrFenced
	}
	tag, err := on.Exec(ctx, p.sql(`update %s.dedup set state = 'DONE', until = null, updated = $4
		where consumer = $1 and id = $2 and token = $3 and state = 'PROCESSING'`), consumer, id, token, now)
	if err != nil || tag.RowsAffected() == 1 {
		return false, err
	}
	var mine bool
	err = on.QueryRow(ctx, p.sql(`select token = $3 from %s.dedup where consumer = $1 and id = $2`), consumer, id, token).Scan(&mine)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return false, model.ErrNotFound
	case err != nil:
		return false, err
	case !mine || p.flaw == RefusesItsOwner:
		return false, model.ErrFenced
	}
	return true, nil
}

// CommitEffect writes the effect and DONE in one transaction.
func (p *Postgres) CommitEffect(ctx context.Context, consumer, id string, claim model.Record, now time.Time, effect model.Effect) error {
	err := p.commit(ctx, consumer, id, claim, now, effect)
	var server *pgconn.PgError
	if p.flaw == ErrorSwallowed && err != nil && model.OutcomeOf(err) == model.Unknown {
		return nil
	}
	for range 2 {
		if p.flaw != TransactionAgain || err == nil || errors.As(err, &server) || model.OutcomeOf(err) != model.Unknown {
			return err
		}
		err = p.commit(ctx, consumer, id, claim, now, effect)
	}
	return err
}

func (p *Postgres) commit(ctx context.Context, consumer, id string, claim model.Record, now time.Time, effect model.Effect) error {
	if p.flaw == EffectOutside {
		if _, err := p.pool.Exec(ctx, p.sql(insertEffect), consumer, id, effect.ID, effect.Account, effect.Amount); err != nil {
			return err
		}
	}
	tx, err := p.pool.Begin(ctx)
	if err != nil {
		return err
	}
	defer tx.Rollback(context.WithoutCancel(ctx))
	again, err := p.finish(ctx, tx, consumer, id, claim, now)
	if err != nil {
		return err
	}
	if p.flaw != EffectOutside && (!again || p.flaw == TransactionAgain) {
		if _, err := tx.Exec(ctx, p.sql(insertEffect), consumer, id, effect.ID, effect.Account, effect.Amount); err != nil {
			return err
		}
	}
	return tx.Commit(ctx)
}
