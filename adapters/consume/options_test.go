package consume_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/model"
)

func noDelay(int) time.Duration { return 0 }

func TestNewRejectsInvalidOptions(t *testing.T) {
	bare := struct{ model.Store }{newFakeStore()}
	for _, c := range []struct {
		store    model.Store
		consumer string
		o        consume.Options
		names    string
		is       error
	}{
		{nil, "c", consume.Options{}, "store", nil},
		{bare, "", consume.Options{}, "consumer", model.ErrRefused},
		{bare, "c", consume.Options{RetryIn: noDelay}, "RetryIn", errors.ErrUnsupported},
		{bare, "c", consume.Options{BuryAfter: 1}, "BuryAfter", errors.ErrUnsupported},
		{bare, "c", consume.Options{Heartbeat: time.Second}, "Heartbeat", errors.ErrUnsupported},
		{newFakeStore(), "c", consume.Options{BuryAfter: -1}, "BuryAfter", nil},
		{newFakeStore(), "c", consume.Options{Heartbeat: -1}, "Heartbeat", nil},
		{newFakeStore(), "c", consume.Options{Heartbeat: 15*time.Second + 1}, "Heartbeat", nil},
		{newFakeStore(), "c", consume.Options{Heartbeat: time.Second, HoldAtMost: lease - 1}, "HoldAtMost", nil},
		{bare, "c", consume.Options{HoldAtMost: lease}, "HoldAtMost", nil},
		{newFakeStore(), "c", consume.Options{Heartbeat: time.Second, NoHeartbeat: true}, "NoHeartbeat", nil},
	} {
		l, err := consume.New(c.store, c.consumer, c.o)
		if l != nil || err == nil || !strings.HasPrefix(err.Error(), "consume: new: ") || !strings.Contains(err.Error(), c.names) {
			t.Errorf("%s: %v, %v", c.names, l, err)
		}
		if c.is != nil && !errors.Is(err, c.is) {
			t.Errorf("%s: %v is not %q", c.names, err, c.is)
		}
	}
}

func TestCapabilitiesListsOptionalInterfaces(t *testing.T) {
	s := newFakeStore()
	for wanted, store := range map[string]model.Store{
		"none": struct{ model.Store }{s},
		"Fencer": struct {
			model.Store
			model.Fencer
		}{s, s},
		"Rebeginner, Fencer, EffectCommitter, ResultKeeper, Extender, Releaser, DeadLetterer": s,
	} {
		if got := newLoop(t, store, consume.Options{}).Capabilities().String(); got != wanted {
			t.Errorf("found %q, want %q", got, wanted)
		}
	}
}

func TestBadInputIsRefused(t *testing.T) {
	s := newFakeStore()
	l, bare := newLoop(t, s, consume.Options{}), newLoop(t, struct{ model.Store }{s}, consume.Options{})
	calls := 0
	result := func(context.Context, consume.Claim) ([]byte, error) { calls++; return nil, nil }
	effect := func(context.Context, consume.Claim) (e model.Effect, err error) { calls++; return e, nil }
	for name, c := range map[string]struct {
		deliver func() (model.Result, error)
		is      error
	}{
		"empty id":              {func() (model.Result, error) { return l.Deliver(t.Context(), "", counted(&calls, nil)) }, model.ErrRefused},
		"no handler":            {func() (model.Result, error) { return l.Deliver(t.Context(), "m", nil) }, model.ErrRefused},
		"no committing handler": {func() (model.Result, error) { return l.DeliverCommitted(t.Context(), "m", nil) }, model.ErrRefused},
		"no effect handler":     {func() (model.Result, error) { return l.DeliverEffect(t.Context(), "m", nil) }, model.ErrRefused},
		"no result handler":     {func() (model.Result, error) { _, r, err := l.DeliverResult(t.Context(), "m", nil); return r, err }, model.ErrRefused},
		"no ResultKeeper":       {func() (model.Result, error) { _, r, err := bare.DeliverResult(t.Context(), "m", result); return r, err }, errors.ErrUnsupported},
		"no EffectCommitter":    {func() (model.Result, error) { return bare.DeliverEffect(t.Context(), "m", effect) }, errors.ErrUnsupported},
	} {
		t.Run(name, func(t *testing.T) {
			result, err := c.deliver()
			want(t, result, err, model.ResultInFlight, c.is)
		})
	}
	if calls != 0 || len(s.called()) != 0 {
		t.Errorf("%d handler calls, store calls %v", calls, s.called())
	}
}

