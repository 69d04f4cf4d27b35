package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/model"
)

// Extend prolongs a claim to now+lease and returns its record; see [model.Extender].
//
//   - The later of the old and the new end counts. So an Extend never shortens a lease, and heartbeats may overtake
//     each other.
//   - An owner whose lease has expired gets it back if no other worker took over.
//   - The token and UpdatedAt stay the same.
//
// If the claim was taken over, completed, released or buried, the error is [model.ErrFenced]: the owner should stop
// working.
func (s *Store) Extend(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, lease time.Duration) (model.Record, error) {
	const op = "extend"
	if err := checkKey(consumer, messageID); err != nil {
		return model.Record{}, refused(op, err)
	}
	_, until, err := span(now, lease)
	if err != nil {
		return model.Record{}, refused(op, err)
	}
	token, ok := tokenOf(claim)
	if !ok {
		return model.Record{}, noToken(op, claim)
	}
	batch := isolated()
	batch.Queue(s.sql[extendSQL], consumer, messageID, token, until)
	var answer row
	found := false
	err = s.send(ctx, op, batch, func(results pgx.BatchResults) error {
		err := answer.scan(results.QueryRow())
		if errors.Is(err, pgx.ErrNoRows) {
			return nil
		}
		found = err == nil
		return err
	})
	switch {
	case err != nil:
		return model.Record{}, err
	case !found:
		return model.Record{}, fenced(op, claim)
	}
	return answer.record(), nil
}

// extendSQL keeps the later end, because a later heartbeat may have arrived before this one.
const extendSQL = `update {table} r
set lease_until = greatest(r.lease_until, $4::timestamptz)
where r.consumer = $1::text and r.message_id = $2::text and r.token = $3::bigint
	and r.state = 'PROCESSING' and not r.released
returning true, r.state, r.attempts, r.lease_until, r.updated_at, r.token, coalesce(r.reason, ''), null::bytea`

// Release gives a claim back, so that another worker can claim the message from visibleAt on; see [model.Releaser].
//
//   - A visibleAt that is zero or past means at once. It may be later than the lease's end.
//   - The claim may be released even after its lease has expired.
//   - Until visibleAt a Begin is refused. The record it returns has the reason, and visibleAt as LeaseUntil.
//
// The claim ends here. Its owner may only call Release again, which replaces the first one. CompleteClaim, CommitTx,
// Extend and Bury return [model.ErrFenced], so a delayed heartbeat cannot take the message back from the next worker.
//
// The reason is UTF-8 without NUL, at most MaxReasonBytes long, and may be empty. The record keeps it across later
// claims, until it gets another reason or is DONE.
func (s *Store) Release(ctx context.Context, consumer, messageID string, claim model.Record, now, visibleAt time.Time, reason string) error {
	const op = "release"
	if err := errors.Join(checkKeyAndNow(consumer, messageID, now), checkReason(reason)); err != nil {
		return refused(op, err)
	}
	if visibleAt.IsZero() {
		visibleAt = micros(now)
	}
	visible := microsUp(visibleAt)
	if err := errors.Join(checkInstant("visibleAt", visibleAt), checkInstant("visibleAt", visible)); err != nil {
		return refused(op, err)
	}
	return s.asOwner(ctx, op, s.sql[releaseSQL], consumer, messageID, claim, micros(now), visible, reason)
}

// releaseSQL also matches a released record, because the owner may release again. It removes the nonce: the delivery
// that gave its claim back is no longer its owner.
const releaseSQL = `update {table} r
set released = true, lease_until = $5::timestamptz, updated_at = $4::timestamptz, reason = $6::text, nonce = null
where r.consumer = $1::text and r.message_id = $2::text and r.token = $3::bigint and r.state = 'PROCESSING'
returning r.state`
