package consume_test

import (
	"context"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/model"
)

// crash claims the message and lets its lease end, like a worker that dies in the handler.
func crash(t *testing.T, store model.Store, c *clock) {
	t.Helper()
	_, claimed, err := store.Begin(t.Context(), "billing", "m", c.Now(), lease)
	if err != nil || !claimed {
		t.Fatalf("claimed %v, error %v; want a claim", claimed, err)
	}
	c.advance(lease)
}

func replay(t *testing.T, store model.Store, c *clock) {
	t.Helper()
	must(t, store.(model.DeadLetterer).Replay(t.Context(), "billing", "m", c.Now()))
}

func TestEachReplayRunsTheHandler(t *testing.T) {
	eachDeadLetterer(t, func(t *testing.T, s shippedStore) {
		c, calls := newClock(), 0
		l := newLoop(t, s.store, consume.Options{Now: c.Now, BuryAfter: 2})
		crash(t, s.store, c)
		for range 3 {
			result, err := l.Deliver(t.Context(), "m", counted(&calls, errBoom))
			want(t, result, err, model.ResultBuried, consume.ErrBuried, errBoom)
			record, _, err := s.store.Lookup(t.Context(), "billing", "m")
			if err != nil || record.Reason != "boom" {
				t.Errorf("the dead letter has the reason %q, error %v; want the handler's error", record.Reason, err)
			}
			replay(t, s.store, c)
		}
		result, err := l.Deliver(t.Context(), "m", counted(&calls, nil))
		want(t, result, err, model.ResultApplied)
		if calls != 4 {
			t.Errorf("%d handler calls, want 4", calls)
		}
	})
}

func TestCrashAfterReplayBuriesAgain(t *testing.T) {
	eachDeadLetterer(t, func(t *testing.T, s shippedStore) {
		c, calls := newClock(), 0
		l := newLoop(t, s.store, consume.Options{Now: c.Now, BuryAfter: 1})
		for range 3 {
			crash(t, s.store, c)
			result, err := l.Deliver(t.Context(), "m", counted(&calls, nil))
			want(t, result, err, model.ResultBuried, consume.ErrBuried)
			replay(t, s.store, c)
		}
		result, err := l.Deliver(t.Context(), "m", counted(&calls, nil))
		want(t, result, err, model.ResultApplied)
		if calls != 1 {
			t.Errorf("%d handler calls, want 1", calls)
		}
	})
}

// firstReplyLost wraps a store, and loses the reply to its first BeginAs.
type firstReplyLost struct {
	model.Store
	model.DeadLetterer
	wasLost bool
}

func (s *firstReplyLost) BeginAs(ctx context.Context, consumer, id, nonce string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	record, claimed, err := s.Store.(model.Rebeginner).BeginAs(ctx, consumer, id, nonce, now, lease)
	if !s.wasLost {
		s.wasLost = true
		return model.Record{}, false, errLink
	}
	return record, claimed, err
}

func TestReplaySurvivesLostReply(t *testing.T) {
	eachDeadLetterer(t, func(t *testing.T, s shippedStore) {
		c := newClock()
		options := consume.Options{Now: c.Now, BuryAfter: 1}
		result, err := newLoop(t, s.store, options).Deliver(t.Context(), "m", counted(new(int), errBoom))
		want(t, result, err, model.ResultBuried, consume.ErrBuried)
		replay(t, s.store, c)

		lossy := &firstReplyLost{Store: s.store, DeadLetterer: s.store.(model.DeadLetterer)}
		_, err = newLoop(t, lossy, options).Deliver(t.Context(), "m", counted(new(int), nil))
		again, ok := consume.Again(err)
		if !ok {
			t.Fatalf("Again refuses %v", err)
		}
		result, err = again.Deliver(t.Context(), "m", counted(new(int), nil))
		want(t, result, err, model.ResultApplied)
	})
}

// foreignStore stands for a user's own store, which tells the loop nothing but its records.
type foreignStore struct {
	model.Store
	model.DeadLetterer
}

func (s foreignStore) Begin(_ context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	return s.Store.Begin(context.Background(), consumer, id, now, lease)
}

func TestForeignStoreNeedsAtMostTwoReplays(t *testing.T) {
	handle := memory.New(memory.Options{}).Open()
	c, calls := newClock(), 0
	l := newLoop(t, foreignStore{handle, handle}, consume.Options{Now: c.Now, BuryAfter: 1})
	for round := 1; round <= 3; round++ {
		for range 2 {
			result, err := l.Deliver(t.Context(), "m", counted(&calls, errBoom))
			want(t, result, err, model.ResultBuried, consume.ErrBuried)
			replay(t, handle, c)
		}
		if calls != round {
			t.Fatalf("%d handler calls after %d replays, want %d", calls, 2*round, round)
		}
	}
}

// tenantStore renames each message, and sends each claim twice, as a wrapper does that has lost the first reply.
type tenantStore struct{ *memory.Handle }

func (s tenantStore) BeginAs(ctx context.Context, consumer, id, nonce string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	_, _, _ = s.Handle.BeginAs(ctx, consumer, "tenant/"+id, nonce, now, lease)
	return s.Handle.BeginAs(ctx, consumer, "tenant/"+id, nonce, now, lease)
}

func (s tenantStore) Bury(ctx context.Context, consumer, id string, claim model.Record, now time.Time, reason string) error {
	return s.Handle.Bury(ctx, consumer, "tenant/"+id, claim, now, reason)
}

func TestReplayWorksThroughWrapper(t *testing.T) {
	store, c, calls := tenantStore{memory.New(memory.Options{}).Open()}, newClock(), 0
	l := newLoop(t, store, consume.Options{Now: c.Now, BuryAfter: 1})
	for range 3 {
		result, err := l.Deliver(t.Context(), "m", counted(&calls, errBoom))
		want(t, result, err, model.ResultBuried, consume.ErrBuried, errBoom)
		must(t, store.Replay(t.Context(), "billing", "tenant/m", c.Now()))
	}
}
