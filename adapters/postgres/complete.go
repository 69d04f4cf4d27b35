package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/model"
)

// Complete makes a claimed message DONE, no matter which worker claimed it, and even if it was released; see
// [model.Store].
//
//   - If the message is DONE already, nothing changes.
//   - If there is no record, the error is [model.ErrNotFound].
//   - If the message is a dead letter, the error is [model.ErrFenced].
//
// A stale owner that calls Complete completes the claim of its successor. CompleteClaim refuses that.
func (s *Store) Complete(ctx context.Context, consumer, messageID string, now time.Time) error {
	const op = "complete"
	if err := checkKeyAndNow(consumer, messageID, now); err != nil {
		return refused(op, err)
	}
	state, err := s.update(ctx, op, s.sql[completeSQL], consumer, messageID, micros(now))
	switch {
	case err != nil:
		return err
	case state == model.Absent:
		return fmt.Errorf("postgres: %s: %w", op, model.ErrNotFound)
	case state == model.Dead:
		return fmt.Errorf("postgres: %s: the record is DEAD: %w", op, model.ErrFenced)
	}
	return nil
}

// CompleteClaim makes a message DONE if the claim is current, even if its lease has expired; see [model.Fencer]. For
// any other claim the error is [model.ErrFenced]: also if the claim was released or buried, or if its record was
// pruned.
func (s *Store) CompleteClaim(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time) error {
	return s.completeClaim(ctx, "complete claim", consumer, messageID, claim, now, nil)
}

// CompleteResult is CompleteClaim with a result of at most MaxResultBytes; see [model.ResultKeeper]. Lookup and a
// refused Begin return the same bytes, and distinguish nil from empty. If this claim has completed the message before,
// nothing changes, even if the result differs.
func (s *Store) CompleteResult(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, result []byte) error {
	const op = "complete result"
	if len(result) > MaxResultBytes {
		return refused(op, fmt.Errorf("result has %d bytes, the limit is %d", len(result), MaxResultBytes))
	}
	return s.completeClaim(ctx, op, consumer, messageID, claim, now, result)
}

func (s *Store) completeClaim(ctx context.Context, op, consumer, messageID string, claim model.Record, now time.Time, result []byte) error {
	if err := checkKeyAndNow(consumer, messageID, now); err != nil {
		return refused(op, err)
	}
	return s.asOwner(ctx, op, s.sql[completeClaimSQL], consumer, messageID, claim, micros(now), result)
}

// asOwner runs one statement that returns a row only if the claim is allowed to make the change.
func (s *Store) asOwner(ctx context.Context, op, statement, consumer, messageID string, claim model.Record, args ...any) error {
	token, ok := tokenOf(claim)
	if !ok {
		return noToken(op, claim)
	}
	state, err := s.update(ctx, op, statement, append([]any{consumer, messageID, token}, args...)...)
	if err == nil && state == model.Absent {
		return fenced(op, claim)
	}
	return err
}

// update runs one statement and returns the record's new state, or Absent if the statement matched no row.
func (s *Store) update(ctx context.Context, op, statement string, args ...any) (model.State, error) {
	batch := isolated()
	batch.Queue(statement, args...)
	var state string
	err := s.send(ctx, op, batch, func(results pgx.BatchResults) error {
		err := results.QueryRow().Scan(&state)
		if errors.Is(err, pgx.ErrNoRows) {
			return nil
		}
		return err
	})
	return model.State(state), err
}

// completeSQL and completeClaimSQL also match a record that is DONE, and rewrite it unchanged. So one statement can
// distinguish "DONE before" from "no such claim", even if the row changed while the statement waited for its lock. If
// it returns no row, the record was absent, or had another claim, at some moment during the call. completeSQL also
// rewrites a DEAD record unchanged, and returns that state.
const completeSQL = `update {table} r
set updated_at = case r.state when 'PROCESSING' then $3::timestamptz else r.updated_at end,
	state = case r.state when 'DEAD' then 'DEAD' else 'DONE' end,
	lease_until = null, nonce = null, released = false, reason = case r.state when 'DEAD' then r.reason end
where r.consumer = $1::text and r.message_id = $2::text
returning r.state`

const completeClaimSQL = `update {table} r
set updated_at = case r.state when 'DONE' then r.updated_at else $4::timestamptz end,
	result = case r.state when 'DONE' then r.result else $5::bytea end,
	state = 'DONE', lease_until = null, nonce = null, reason = null
where r.consumer = $1::text and r.message_id = $2::text and r.token = $3::bigint
	and (r.state = 'DONE' or r.state = 'PROCESSING' and not r.released)
returning r.state`
