package intime

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

func TestOverlappingPausesCountInFull(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	var p Pauses
	p.Note(at(12), 2*time.Second)
	p.Note(at(25), 5*time.Second)
	for _, c := range []struct {
		name     string
		from, to int64
		want     time.Duration
	}{
		{"around both", 0, 30, 7 * time.Second},
		{"into both", 11, 21, 7 * time.Second},
		{"inside one", 21, 22, 5 * time.Second},
		{"before both", 0, 10, 0},
		{"between them", 12, 20, 0},
		{"after both", 25, 30, 0},
	} {
		if got := p.Between(at(c.from), at(c.to)); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestOldPausesAreForgotten(t *testing.T) {
	first := time.Unix(100, 0)
	for age, want := range map[time.Duration]time.Duration{pauseRetention - time.Second: 3 * time.Second, pauseRetention: 2 * time.Second} {
		var p Pauses
		p.Note(first, time.Second)
		p.Note(first.Add(age), 2*time.Second)
		if got := p.Between(time.Time{}, first.Add(age)); got != want {
			t.Errorf("with a first pause that is %v old: %v, want %v", age, got, want)
		}
	}
}

// Virtual time has no pauses. synctest also fails the test if the goroutine of Watch outlives stop.
func TestPunctualProcessHasNoPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pauses
		start := time.Now()
		defer p.Watch()()
		time.Sleep(100 * timeout.CheckEvery)
		if got := p.Between(start, time.Now()); got != 0 {
			t.Errorf("paused for %v, want 0", got)
		}
	})
}
