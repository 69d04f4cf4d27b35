package model

import (
	"math"
	"time"
)

// Instant is a point in time in nanoseconds since 1970 (UTC). Unlike time.Time, equal instants are equal by ==,
// whatever time zone the store returned. Times outside the years 1678 to 2261 become the first or the last Instant;
// no plan uses them.
type Instant int64

// NoInstant stands for the zero time.Time: the store returned no time. The first moment of 1970 is NoInstant, too,
// because some stores write it for "cleared".
const NoInstant Instant = 0

// The ends of the range.
const (
	FirstInstant Instant = math.MinInt64
	LastInstant  Instant = math.MaxInt64
)

// InstantOf converts a time.Time.
func InstantOf(t time.Time) Instant {
	switch {
	case t.IsZero():
		return NoInstant
	case t.Before(time.Unix(0, int64(FirstInstant))):
		return FirstInstant
	case t.After(time.Unix(0, int64(LastInstant))):
		return LastInstant
	}
	return Instant(t.UnixNano())
}

// Time returns the instant in UTC, or the zero time.Time for NoInstant.
func (i Instant) Time() time.Time {
	if i == NoInstant {
		return time.Time{}
	}
	return time.Unix(0, int64(i)).UTC()
}

// Add returns i+d and stops at the first and last Instant. NoInstant stays NoInstant.
func (i Instant) Add(d time.Duration) Instant {
	if i == NoInstant {
		return i
	}
	sum := i + Instant(d)
	switch {
	case d > 0 && sum < i:
		return LastInstant
	case d < 0 && sum > i:
		return FirstInstant
	}
	return sum
}

// Sub returns i-j and stops at the limits of time.Duration.
func (i Instant) Sub(j Instant) time.Duration {
	d := i - j
	switch {
	case i > j && d < 0:
		return math.MaxInt64
	case i < j && d > 0:
		return math.MinInt64
	}
	return time.Duration(d)
}
