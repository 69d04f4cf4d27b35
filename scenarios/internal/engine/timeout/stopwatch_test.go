package timeout

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimeWithoutProcessorDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := NewStopwatch()
		for _, pause := range []time.Duration{CheckEvery, time.Minute} {
			time.Sleep(pause)
			w.Tick(time.Time{})
		}
		if want := 3 * CheckEvery; w.Total != want || w.Quiet != want || w.Lost != time.Minute-2*CheckEvery {
			t.Errorf("%v, quiet for %v, want %v; lost %v", w.Total, w.Quiet, want, w.Lost)
		}
		time.Sleep(CheckEvery)
		if w.Tick(time.Now()); w.Quiet != CheckEvery {
			t.Errorf("quiet for %v after a message has moved, want %v", w.Quiet, CheckEvery)
		}
	})
}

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
