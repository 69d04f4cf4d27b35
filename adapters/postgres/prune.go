package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/model"
)

// Prune removes the DONE records whose UpdatedAt is earlier than before; see [model.Store]. It works in batches of
// Options.PruneBatch, each of them a transaction and a round trip.
//
// A record that is old and DONE during the whole call is removed. A record that was claimed after the call began is
// left to the next call. Otherwise Prune might never end.
//
// The count is the number of records that this call removed. Concurrent prunes share the records, so their counts add
// up. With an error the count covers the batches that succeeded. The failed batch may have removed more, unless the
// error proves that it did not.
func (s *Store) Prune(ctx context.Context, before time.Time) (int, error) {
	return s.prune(ctx, s.sql[pruneSQL], s.opts.Table, before)
}

// prune repeats a statement until it finds less than a full batch. The statement removes one batch, and returns how
// many rows it found, how many it removed, and the horizon: see pruneSQL.
func (h *handle) prune(ctx context.Context, statement, table string, before time.Time) (int, error) {
	const op = "prune"
	if err := checkInstant("before", before); err != nil {
		return 0, refused(op, err)
	}
	qualified := pgx.Identifier{h.opts.Schema, table}.Sanitize()
	cut := micros(before)
	var horizon *int64
	total := 0
	for {
		var found, removed int
		batch := isolated()
		batch.Queue(statement, cut, horizon, qualified)
		err := h.send(ctx, op, batch, func(results pgx.BatchResults) error {
			return results.QueryRow().Scan(&found, &removed, &horizon)
		})
		if err != nil {
			return total, partly(total, err)
		}
		total += removed
		// The scan reached its end if it found less than a batch. The limit counts only the found rows. Rows that were
		// no longer old or DONE when their lock was granted are not among them.
		if found < h.opts.PruneBatch {
			return total, nil
		}
	}
}

// partly removes the proof "no effect" from an error if an earlier batch removed records.
func partly(total int, err error) error {
	if total == 0 || model.OutcomeOf(err) != model.NotApplied {
		return err
	}
	return fmt.Errorf("%v (after %d records were removed)", err, total)
}

// pruneSQL removes one batch. It returns how many rows it found, how many it removed, and the horizon: the newest token
// when the first batch ran. Claims after the horizon are skipped, so Prune ends no matter how fast other workers
// complete.
//
// The statement locks the rows in one total order before it deletes them, so that two prunes cannot deadlock. It checks
// each row again once it has the lock. It does not skip locked rows, because a row that is merely locked is still old.
const pruneSQL = `with horizon as materialized (
	select coalesce($2::bigint, pg_sequence_last_value(pg_get_serial_sequence($3::text, 'token')::regclass),
		9223372036854775807) as token
), old as materialized (
	select r.consumer, r.message_id, r.token
	from {table} r
	where r.state = 'DONE' and r.updated_at < $1::timestamptz and r.token <= (select h.token from horizon h)
	order by r.updated_at, r.token
	limit {batch}
	for update
), gone as (
	delete from {table} r using old
	where r.consumer = old.consumer and r.message_id = old.message_id and r.token = old.token
		and r.state = 'DONE' and r.updated_at < $1::timestamptz
	returning 1
)
select (select count(*) from old), (select count(*) from gone), (select h.token from horizon h)`
