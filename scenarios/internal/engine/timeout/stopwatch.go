package timeout

import "time"

// CheckEvery is the time between two looks at something that nobody reports.
const CheckEvery = 5 * time.Millisecond

// Stopwatch measures the time in which this process could work. On an overloaded machine it is slower than the clock, so that a
// loop that gets no CPU is not taken for one that does nothing.
type Stopwatch struct {
	at    time.Time
	Total time.Duration
	Quiet time.Duration // since a message has come any further
	Lost  time.Duration // in which this process got no processor
}

// NewStopwatch starts a stopwatch.
func NewStopwatch() *Stopwatch { return &Stopwatch{at: time.Now()} }

// Tick is called every [CheckEvery]. moved is when a message came further for the last time.
func (w *Stopwatch) Tick(moved time.Time) { w.TickAfter(CheckEvery, 0, moved) }

// TickAfter is Tick for a caller that has slept for longer. It has missed the short pauses of the process, so the caller has to say how
// much was lost meanwhile.
func (w *Stopwatch) TickAfter(slept, lost time.Duration, moved time.Time) {
	now := time.Now()
	passed := now.Sub(w.at)
	worked := max(min(passed-lost, slept+CheckEvery), 0)
	if moved.After(w.at) {
		w.Quiet = min(worked, 2*CheckEvery) - worked // a move ends a long sleep
	}
	w.at, w.Total, w.Quiet, w.Lost = now, w.Total+worked, w.Quiet+worked, w.Lost+passed-worked
}
