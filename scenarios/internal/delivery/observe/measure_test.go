package observe

import (
	"errors"
	"testing"
	"time"
)

func TestMeasureFindsLease(t *testing.T) {
	const day = 24 * time.Hour
	for lease, want := range map[time.Duration]string{
		100 * time.Millisecond: "at most 1s",
		30 * time.Second:       "30s",
		7 * time.Minute:        "between 5m and 10m",
		day:                    "24h",
		30 * day:               "30 days",
		40 * day:               Span{}.String(),
	} {
		got, err := Measure(func(after time.Duration) (bool, error) { return after >= lease, nil })
		if err != nil || got.String() != want {
			t.Errorf("a lease of %v: Measure = %v, %v, want %s", lease, got, err, want)
		}
	}
}

func TestMeasureStopsAtFirstError(t *testing.T) {
	broken, tries := errors.New("broken"), 0
	_, err := Measure(func(time.Duration) (bool, error) { tries++; return false, broken })
	if !errors.Is(err, broken) || tries != 1 {
		t.Errorf("returned %v after %d tries, want %v after one", err, tries, broken)
	}
}
