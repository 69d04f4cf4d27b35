package consume_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/model"
)

// These tests run in a synctest bubble: its clock is virtual, and it fails if a goroutine is still running at the end.

const every = lease / 3

// off is added to waits, so that they never end at the same moment as a tick of the heartbeat.
const off = time.Millisecond

func newLoopWithHeartbeat(t testing.TB, store model.Store, o consume.Options) *consume.Loop {
	o.Lease, o.Heartbeat = lease, every
	return newLoop(t, store, o)
}

// working returns a handler that takes d, or until its context ends.
func working(d time.Duration) func(context.Context, consume.Claim) error {
	return func(ctx context.Context, _ consume.Claim) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func TestHeartbeatExtendsTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeStore()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			result, err := newLoopWithHeartbeat(t, s, consume.Options{}).Deliver(t.Context(), "m", working(5*lease+off))
			want(t, result, err, model.ResultApplied)
		}()
		for range 5 { // each time a lease would have ended without the heartbeat
			time.Sleep(lease)
			synctest.Wait()
			result, err := newLoop(t, s, consume.Options{}).Deliver(t.Context(), "m", working(0))
			want(t, result, err, model.ResultInFlight, consume.ErrInFlight)
		}
		<-ended
		if n := s.count("extend"); n != 15 || s.record("m").State != model.Done {
			t.Errorf("%d extensions, want 15; record %+v", n, s.record("m"))
		}
	})
}

func TestHeartbeatEndsWithTheHandler(t *testing.T) {
	for name, end := range map[string]func() error{
		"success": func() error { return nil },
		"failure": func() error { return errBoom },
		"panic":   func() error { panic("boom") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newFakeStore()
				func() {
					defer func() { _ = recover() }()
					_, _ = newLoopWithHeartbeat(t, s, consume.Options{}).Deliver(t.Context(), "m", func(ctx context.Context, c consume.Claim) error {
						_ = working(2*every+off)(ctx, c)
						return end()
					})
				}()
				time.Sleep(3 * lease)
				if n := s.count("extend"); n != 2 {
					t.Errorf("%d extensions, want 2", n)
				}
				result, err := newLoop(t, s, consume.Options{}).Deliver(t.Context(), "m", working(0))
				if name == "success" {
					want(t, result, err, model.ResultDuplicate)
				} else {
					want(t, result, err, model.ResultApplied) // the lease ran out by itself
				}
			})
		})
	}
}

func TestHeartbeatRetriesAfterAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeStore()
		// Of three extensions, one loses its request and one loses its reply. To the loop both are failures.
		s.disturb = func(_ context.Context, op string, n int) (refuse, lose error) {
			switch {
			case op != "extend" || n%3 == 0:
				return nil, nil
			case n%3 == 1:
				return errLink, nil
			}
			return nil, errLink
		}
		// With three extensions per lease, the third one would come too late. So this test uses four.
		l := newLoop(t, s, consume.Options{Lease: lease, Heartbeat: lease / 4})
		result, err := l.Deliver(t.Context(), "m", working(5*lease+off))
		want(t, result, err, model.ResultApplied)
		if n := s.count("extend"); n != 20 {
			t.Errorf("%d extensions, want 20", n)
		}
	})
}

func TestHandlerIsCancelledWhenExtensionsFail(t *testing.T) {
	for name, c := range map[string]struct {
		disturb  func(ctx context.Context) error
		attempts int           // number of extensions, including the successful one
		returned time.Duration // when Deliver returned
	}{
		"errors": {func(context.Context) error { return errLink }, 3, every + lease + off},
		"no answer": {func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		}, 3, every + lease + off},
		"no answer, context ignored": {func(context.Context) error {
			time.Sleep(2 * lease)
			return errLink
		}, 2, 2*every + 2*lease}, // Deliver waits for the call, but the handler was cancelled in time
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newFakeStore()
				s.disturb = func(ctx context.Context, op string, n int) (error, error) {
					if op == "extend" && n > 1 {
						return c.disturb(ctx), nil
					}
					return nil, nil
				}
				start := time.Now()
				var stopped time.Duration
				l := newLoopWithHeartbeat(t, s, consume.Options{BuryAfter: 1, RetryIn: noDelay})
				result, err := l.Deliver(t.Context(), "m", func(ctx context.Context, _ consume.Claim) error {
					<-ctx.Done()
					stopped = time.Since(start)
					time.Sleep(off)
					if !errors.Is(context.Cause(ctx), consume.ErrClaimLost) {
						t.Errorf("cause %v", context.Cause(ctx))
					}
					return consume.Unapplied(errBoom)
				})
				want(t, result, err, model.ResultInFlight, errBoom, consume.ErrClaimLost)
				wantNot(t, err, consume.ErrUnrecorded)
				if stopped != every+lease { // one lease after the successful extension
					t.Errorf("stopped after %v, want %v", stopped, every+lease)
				}
				if took := time.Since(start); took != c.returned || s.count("extend") != c.attempts {
					t.Errorf("returned after %v with %d extensions, want %v and %d", took, s.count("extend"), c.returned, c.attempts)
				}
				if s.count("bury")+s.count("release") != 0 {
					t.Errorf("calls %v, want no bury or release: another delivery may hold the claim", s.called())
				}
			})
		})
	}
}

