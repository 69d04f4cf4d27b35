package timeout

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLongSleepCountsOnlyTimeWithProcessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sleep = 100 * time.Millisecond
		w := NewStopwatch()
		time.Sleep(sleep)
		w.TickAfter(sleep, sleep/2, time.Time{})
		time.Sleep(time.Minute)
		w.TickAfter(sleep, 0, time.Time{})
		if want := sleep/2 + sleep + CheckEvery; w.Quiet != want {
			t.Errorf("quiet for %v, want %v", w.Quiet, want)
		}
		time.Sleep(sleep)
		w.TickAfter(sleep, 0, time.Now())
		if w.Quiet > 2*CheckEvery {
			t.Errorf("quiet for %v right after a move", w.Quiet)
		}
	})
}
