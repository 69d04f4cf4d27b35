package redis

import (
	"context"
	"fmt"
	"strconv"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/internal/claimtrace"
	"github.com/effectonce/effectonce/model"
)

var (
	_ model.Store           = (*Store)(nil)
	_ model.Rebeginner      = (*Store)(nil)
	_ model.Fencer          = (*Store)(nil)
	_ model.EffectCommitter = (*Store)(nil)
	_ model.ResultKeeper    = (*Store)(nil)
	_ model.Reader          = (*Store)(nil)
)

// pruneBatch limits how many records one script deletes, because other clients wait while a script runs.
const pruneBatch = 500

// Begin claims a message. See [model.Store]. If an error proves that nothing changed, it is marked ([model.NoEffect],
// [model.ErrRefused]). After any other error the claim may exist. Then wait for the end of its lease, or use BeginAs.
func (s *Store) Begin(ctx context.Context, consumer, messageID string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	return s.begin(ctx, "begin", consumer, messageID, "", now, lease)
}

// BeginAs is Begin with a nonce that identifies one delivery. See [model.Rebeginner].
func (s *Store) BeginAs(ctx context.Context, consumer, messageID, nonce string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	if nonce == "" {
		return model.Record{}, false, errs.Refused("begin as", "the nonce is empty")
	}
	return s.begin(ctx, "begin as", consumer, messageID, nonce, now, lease)
}

func (s *Store) begin(ctx context.Context, op, consumer, messageID, nonce string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	at, err := checkInput(ctx, op, consumer, messageID, now)
	if err != nil {
		return model.Record{}, false, err
	}
	until, err := checkLease(op, now, lease)
	if err != nil {
		return model.Record{}, false, err
	}
	if err := s.guard.CheckOnce(ctx, s.client); err != nil {
		return model.Record{}, false, model.NoEffect(errs.Wrap(op, err))
	}
	p, key := s.recordKey(consumer, messageID)
	reply, err := s.run(ctx, s.scripts.begin, []string{key, p.counter}, at, until, nonce, s.partitions, p.number)
	if err != nil {
		return model.Record{}, false, failed(op, err)
	}
	fields, ok := reply.([]any)
	if !ok || len(fields) != 1+recordFields {
		return model.Record{}, false, fmt.Errorf("redis: %s: unexpected reply %T", op, reply)
	}
	record, err := parseRecord(fields[1:])
	if err != nil {
		return model.Record{}, false, errs.Wrap(op, err)
	}
	reopened := fields[0] == int64(2)
	claimtrace.ReportOrigin(ctx, reopened)
	return record, reopened || fields[0] == int64(1), nil
}

// Complete marks a message as DONE, no matter which worker holds the claim, and even after a release. If the message is
// already DONE, Complete returns nil and keeps UpdatedAt. It returns [model.ErrNotFound] without a record, and
// [model.ErrFenced] for a dead letter.
func (s *Store) Complete(ctx context.Context, consumer, messageID string, now time.Time) error {
	const op = "complete"
	at, err := checkInput(ctx, op, consumer, messageID, now)
	if err != nil {
		return err
	}
	p, key := s.recordKey(consumer, messageID)
	reply, err := s.markDone(ctx, s.scripts.complete, key, p.done, at)
	return replyError(op, reply, err)
}

// CompleteClaim marks a message as DONE if claim is current. It works after the end of the lease too, if no other
// worker took over. See [model.Fencer]. Without a record it returns [model.ErrNotFound].
func (s *Store) CompleteClaim(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time) error {
	const op = "complete claim"
	at, err := checkInput(ctx, op, consumer, messageID, now)
	if err != nil {
		return err
	}
	p, key := s.recordKey(consumer, messageID)
	reply, err := s.markDone(ctx, s.scripts.completeClaim, key, p.done, at, claim.Token, "")
	return replyError(op, reply, err)
}

// CommitEffect is CompleteClaim that also writes the effect to the ledger, in the same script. If the message is
// already DONE, it writes no second effect. See [model.EffectCommitter].
func (s *Store) CommitEffect(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, effect model.Effect) error {
	const op = "commit effect"
	at, err := checkInput(ctx, op, consumer, messageID, now)
	if err != nil {
		return err
	}
	p, key := s.recordKey(consumer, messageID)
	row := effectRow(consumer, messageID, effect)
	reply, err := s.scripts.completeClaim.RunCompletion(ctx, s.client, []string{key, p.done, p.ledger}, at, claim.Token, row)
	return replyError(op, reply, err)
}

// CompleteResult is CompleteClaim that also stores result. A nil result and an empty result stay different. If the
// message is already DONE, the stored result does not change, even if there is none. See [model.ResultKeeper].
func (s *Store) CompleteResult(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, result []byte) error {
	const op = "complete result"
	at, err := checkInput(ctx, op, consumer, messageID, now)
	if err != nil {
		return err
	}
	args := []string{claim.Token, ""}
	if result != nil {
		args = append(args, string(result))
	}
	p, key := s.recordKey(consumer, messageID)
	reply, err := s.markDone(ctx, s.scripts.completeClaim, key, p.done, at, args...)
	return replyError(op, reply, err)
}

