package intime

import (
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// Pauses notes when this process wanted to run and got no processor.
type Pauses struct {
	mu   sync.Mutex
	seen []pause
	lost time.Duration
}

type pause struct {
	ended  time.Time
	length time.Duration
}

// pauseRetention is longer than a plan takes, with the runs that confirm it.
const pauseRetention = 30 * time.Minute

// Watch measures until stop is called.
func (p *Pauses) Watch() (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for w := timeout.NewStopwatch(); ; w.Lost = 0 {
			select {
			case <-stopped:
				return
			case <-time.After(timeout.CheckEvery):
			}
			w.Tick(time.Time{})
			if w.Lost > 0 {
				p.Note(time.Now(), w.Lost)
			}
		}
	}()
	return func() { close(stopped) }
}

// Note adds a pause that has just ended.
func (p *Pauses) Note(ended time.Time, length time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lost += length
	p.seen = append(p.seen, pause{ended, length})
	firstKept := slices.IndexFunc(p.seen, func(old pause) bool { return ended.Sub(old.ended) < pauseRetention })
	p.seen = p.seen[firstKept:]
}

// Lost is the sum of all pauses so far.
func (p *Pauses) Lost() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lost
}

// Between sums up the pauses that reach into this time.
func (p *Pauses) Between(from, to time.Time) (sum time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, seen := range p.seen {
		if seen.ended.After(from) && seen.ended.Add(-seen.length).Before(to) {
			sum += seen.length
		}
	}
	return sum
}

// Explaining returns the pauses of a run if they can have made a timer of this length late, and otherwise zero.
func (p *Pauses) Explaining(from, to time.Time, timer time.Duration) time.Duration {
	if pause := p.Between(from, to); pause >= timer/4 {
		return pause
	}
	return 0
}
