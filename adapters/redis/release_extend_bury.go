package redis

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/effectonce/effectonce/model"
)

var (
	_ model.Releaser     = (*Store)(nil)
	_ model.Extender     = (*Store)(nil)
	_ model.DeadLetterer = (*Store)(nil)
)

// Release gives the claim back. Another worker can claim the message from visibleAt on, or at once if visibleAt is zero
// or before the range of times that Redis can hold. Until then Begin refuses the message, and returns visibleAt as
// LeaseUntil together with the reason.
//
// Release works after the end of the lease too, if no other worker took over. The owner can release again, and the last
// call counts. Every other call with this claim returns [model.ErrFenced], so that a late heartbeat cannot take the
// claim back.
func (s *Store) Release(ctx context.Context, consumer, messageID string, claim model.Record, now, visibleAt time.Time, reason string) error {
	const op = "release"
	at, err := checkInput(ctx, op, consumer, messageID, now)
	if err != nil {
		return err
	}
	visible, err := checkVisibleAt(op, at, visibleAt)
	if err != nil {
		return err
	}
	_, key := s.recordKey(consumer, messageID)
	reply, err := s.run(ctx, s.scripts.release, []string{key}, at, claim.Token, visible, reason)
	return replyError(op, reply, err)
}

// Extend moves the end of the lease to now+lease and returns the record. It works after the end of the lease too, if no
// other worker took over. It never shortens a lease, because a heartbeat can arrive late. UpdatedAt does not change.
func (s *Store) Extend(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, lease time.Duration) (model.Record, error) {
	const op = "extend"
	if _, err := checkInput(ctx, op, consumer, messageID, now); err != nil {
		return model.Record{}, err
	}
	until, err := checkLease(op, now, lease)
	if err != nil {
		return model.Record{}, err
	}
	_, key := s.recordKey(consumer, messageID)
	reply, err := s.run(ctx, s.scripts.extend, []string{key}, claim.Token, until)
	fields, extended := reply.([]any)
	if err != nil || !extended {
		return model.Record{}, replyError(op, reply, err)
	}
	record, err := parseRecord(fields[1:])
	return record, errs.Wrap(op, err)
}

// Bury turns the message into a dead letter: its state becomes DEAD, and Begin refuses it with the reason. It works
// after the end of the lease too, if no other worker took over. Neither Prune nor Complete changes a dead letter. The
// owner can repeat the call, and the first reason stays.
func (s *Store) Bury(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, reason string) error {
	const op = "bury"
	at, err := checkInput(ctx, op, consumer, messageID, now)
	if err != nil {
		return err
	}
	_, key := s.recordKey(consumer, messageID)
	reply, err := s.run(ctx, s.scripts.bury, []string{key}, at, claim.Token, reason)
	return replyError(op, reply, err)
}

// Replay reopens a dead letter. The message can be claimed at once. It keeps its attempts and loses its reason, and
// every earlier claim becomes stale. Replay returns [model.ErrNotFound] without a record, and [model.ErrRefused] if the
// record is not a dead letter, for example because it was already replayed.
func (s *Store) Replay(ctx context.Context, consumer, messageID string, now time.Time) error {
	const op = "replay"
	at, err := checkInput(ctx, op, consumer, messageID, now)
	if err != nil {
		return err
	}
	p, key := s.recordKey(consumer, messageID)
	reply, err := s.run(ctx, s.scripts.replay, []string{key, p.counter}, at, s.partitions, p.number)
	if state := fmt.Sprint(reply); err == nil && (state == string(model.Processing) || state == string(model.Done)) {
		return errs.Refused(op, "the record is "+state+", not DEAD")
	}
	return replyError(op, reply, err)
}

// checkVisibleAt returns visibleAt in the form that the scripts expect, or now if it is zero or too early to be stored.
func checkVisibleAt(op, now string, visibleAt time.Time) (string, error) {
	micro, ok := microseconds(visibleAt)
	switch {
	case ok:
		return strconv.FormatInt(micro, 10), nil
	case visibleAt.Before(time.Unix(0, 0)):
		return now, nil
	}
	return checkTime(op, "visibleAt", visibleAt)
}
