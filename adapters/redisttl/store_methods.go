package redisttl

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/model"
)

var (
	_ model.Store    = (*Store)(nil)
	_ model.Fencer   = (*Store)(nil)
	_ model.Extender = (*Store)(nil)
	_ model.Releaser = (*Store)(nil)
	_ model.Reader   = (*Store)(nil)
)

// Begin claims a message. See [model.Store]. The lease runs by the server's clock and is at least 1ms. After an error
// that does not prove [model.NoEffect], the claim may exist; then wait for the end of its lease.
func (s *Store) Begin(ctx context.Context, consumer, messageID string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	const op = "begin"
	if err := checkInput(ctx, op, consumer, messageID, now); err != nil {
		return model.Record{}, false, err
	}
	if err := checkLease(op, lease); err != nil {
		return model.Record{}, false, err
	}
	if err := s.guard.CheckOnce(ctx, s.client); err != nil {
		return model.Record{}, false, model.NoEffect(errs.Wrap(op, err))
	}
	key, token, began := s.key(consumer, messageID), rand.Text(), time.Now()
	met, err := redis.Send(ctx, s.client, 1, "set", key, "p:"+token, "nx", "get", "px", milliseconds(lease))
	if errors.Is(err, goredis.Nil) {
		s.claims.remember(key, token, began, lease)
		return model.Record{State: model.Processing, Attempts: 1, Token: token}, true, nil
	}
	if err != nil {
		return model.Record{}, false, failed(op, err)
	}
	record, err := parse(fmt.Sprint(met))
	return record, false, errs.Wrap(op, err)
}

// Complete marks the claim that was made through this Store as DONE. If another worker holds the claim, or if it was
// released, Complete returns [model.ErrFenced]. If the message is already DONE, it returns nil, no matter which worker
// completed it. Without a record it returns [model.ErrNotFound]; this includes a claim whose lease has ended.
func (s *Store) Complete(ctx context.Context, consumer, messageID string, now time.Time) error {
	const op = "complete"
	if err := checkInput(ctx, op, consumer, messageID, now); err != nil {
		return err
	}
	key := s.key(consumer, messageID)
	token := s.claims.token(key)
	reply, err := s.scripts.complete.RunCompletion(ctx, s.client, []string{key}, token, s.window)
	if err == nil {
		s.claims.forget(key, token)
	}
	if reply == "done" {
		reply = "ok"
	}
	return replyError(op, reply, err)
}

// CompleteClaim marks a message as DONE for the dedup window, if claim is current. See [model.Fencer]. Without a record
// it returns [model.ErrNotFound]; this includes a claim whose lease has ended.
func (s *Store) CompleteClaim(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time) error {
	const op = "complete claim"
	if err := checkClaim(ctx, op, consumer, messageID, claim, now); err != nil {
		return err
	}
	key := s.key(consumer, messageID)
	reply, err := s.scripts.complete.RunCompletion(ctx, s.client, []string{key}, claim.Token, s.window)
	if err == nil {
		s.claims.forget(key, claim.Token)
	}
	return replyError(op, reply, err)
}

// Extend moves the end of the lease to one lease from now, by the server's clock, and returns the record. It never
// shortens a lease. After the end of a lease it returns an error, because Redis has deleted the claim.
func (s *Store) Extend(ctx context.Context, consumer, messageID string, claim model.Record, now time.Time, lease time.Duration) (model.Record, error) {
	const op = "extend"
	if err := checkClaim(ctx, op, consumer, messageID, claim, now); err != nil {
		return model.Record{}, err
	}
	if err := checkLease(op, lease); err != nil {
		return model.Record{}, err
	}
	key, began := s.key(consumer, messageID), time.Now()
	reply, err := s.scripts.extend.Run(ctx, s.client, []string{key}, claim.Token, milliseconds(lease))
	if err := replyError(op, reply, err); err != nil {
		return model.Record{}, err
	}
	s.claims.extend(key, claim.Token, began, lease)
	return model.Record{State: model.Processing, Attempts: 1, Token: claim.Token}, nil
}

// Release gives the claim back. The message can be claimed after visibleAt minus now, by the server's clock. Until then
// Begin refuses it and returns the reason. If visibleAt is zero or not after now, the message can be claimed at once,
// and the reason is lost.
//
// Until the message can be claimed, the owner can release it again. Every other call with this claim returns
// [model.ErrFenced].
func (s *Store) Release(ctx context.Context, consumer, messageID string, claim model.Record, now, visibleAt time.Time, reason string) error {
	const op = "release"
	if err := checkClaim(ctx, op, consumer, messageID, claim, now); err != nil {
		return err
	}
	wait := max(0, visibleAt.Sub(now.Round(0)))
	key := s.key(consumer, messageID)
	reply, err := s.scripts.release.Run(ctx, s.client, []string{key}, claim.Token, milliseconds(wait), reason)
	if err == nil {
		s.claims.forget(key, claim.Token)
	}
	return replyError(op, reply, err)
}

// Lookup returns the record without changing it. It returns false if there is none, or if it has expired.
func (s *Store) Lookup(ctx context.Context, consumer, messageID string) (model.Record, bool, error) {
	const op = "lookup"
	if err := checkKey(ctx, op, consumer, messageID); err != nil {
		return model.Record{}, false, err
	}
	kept, err := redis.Send(ctx, s.client, 1, "get", s.key(consumer, messageID))
	if errors.Is(err, goredis.Nil) {
		return model.Record{}, false, nil
	}
	if err != nil {
		return model.Record{}, false, failed(op, err)
	}
	record, err := parse(fmt.Sprint(kept))
	return record, err == nil, errs.Wrap(op, err)
}

// Prune does nothing and returns 0, because Redis deletes old records by itself.
func (s *Store) Prune(ctx context.Context, _ time.Time) (int, error) {
	return 0, errs.CheckContext(ctx, "prune")
}

// checkClaim is checkInput for a call with a claim. It refuses a token with a colon, because such a token could match
// the start of a released record ("r:<token>:<reason>").
func checkClaim(ctx context.Context, op, consumer, messageID string, claim model.Record, now time.Time) error {
	if err := checkInput(ctx, op, consumer, messageID, now); err != nil {
		return err
	}
	if claim.Token == "" || strings.Contains(claim.Token, ":") {
		return errs.Wrap(op, fmt.Errorf("invalid token %q: %w", claim.Token, model.ErrFenced))
	}
	return nil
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
	case "fenced", "done":
		return errs.Wrap(op, model.ErrFenced)
	}
	return fmt.Errorf("redisttl: %s: unexpected reply %v", op, reply)
}