// Lookup returns the record without changing it. It returns false if there is none.
func (s *Store) Lookup(ctx context.Context, consumer, messageID string) (model.Record, bool, error) {
	const op = "lookup"
	if err := errs.CheckContext(ctx, op); err != nil {
		return model.Record{}, false, err
	}
	if err := errs.CheckKey(op, consumer, messageID); err != nil {
		return model.Record{}, false, err
	}
	_, key := s.recordKey(consumer, messageID)
	reply, err := s.send(ctx, 1, "hmget", key, "state", "attempts", "lease", "updated", "token", "reason", "result")
	if err != nil {
		return model.Record{}, false, failed(op, err)
	}
	fields, ok := reply.([]any)
	if !ok || len(fields) != recordFields {
		return model.Record{}, false, fmt.Errorf("redis: %s: unexpected reply %T", op, reply)
	}
	if fields[0] == nil {
		return model.Record{}, false, nil
	}
	record, err := parseRecord(fields)
	if err != nil {
		return model.Record{}, false, errs.Wrap(op, err)
	}
	return record, true, nil
}

// Prune deletes every DONE record last updated before the given time, and returns how many it deleted, even with an
// error. A record that becomes DONE during the call may stay.
//
// It works in batches of at most 500 records. Between batches other clients are served, and ctx is checked. It needs
// one round trip, and two per batch.
func (s *Store) Prune(ctx context.Context, before time.Time) (int, error) {
	const op = "prune"
	if err := errs.CheckContext(ctx, op); err != nil {
		return 0, err
	}
	partitions, err := s.withOldRecords(ctx, cutOff(before))
	if err != nil {
		reloadSlotsAfter(ctx, s.client, err)
		return 0, failed(op, err)
	}
	removed := 0
	for _, p := range partitions {
		n, err := s.prunePartition(ctx, p, cutOff(before))
		removed += n
		if err != nil && removed > 0 {
			return removed, errs.Wrap(op, err)
		}
		if err != nil {
			return 0, failed(op, err)
		}
	}
	return removed, nil
}

// withOldRecords asks all partitions at once. It only reads, so a cluster client may repeat it.
func (s *Store) withOldRecords(ctx context.Context, before string) (found []*slot, err error) {
	pipe := s.client.Pipeline()
	oldest := make([]*goredis.StringSliceCmd, len(s.slots))
	for i := range s.slots {
		oldest[i] = pipe.ZRangeArgs(ctx, goredis.ZRangeArgs{Key: s.slots[i].done, Start: "-inf", Stop: "(" + before, ByScore: true, Count: 1})
	}
	_, err = pipe.Exec(ctx)
	for i := range s.slots {
		if len(oldest[i].Val()) > 0 {
			found = append(found, &s.slots[i])
		}
	}
	return found, err
}

// prunePartition reads the keys of old records from the index, and passes them to the script. A script may only use
// keys that it was given, otherwise it fails on a cluster.
func (s *Store) prunePartition(ctx context.Context, p *slot, before string) (int, error) {
	for removed := 0; ; {
		if err := ctx.Err(); err != nil {
			return removed, err
		}
		reply, err := s.send(ctx, 1, "zrange", p.done, "-inf", "("+before, "byscore", "limit", 0, pruneBatch)
		if err != nil {
			return removed, err
		}
		old, ok := reply.([]any)
		if !ok {
			return removed, fmt.Errorf("unexpected reply %T", reply)
		}
		if len(old) == 0 {
			return removed, nil
		}
		keys := make([]string, 1, 1+len(old))
		keys[0] = p.done
		for _, member := range old {
			key, err := textOf(member)
			if err != nil {
				return removed, err
			}
			keys = append(keys, key)
		}
		reply, err = s.run(ctx, s.scripts.prune, keys, before)
		if err != nil {
			return removed, err
		}
		n, ok := reply.(int64)
		if !ok {
			return removed, fmt.Errorf("unexpected reply %T", reply)
		}
		removed += int(n)
		if len(old) < pruneBatch {
			return removed, nil
		}
	}
}

// checkInput checks the arguments that every call has, before it uses the network. It returns now in the form that the
// scripts expect.
func checkInput(ctx context.Context, op, consumer, messageID string, now time.Time) (string, error) {
	if err := errs.CheckContext(ctx, op); err != nil {
		return "", err
	}
	if err := errs.CheckKey(op, consumer, messageID); err != nil {
		return "", err
	}
	return checkTime(op, "now", now)
}

// replyError turns the reply of a script into an error.
func replyError(op string, reply any, err error) error {
	if err != nil {
		return failed(op, err)
	}
	switch reply {
	case "ok":
		return nil
	case "absent":
		return errs.Wrap(op, model.ErrNotFound)
	case "fenced":
		return errs.Wrap(op, model.ErrFenced)
	}
	return fmt.Errorf("redis: %s: unexpected reply %v", op, reply)
}

const recordFields = 7

// parseRecord reads state, attempts, lease, updated, token, reason and result. The last two can be missing.
func parseRecord(fields []any) (model.Record, error) {
	var text [5]string
	for i := range text {
		var err error
		if text[i], err = textOf(fields[i]); err != nil {
			return model.Record{}, err
		}
	}
	attempts, err := strconv.Atoi(text[1])
	if err != nil {
		return model.Record{}, fmt.Errorf("attempts: %w", err)
	}
	r := model.Record{State: model.State(text[0]), Attempts: attempts, Token: text[4]}
	if r.LeaseUntil, err = parseTime(text[2]); err != nil {
		return model.Record{}, fmt.Errorf("lease: %w", err)
	}
	if r.UpdatedAt, err = parseTime(text[3]); err != nil {
		return model.Record{}, fmt.Errorf("updated: %w", err)
	}
	if reason, ok := fields[5].(string); ok {
		r.Reason = reason
	}
	if result, ok := fields[6].(string); ok {
		r.Result = []byte(result)
	}
	return r, nil
}

func parseTime(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	micro, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}, err
	}
	return time.UnixMicro(micro).UTC(), nil
}
