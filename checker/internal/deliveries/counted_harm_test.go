package deliveries_test

import (
	"strings"
	"testing"
)

func TestRepeatAfterWindowIsCountedApart(t *testing.T) {
	const again = "2 at 9s delivered; 2 at 9s effect; 2 at 9s acknowledged"
	for events, want := range map[string]int{
		"1 at 0s delivered; 1 at 1ms effect; 1 at 2ms acknowledged; 1 at 9s window-over; " + again: 1,
		"1 at 0s delivered; 1 at 1ms effect; 1 at 1ms stands-after-effect; " + again:               0,
	} {
		counts := judgedHandler(t, events).Counts
		if counts.Unavoidable != 1 || counts.LateRepeated != want {
			t.Errorf("%s: %+v, want one repeat, and %d after the window", events, counts, want)
		}
	}
}

func TestSkippedMessageIsCounted(t *testing.T) {
	const failsTwice = loopPublished + loopReads + loopFails + loopFails
	ends := loopCommits + loopPassed + loopFact("may-skip")
	for then, want := range map[string]int{
		"":                             1,
		"m1 delivery=1 w1 effect; ":    0,
		"m1 delivery=1 w1 put-aside; ": 0,
	} {
		r := judgedLoop(t, strings.TrimSuffix(failsTwice+then+ends, "; "))
		if r.Counts.Dropped != want {
			t.Errorf("%q: %d dropped messages, want %d", then, r.Counts.Dropped, want)
		}
	}
}