func TestHandlerIsCancelledWhenTheClaimIsLost(t *testing.T) {
	for _, proof := range []error{model.ErrFenced, model.ErrNotFound} {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			s.disturb = at("extend", 2, proof, nil)
			start := time.Now()
			l := newLoopWithHeartbeat(t, s, consume.Options{BuryAfter: 1})
			result, err := l.Deliver(t.Context(), "m", working(time.Hour))
			want(t, result, err, model.ResultInFlight, consume.ErrClaimLost, proof)
			if took := time.Since(start); took != 2*every || s.count("extend") != 2 || s.count("bury") != 0 {
				t.Errorf("after %v, calls %v", took, s.called())
			}
		})
	}
}

// The handler ignored its cancellation and had its effect. The store decides whether its claim was still current, not
// the heartbeat.
func TestStoreDecidesAboutLateCompletion(t *testing.T) {
	stubborn := func(d time.Duration) func(context.Context, consume.Claim) error {
		return func(context.Context, consume.Claim) error { time.Sleep(d); return nil }
	}
	t.Run("lease over, no takeover", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			s.disturb = at("extend", 0, errLink, nil)
			result, err := newLoopWithHeartbeat(t, s, consume.Options{}).Deliver(t.Context(), "m", stubborn(2*lease))
			want(t, result, err, model.ResultApplied)
		})
	})
	t.Run("lease over, taken over", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			s.disturb = at("extend", 0, errLink, nil)
			result, err := newLoopWithHeartbeat(t, s, consume.Options{}).Deliver(t.Context(), "m", func(ctx context.Context, c consume.Claim) error {
				time.Sleep(lease + off)
				_, claimed, err := s.Begin(ctx, c.Consumer, c.MessageID, time.Now(), lease)
				if !claimed || err != nil {
					t.Errorf("takeover: %v, %v", claimed, err)
				}
				return nil
			})
			want(t, result, err, model.ResultInFlight, consume.ErrClaimLost, consume.ErrUnrecorded)
		})
	})
	t.Run("heartbeat fenced by the handler's commit", func(t *testing.T) {
		for _, committed := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				s := newFakeStore()
				deliver := newLoopWithHeartbeat(t, s, consume.Options{}).Deliver
				if committed {
					deliver = newLoopWithHeartbeat(t, s, consume.Options{}).DeliverCommitted
				}
				result, err := deliver(t.Context(), "m", func(ctx context.Context, c consume.Claim) error {
					err := s.CommitEffect(ctx, c.Consumer, c.MessageID, c.Record, c.Now(), model.Effect{ID: "e"})
					time.Sleep(every + off)
					return err
				})
				want(t, result, err, model.ResultApplied)
				if s.count("extend") != 1 || len(s.ledger) != 1 {
					t.Errorf("calls %v, %d effects", s.called(), len(s.ledger))
				}
			})
		}
	})
	t.Run("claim lost, store without fencing", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			s.disturb = at("extend", 1, model.ErrFenced, nil)
			l := newLoopWithHeartbeat(t, struct {
				model.Store
				model.Extender
			}{s, s}, consume.Options{})
			result, err := l.Deliver(t.Context(), "m", stubborn(2*every))
			want(t, result, err, model.ResultInFlight, consume.ErrClaimLost, consume.ErrUnrecorded)
			if s.count("complete") != 0 {
				t.Error("completed a message whose claim was lost")
			}
		})
	})
}

// If an extension reached the store after the completion, it could reopen a finished claim.
func TestExtensionReturnsBeforeCompletion(t *testing.T) {
	for _, failure := range []error{nil, consume.Unapplied(errBoom)} {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			s.disturb = func(ctx context.Context, op string, _ int) (error, error) {
				if op == "extend" {
					time.Sleep(every / 2)
					return ctx.Err(), nil
				}
				return nil, nil
			}
			l := newLoopWithHeartbeat(t, s, consume.Options{RetryIn: noDelay})
			_, err := l.Deliver(t.Context(), "m", func(context.Context, consume.Claim) error {
				time.Sleep(every + off)
				return failure
			})
			if failure == nil && err != nil {
				t.Error(err)
			}
			last := "complete-claim"
			if failure != nil {
				last = "release"
			}
			if got := s.called(); !slices.Equal(got, []string{"begin-as", "extend", last}) {
				t.Errorf("calls %v", got)
			}
		})
	}
}

func TestHeartbeatContinuesDuringShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeStore()
		s.disturb = func(ctx context.Context, _ string, _ int) (error, error) { return ctx.Err(), nil }
		ctx, cancel := context.WithTimeout(t.Context(), off)
		defer cancel()
		result, err := newLoopWithHeartbeat(t, s, consume.Options{}).Deliver(ctx, "m", func(ctx context.Context, c consume.Claim) error {
			<-ctx.Done()
			time.Sleep(2 * lease)
			return nil
		})
		want(t, result, err, model.ResultApplied)
		if n := s.count("extend"); n != 6 {
			t.Errorf("%d extensions, want 6", n)
		}
	})
}

func TestHeartbeatStopsAfterHoldAtMost(t *testing.T) {
	for given, hold := range map[time.Duration]time.Duration{
		0: consume.DefaultHold * lease, 2 * lease: 2 * lease, lease: lease,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			start := time.Now()
			l := newLoopWithHeartbeat(t, s, consume.Options{HoldAtMost: given})
			result, err := l.Deliver(t.Context(), "m", func(ctx context.Context, _ consume.Claim) error {
				<-ctx.Done()
				return context.Cause(ctx)
			})
			want(t, result, err, model.ResultInFlight, consume.ErrClaimLost)
			// The last extension comes one interval before the limit. Its lease then runs out.
			if took := time.Since(start); took != hold-every+lease {
				t.Errorf("held for %v, want %v", took, hold-every+lease)
			}
		})
	}
}

// An extended lease starts when the call is made. A slow reply must not make it longer.
func TestExtendedLeaseStartsAtTheCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slow = every - off
		s := newFakeStore()
		s.disturb = func(_ context.Context, op string, n int) (error, error) {
			switch {
			case op != "extend":
			case n == 1:
				time.Sleep(slow)
			default:
				return errLink, nil
			}
			return nil, nil
		}
		start := time.Now()
		_, err := newLoopWithHeartbeat(t, s, consume.Options{}).Deliver(t.Context(), "m", working(time.Hour))
		if took := time.Since(start); took != every+lease || !errors.Is(err, consume.ErrClaimLost) {
			t.Errorf("stopped after %v, want %v; %v", took, every+lease, err)
		}
	})
}

// The store ignored the timeout and extended the claim after the handler was cancelled. The heartbeat must not keep
// this claim alive, because no handler works under it.
func TestHeartbeatStopsAfterALateExtension(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeStore()
		s.disturb = func(_ context.Context, op string, _ int) (error, error) {
			if op == "extend" {
				time.Sleep(lease - every/2) // replies after the first lease, but before the end of the extended one
			}
			return nil, nil
		}
		result, err := newLoopWithHeartbeat(t, s, consume.Options{}).Deliver(t.Context(), "m", func(ctx context.Context, _ consume.Claim) error {
			<-ctx.Done()
			time.Sleep(5 * lease) // the handler stops slowly
			return context.Cause(ctx)
		})
		want(t, result, err, model.ResultInFlight, consume.ErrClaimLost)
		if s.count("extend") != 1 {
			t.Errorf("calls %v", s.called())
		}
	})
}

// The claim was made by the first Begin, so its lease ends earlier than one from the retry would.
func TestAgainKeepsTheFirstLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeStore()
		s.disturb = func(_ context.Context, op string, n int) (refuse, lose error) {
			switch {
			case op == "extend":
				return errLink, nil
			case n == 1:
				return nil, errLink
			}
			return nil, nil
		}
		start := time.Now()
		_, err := newLoopWithHeartbeat(t, s, consume.Options{}).Deliver(t.Context(), "m", working(time.Hour))
		again, ok := consume.Again(err)
		if !ok {
			t.Fatal(err)
		}
		time.Sleep(2*every + off)
		result, err := again.Deliver(t.Context(), "m", working(time.Hour))
		want(t, result, err, model.ResultInFlight, consume.ErrClaimLost)
		if took := time.Since(start); took != lease {
			t.Errorf("stopped after %v, want %v", took, lease)
		}
	})
}

func TestHeartbeatIsOnByDefault(t *testing.T) {
	for isOff, extensions := range map[bool]int{false: 6, true: 0} {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			result, err := newLoop(t, s, consume.Options{NoHeartbeat: isOff}).Deliver(t.Context(), "m", working(2*lease+time.Second))
			want(t, result, err, model.ResultApplied)
			if s.count("extend") != extensions {
				t.Errorf("NoHeartbeat %v: calls %v", isOff, s.called())
			}
		})
	}
}
