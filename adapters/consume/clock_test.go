package consume_test

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/effectonce/effectonce/adapters/consume"
)

// clockedStore has a server whose clock is ahead of the machine's.
type clockedStore struct {
	*fakeStore
	ahead      time.Duration
	replyDelay time.Duration
}

func (s *clockedStore) ServerTime(ctx context.Context) (now time.Time, err error) {
	err = s.call(ctx, "time", func() error {
		now = time.Now().Add(s.ahead)
		return nil
	})
	time.Sleep(s.replyDelay)
	return now, err
}

// wantOffset delivers a new message, and checks how far the time of its claim is ahead of the machine's.
func wantOffset(t *testing.T, l *consume.Loop, offset time.Duration) {
	t.Helper()
	_, err := l.Deliver(t.Context(), rand.Text(), func(_ context.Context, c consume.Claim) error {
		if got := time.Until(c.Record.UpdatedAt); got != offset {
			t.Errorf("the claim's time is %v ahead, want %v", got, offset)
		}
		return nil
	})
	must(t, err)
	synctest.Wait()
}

func wantReadings(t *testing.T, s *clockedStore, readings int) {
	t.Helper()
	if got := s.count("time"); got != readings {
		t.Errorf("%d readings of the server's clock, want %d", got, readings)
	}
}

func TestLoopFollowsServerClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &clockedStore{fakeStore: newFakeStore(), ahead: time.Minute}
		l := newLoop(t, s, consume.Options{})
		wantReadings(t, s, 1)
		wantOffset(t, l, time.Minute)
		wantReadings(t, s, 1)

		consume.StepWallClock(l, time.Hour)
		wantOffset(t, l, time.Minute)
		wantOffset(t, l, time.Minute)
		wantReadings(t, s, 2)

		s.ahead = -time.Minute // as after a failover
		time.Sleep(2 * time.Minute)
		_, err := l.Deliver(t.Context(), "starts the refresh", working(time.Second))
		must(t, err)
		wantOffset(t, l, -time.Minute)
		wantReadings(t, s, 3)
	})
}

func TestSlowReadingKeepsRightClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &clockedStore{fakeStore: newFakeStore(), replyDelay: time.Second}
		wantOffset(t, newLoop(t, s, consume.Options{}), 0)
	})
}

func TestFailedReadingIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &clockedStore{fakeStore: newFakeStore(), ahead: time.Minute}
		s.disturb = at("time", 0, errLink, nil)
		l := newLoop(t, s, consume.Options{})
		wantOffset(t, l, 0)
		s.disturb = nil
		wantOffset(t, l, time.Minute)
	})
}

func TestHiddenServerClockCostsNoRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &clockedStore{fakeStore: newFakeStore(), ahead: time.Minute}
		s.disturb = at("time", 0, errors.ErrUnsupported, nil)
		wantOffset(t, newLoop(t, s, consume.Options{}), 0)
		wantReadings(t, s, 1)
	})
}

func TestOwnClockReplacesServerClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &clockedStore{fakeStore: newFakeStore(), ahead: time.Minute}
		wantOffset(t, newLoop(t, s, consume.Options{Now: time.Now}), 0)
		wantReadings(t, s, 0)
	})
}
