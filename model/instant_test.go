package model_test

import (
	"math"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
)

func TestInstantOfClampsFarTimes(t *testing.T) {
	first, last := time.Unix(0, math.MinInt64), time.Unix(0, math.MaxInt64)
	for _, c := range []struct {
		name string
		at   time.Time
		want model.Instant
	}{
		{"zero", time.Time{}, model.NoInstant},
		{"zero in another zone", time.Time{}.In(time.FixedZone("east", 3600)), model.NoInstant},
		{"1970", time.Unix(0, 0), model.NoInstant},
		{"before 1970", time.Unix(0, -1), -1},
		{"with a zone", time.Unix(5, 0).In(time.FixedZone("east", 3600)), 5e9},
		{"the first", first, math.MinInt64},
		{"the second", first.Add(1), math.MinInt64 + 1},
		{"within the first second", first.Add(time.Second / 2), math.MinInt64 + 5e8},
		{"before the first", first.Add(-1), math.MinInt64},
		{"the last", last, math.MaxInt64},
		{"the last but one", last.Add(-1), math.MaxInt64 - 1},
		{"within the last second", last.Add(-time.Second / 2), math.MaxInt64 - 5e8},
		{"after the last", last.Add(1), math.MaxInt64},
		{"year 1, plus a lease", time.Time{}.Add(30 * time.Second), math.MinInt64},
		{"year 9999", time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC), math.MaxInt64},
		{"year -5000", time.Date(-5000, 1, 1, 0, 0, 0, 0, time.UTC), math.MinInt64},
	} {
		if got := model.InstantOf(c.at); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
		if back := c.want.Time(); c.want != model.NoInstant && model.InstantOf(back) != c.want {
			t.Errorf("%s: %d came back as %d", c.name, c.want, model.InstantOf(back))
		}
	}
	if !model.NoInstant.Time().IsZero() || model.InstantOf(time.Now()).Time().Location() != time.UTC {
		t.Error("an instant is not in UTC, or NoInstant is not the zero time")
	}
}

func TestInstantArithmeticClamps(t *testing.T) {
	const first, last = model.Instant(math.MinInt64), model.Instant(math.MaxInt64)
	for _, c := range []struct {
		got, want model.Instant
	}{
		{model.Instant(5).Add(3), 8}, {model.Instant(5).Add(-3), 2}, {model.NoInstant.Add(time.Second), model.NoInstant},
		{last.Add(1), last}, {first.Add(-1), first}, {model.Instant(1).Add(math.MaxInt64), last}, {model.Instant(-2).Add(math.MinInt64), first},
		{model.Instant(model.Instant(5).Sub(3)), 2}, {model.Instant(last.Sub(-1)), last}, {model.Instant(first.Sub(1)), first},
		{model.Instant(last.Sub(last)), 0}, {model.Instant(first.Sub(last)), first}, {model.Instant(last.Sub(first)), last},
	} {
		if c.got != c.want {
			t.Errorf("got %d, want %d", c.got, c.want)
		}
	}
}
