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
