package search

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// firstWaits has one schedule for each start state. The first one waits for a minute, and each other one for a second.
func firstWaits(starts int, play func(start int) error) *pass {
	s := &Search{Starts: starts, AtOnce: 2, LookAhead: 3, Play: func(_ context.Context, s *Schedule) error {
		wait := time.Second
		if s.Start == 0 {
			wait = time.Minute
		}
		time.Sleep(wait) // stands for a back-off; the clock of synctest makes it take no real time
		return play(s.Start)
	}}
	return &pass{Search: s, until: time.Now().Add(time.Hour), starts: make([]explored, starts)}
}

func TestScheduleThatWaitsHoldsUpNoOtherLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var mu sync.Mutex
		endedAfter := map[int]time.Duration{}
		p := firstWaits(6, func(start int) error {
			mu.Lock()
			defer mu.Unlock()
			endedAfter[start] = time.Since(began)
			return nil
		})
		if err := p.run(t.Context()); err != nil || p.played != 6 {
			t.Fatalf("%d schedules, %v", p.played, err)
		}
		if endedAfter[4] != 4*time.Second {
			t.Errorf("the second lane has ended its fourth schedule after %v", endedAfter[4])
		}
		if endedAfter[5] < time.Minute {
			t.Errorf("a schedule beyond the look-ahead has ended after %v", endedAfter[5])
		}
	})
}

func TestOldestFailureEndsSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		errOldest := errors.New("the oldest schedule failed")
		p := firstWaits(6, func(start int) error {
			if start == 0 {
				return errOldest
			}
			return ErrFound
		})
		if err := p.run(t.Context()); !errors.Is(err, errOldest) {
			t.Errorf("the search has ended with %v", err)
		}
		if p.played > 3 { // the third one has waited for a lane when the second one failed
			t.Errorf("%d schedules have run", p.played)
		}
	})
}