func TestFastRetryNeedsUnappliedError(t *testing.T) {
	const wait = 5 * time.Second
	inner := consume.Unapplied(errLink)
	for name, c := range map[string]struct {
		failure  error
		released bool
	}{
		"marked":                        {consume.Unapplied(errBoom), true},
		"not marked":                    {errBoom, false},
		"no effect of one store call":   {model.NoEffect(errBoom), false},
		"fenced by another store":       {model.ErrFenced, false},
		"mark of an inner call wrapped": {fmt.Errorf("charged; then: %w", inner), false},
		"mark of an inner call joined":  {errors.Join(errBoom, inner), false},
		"wrapped error marked":          {consume.Unapplied(fmt.Errorf("rejected: %w", errBoom)), true},
	} {
		t.Run(name, func(t *testing.T) {
			s, clock := newFakeStore(), newClock()
			l := newLoop(t, s, consume.Options{Now: clock.Now, RetryIn: func(attempts int) time.Duration {
				if attempts != 1 {
					t.Errorf("attempts %d", attempts)
				}
				return wait
			}})
			result, err := l.Deliver(t.Context(), "m", counted(new(int), c.failure))
			want(t, result, err, model.ResultInFlight, c.failure)
			until, why := epoch.Add(lease), ""
			if c.released {
				until, why = epoch.Add(wait), c.failure.Error()
			}
			if r := s.record("m"); !r.LeaseUntil.Equal(until) || r.Reason != why || r.State != model.Processing {
				t.Errorf("record %+v", r)
			}
			clock.advance(wait)
			result, _ = l.Deliver(t.Context(), "m", func(context.Context, consume.Claim) error { return nil })
			if (result == model.ResultApplied) != c.released {
				t.Errorf("after the wait: result %d", result)
			}
		})
	}
	if consume.Unapplied(nil) != nil {
		t.Error("Unapplied(nil) is an error")
	}
}

func TestNegativeRetryDelayMeansAtOnce(t *testing.T) {
	s, c := newFakeStore(), newClock()
	l := newLoop(t, s, consume.Options{Now: c.Now, RetryIn: func(int) time.Duration { return -time.Hour }})
	_, err := l.Deliver(t.Context(), "m", counted(new(int), consume.Unapplied(errBoom)))
	if r := s.record("m"); !r.LeaseUntil.Equal(epoch) || !errors.Is(err, errBoom) {
		t.Errorf("visible at %v, %v", r.LeaseUntil, err)
	}
}

func TestReleaseErrorIsJoinedToHandlerError(t *testing.T) {
	for _, refusal := range []error{errLink, model.ErrFenced} {
		s := newFakeStore()
		s.disturb = at("release", 1, refusal, nil)
		l := newLoop(t, s, consume.Options{RetryIn: noDelay})
		result, err := l.Deliver(t.Context(), "m", counted(new(int), consume.Unapplied(errBoom)))
		want(t, result, err, model.ResultInFlight, errBoom, refusal)
		if errors.Is(err, consume.ErrClaimLost) != (refusal == model.ErrFenced) || s.count("release") != 1 {
			t.Errorf("%v, calls %v", err, s.called())
		}
	}
}

func TestPoisonMessageIsBuriedAtLastAttempt(t *testing.T) {
	s, c := newFakeStore(), newClock()
	l := newLoop(t, s, consume.Options{Now: c.Now, BuryAfter: 3, RetryIn: noDelay})
	calls := 0
	handler := counted(&calls, consume.Unapplied(errBoom))
	for range 2 {
		result, err := l.Deliver(t.Context(), "m", handler)
		want(t, result, err, model.ResultInFlight, errBoom)
		wantNot(t, err, consume.ErrBuried)
	}
	result, err := l.Deliver(t.Context(), "m", handler)
	want(t, result, err, model.ResultBuried, errBoom, consume.ErrBuried) // ErrBuried is returned once
	if r := s.record("m"); r.State != model.Dead || r.Reason != "boom" {
		t.Errorf("record %+v", r)
	}
	result, err = l.Deliver(t.Context(), "m", handler)
	want(t, result, err, model.ResultBuried)
	if calls != 3 || s.count("release") != 2 {
		t.Errorf("%d handler calls, %d releases", calls, s.count("release"))
	}
}

// If a message kills its worker, the handler never returns an error. Only the claims are counted.
func TestMessageThatCrashesWorkersIsBuried(t *testing.T) {
	s, c := newFakeStore(), newClock()
	for range 2 {
		if _, claimed, err := s.Begin(t.Context(), "billing", "m", c.Now(), lease); !claimed || err != nil {
			t.Fatal(claimed, err)
		}
		c.advance(lease)
	}
	calls := 0
	l := newLoop(t, s, consume.Options{Now: c.Now, BuryAfter: 2})
	result, err := l.Deliver(t.Context(), "m", counted(&calls, nil))
	want(t, result, err, model.ResultBuried, consume.ErrBuried)
	if r := s.record("m"); r.State != model.Dead || r.Reason != "claimed 2 times and never finished" || calls != 0 {
		t.Errorf("record %+v, %d handler calls", r, calls)
	}
}

func TestFailedBuryIsNotAcknowledged(t *testing.T) {
	for _, refusal := range []error{errLink, model.ErrFenced} {
		s := newFakeStore()
		s.disturb = at("bury", 1, refusal, nil)
		result, err := newLoop(t, s, consume.Options{BuryAfter: 1}).Deliver(t.Context(), "m", counted(new(int), errBoom))
		want(t, result, err, model.ResultInFlight, errBoom, refusal)
		wantNot(t, err, consume.ErrBuried)
	}
}
