package observe

import (
	"fmt"
	"sort"
	"strings"
	"time"
)

// This file measures leases and dedup windows with few tries.

// LongestLease is the longest lease that the kit accepts without being told. A claim for a day is mostly the TTL of the mark.
const LongestLease = time.Hour

// LongestWindow is the last time that [Measure] tries.
const LongestWindow = 30 * 24 * time.Hour

// usualDurations lists the times that teams choose.
func usualDurations() (times []time.Duration) {
	for _, unit := range []time.Duration{time.Second, time.Minute} {
		for _, n := range []time.Duration{1, 2, 3, 5, 10, 15, 20, 30, 45} {
			times = append(times, n*unit)
		}
	}
	for _, hours := range []time.Duration{1, 2, 3, 6, 12, 24, 2 * 24, 3 * 24, 7 * 24, 14 * 24, LongestWindow / time.Hour} {
		times = append(times, hours*time.Hour)
	}
	return times
}

// Span is a measured time: above Least, and at most Most. Both are zero if nothing ended within [LongestWindow].
type Span struct{ Least, Most time.Duration }

func (s Span) String() string {
	switch s.Least {
	case s.Most:
		return Short(s.Most)
	case 0:
		return "at most " + Short(s.Most)
	}
	return "between " + Short(s.Least) + " and " + Short(s.Most)
}

// Short writes a time as a team would.
func Short(d time.Duration) string {
	const day = 24 * time.Hour
	if d > day && d%day == 0 {
		return fmt.Sprintf("%d days", d/day)
	}
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}

// Measure finds the first of the [usualDurations] after which something has ended. It tries 5% above each time, and then 5%
// below the one that it finds. If nothing has ended there, the time is exact.
func Measure(hasEnded func(time.Duration) (bool, error)) (s Span, failed error) {
	ended := func(after time.Duration) (yes bool) {
		if failed == nil {
			yes, failed = hasEnded(after)
		}
		return yes || failed != nil
	}
	times := usualDurations()
	endsBy := func(i int) bool { return ended(times[i] * 21 / 20) }
	if !endsBy(len(times) - 1) {
		return Span{}, failed
	}
	i := sort.Search(len(times)-1, endsBy)
	s.Most = times[i]
	if !ended(s.Most * 19 / 20) {
		s.Least = s.Most
	} else if i > 0 {
		s.Least = times[i-1]
	}
	return s, failed
}

// JustWithin is a time shortly before the end of a window. It leaves room for the real time that a plan takes.
func JustWithin(window time.Duration) time.Duration {
	return window - min(window/2, max(window/100, 2*time.Second))
}
