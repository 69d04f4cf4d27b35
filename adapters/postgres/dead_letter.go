package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/model"
)

// Bury makes a message a dead letter; see [model.DeadLetterer]. The record is DEAD until [Store.Replay]: it is never
// claimed and never pruned.
//
// The claim must be current, but its lease may have expired. If this claim has buried the message before, nothing
// changes: the first reason and UpdatedAt stay. For any other claim the error is [model.ErrFenced]. The reason has the
// limits of Release's.
func (s *Store) Bury(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, reason string) error {
	const op = "bury"
	if err := errors.Join(checkKeyAndNow(consumer, messageID, now), checkReason(reason)); err != nil {
		return refused(op, err)
	}
	return s.asOwner(ctx, op, s.sql[burySQL], consumer, messageID, claim, micros(now), reason)
}

// burySQL also matches a record that this claim has buried, and rewrites it unchanged.
const burySQL = `update {table} r
set updated_at = case r.state when 'DEAD' then r.updated_at else $4::timestamptz end,
	reason = case r.state when 'DEAD' then r.reason else $5::text end,
	state = 'DEAD', lease_until = null, nonce = null
where r.consumer = $1::text and r.message_id = $2::text and r.token = $3::bigint
	and (r.state = 'DEAD' or r.state = 'PROCESSING' and not r.released)
returning r.state`

// Replay reopens a dead letter, so that it can be claimed from now on; see [model.DeadLetterer]. It keeps its attempts
// and its reason. It has no owner: every earlier claim is stale.
//
// If the record is not DEAD, the error is both [ErrNotDead] and [model.ErrRefused]. If there is no record, it is
// [model.ErrNotFound]. So of two concurrent replays one is refused.
func (s *Store) Replay(ctx context.Context, consumer, messageID string, now time.Time) error {
	const op = "replay"
	if err := checkKeyAndNow(consumer, messageID, now); err != nil {
		return refused(op, err)
	}
	batch := isolated()
	batch.Queue(s.sql[replaySQL], consumer, messageID, micros(now))
	batch.Queue(s.sql[lookupSQL], consumer, messageID)
	var replayed, exists bool
	err := s.send(ctx, op, batch, func(results pgx.BatchResults) error {
		tag, err := results.Exec()
		if err != nil {
			return err
		}
		replayed = tag.RowsAffected() == 1
		tag, err = results.Exec()
		exists = tag.RowsAffected() == 1
		return err
	})
	switch {
	case err != nil || replayed:
		return err
	case !exists:
		return fmt.Errorf("postgres: %s: %w", op, model.ErrNotFound)
	}
	return refused(op, ErrNotDead)
}

// replaySQL draws a new token and returns it to no worker, which makes every earlier claim stale. The key's
// tokens stay in order without the advisory lock, because a DEAD record is never pruned.
const replaySQL = `update {table} r
set state = 'PROCESSING', released = true, lease_until = $3::timestamptz, updated_at = $3::timestamptz, token = default
where r.consumer = $1::text and r.message_id = $2::text and r.state = 'DEAD'
returning r.state`
