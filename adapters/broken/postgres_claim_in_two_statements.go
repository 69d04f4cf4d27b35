package broken

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/model"
)

// A claim in two statements: a SELECT, and an INSERT or UPDATE that relies on what it read. Only concurrent calls show the
// flaws.
const (
	TwoSteps       Flaw = "two-steps"        // correct: the second statement checks that the record has not changed
	InsertsBlindly Flaw = "inserts-blindly"  // for a new message, an upsert overwrites the claim of a faster worker
	InsertsOrFails Flaw = "inserts-or-fails" // for a new message, the slower worker gets a unique violation
	UpdatesBlindly Flaw = "updates-blindly"  // for an expired claim, the update does not check that it is still there
)

func (p *Postgres) inTwoStatements() bool {
	switch p.flaw {
	case TwoSteps, InsertsBlindly, InsertsOrFails, UpdatesBlindly:
		return true
	}
	return false
}

func (p *Postgres) claimInTwoStatements(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	selected, found, err := p.Lookup(ctx, consumer, id)
	switch {
	case err != nil:
		return model.Record{}, false, err
	case !found:
		return p.insert(ctx, consumer, id, now, lease)
	case selected.State != model.Processing || now.Before(selected.LeaseUntil):
		return selected, false, nil
	}
	token, err := strconv.ParseInt(selected.Token, 10, 64)
	if err != nil {
		return model.Record{}, false, err
	}
	unchanged := "token = $5 and state = 'PROCESSING' and until <= $3" // an extension keeps the token
	if p.flaw == UpdatesBlindly {
		unchanged = "$5::bigint is not null"
	}
	return claimed(p.pool.QueryRow(ctx, p.sql(`
		update %[1]s.dedup set state = 'PROCESSING', attempts = attempts + 1, token = nextval('%[1]s.token'), claimed = $3, until = $4, updated = $3
			where consumer = $1 and id = $2 and `+unchanged+` returning `+columns), consumer, id, now, now.Add(lease), token))
}

func (p *Postgres) insert(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	conflict := "on conflict do nothing"
	switch p.flaw {
	case InsertsBlindly:
		conflict = `on conflict (consumer, id) do update set state = 'PROCESSING', attempts = 1, token = excluded.token,
			claimed = excluded.claimed, until = excluded.until, updated = excluded.updated`
	case InsertsOrFails:
		conflict = ""
	}
	return claimed(p.pool.QueryRow(ctx, p.sql(`
		insert into %[1]s.dedup values ($1, $2, 'PROCESSING', 1, nextval('%[1]s.token'), $3, $4, $3) `+conflict+` returning `+columns),
		consumer, id, now, now.Add(lease)))
}

// claimed reads the row that a statement claimed. If there is none, the record has changed since the SELECT, and the claim
// starts again.
func claimed(row pgx.Row) (model.Record, bool, error) {
	r, err := scan(row)
	if errors.Is(err, pgx.ErrNoRows) {
		return model.Record{}, false, errVanished
	}
	return r, err == nil, err
}
