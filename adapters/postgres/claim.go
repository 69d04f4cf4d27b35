package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/internal/claimtrace"
	"github.com/effectonce/effectonce/model"
)

// Begin claims a message; see [model.Store]. If the claim is refused, Begin returns the record that refused it, with
// its reason and its result. If the previous claim was released, the new record still has the reason of that release.
func (s *Store) Begin(ctx context.Context, consumer, messageID string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	return s.claim(ctx, "begin", consumer, messageID, nil, now, lease)
}

// BeginAs is Begin for a delivery with a nonce, so that it can be repeated after a lost reply; see [model.Rebeginner].
// While the lease lives, the same nonce gets the same claim again, and the record does not change. A nonce has the
// limits of a message id.
func (s *Store) BeginAs(ctx context.Context, consumer, messageID, nonce string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	const op = "begin as"
	if err := checkText("nonce", nonce); err != nil {
		return model.Record{}, false, refused(op, err)
	}
	return s.claim(ctx, op, consumer, messageID, &nonce, now, lease)
}

func (s *Store) claim(ctx context.Context, op, consumer, messageID string, nonce *string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	if err := checkKey(consumer, messageID); err != nil {
		return model.Record{}, false, refused(op, err)
	}
	from, until, err := span(now, lease)
	if err != nil {
		return model.Record{}, false, refused(op, err)
	}
	batch := isolated()
	wantsOrigin := claimtrace.WantsOrigin(ctx)
	if wantsOrigin {
		batch.Queue(s.sql[ownerlessSQL], consumer, messageID)
	}
	batch.Queue(s.sql[claimSQL], consumer, messageID, from, until, nonce)
	batch.Queue(s.sql[rereadSQL], consumer, messageID, from, nonce)

	var answer row
	var reopened bool
	err = s.send(ctx, op, batch, func(results pgx.BatchResults) error {
		if wantsOrigin {
			if err := results.QueryRow().Scan(&reopened); err != nil {
				return err
			}
		}
		err := answer.scan(results.QueryRow())
		if errors.Is(err, pgx.ErrNoRows) {
			err = answer.scan(results.QueryRow())
		}
		if errors.Is(err, pgx.ErrNoRows) {
			return errors.New("the record that refused the claim changed although its row was locked")
		}
		return err
	})
	if err != nil {
		return model.Record{}, false, err
	}
	claimtrace.ReportOrigin(ctx, reopened)
	return answer.record(), answer.mine, nil
}

// ownerlessSQL tells whether the record was released or replayed. It runs before claimSQL, which overwrites that flag.
// A dead letter counts too, because a Replay may commit between the two statements.
const ownerlessSQL = `select exists (select from {table} r
	where r.consumer = $1::text and r.message_id = $2::text and (r.released or r.state = 'DEAD'))`

// claimSQL returns one row: whether the caller owns the claim, and the record. If another worker was faster, it returns
// no row, and rereadSQL reads the record.
//
//   - "seen" finds a record that refuses the claim, without a lock.
//   - "turn" waits for the key's advisory lock, if nothing was seen.
//   - "claimed" inserts the record, or takes it over if its lease has expired.
//
// The token must be drawn while the lock is held. That is why the insert selects from "turn": the identity column's
// default is computed for a row of "turn". A takeover draws the token again, under the row's lock.
const claimSQL = `with seen as materialized (
	select coalesce(r.state = 'PROCESSING' and r.nonce = $5::text, false) as mine,
		r.state, r.attempts, r.lease_until, r.updated_at, r.token, r.reason, r.result
	from {table} r
	where r.consumer = $1::text and r.message_id = $2::text
		and (r.state <> 'PROCESSING' or r.lease_until > $3::timestamptz)
), turn as materialized (
	select pg_advisory_xact_lock(hashtextextended($1::text, hashtextextended($2::text, {seed})))
	where not exists (select from seen)
), claimed as (
	insert into {table} as r (consumer, message_id, state, attempts, lease_until, updated_at, nonce)
	select $1::text, $2::text, 'PROCESSING', 1, $4::timestamptz, $3::timestamptz, $5::text from turn
	on conflict (consumer, message_id) do update
	set attempts = r.attempts + 1, lease_until = excluded.lease_until, updated_at = excluded.updated_at,
		token = default, nonce = excluded.nonce, released = false
	where r.state = 'PROCESSING' and r.lease_until <= $3::timestamptz
	returning r.state, r.attempts, r.lease_until, r.updated_at, r.token, r.reason
)
select true, c.state, c.attempts, c.lease_until, c.updated_at, c.token, coalesce(c.reason, ''), null::bytea from claimed c
union all
select s.mine, s.state, s.attempts, s.lease_until, s.updated_at, s.token, coalesce(s.reason, ''), s.result from seen s`

// rereadSQL reads the record that refused the claim. claimSQL has locked the conflicting row, even if its WHERE was
// false, and the lock lasts until the pipeline's end.
const rereadSQL = `select coalesce(r.state = 'PROCESSING' and r.nonce = $4::text, false),
	r.state, r.attempts, r.lease_until, r.updated_at, r.token, coalesce(r.reason, ''), r.result
from {table} r
where r.consumer = $1::text and r.message_id = $2::text
	and (r.state <> 'PROCESSING' or r.lease_until > $3::timestamptz)`
