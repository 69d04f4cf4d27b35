package playscenes

import (
	"iter"
	"strings"
)

// Shortcuts is a set of ways in which a run differs from one with new workers, alone and in real time.
type Shortcuts uint32

// Control runs leave the shortcuts out in this order.
const (
	// ReusedWorkers takes the workers of earlier plans. It is never to blame by itself, because a worker handles many messages in
	// production, too.
	ReusedWorkers Shortcuts = 1 << iota
	// Aged makes the data older instead of waiting.
	Aged
	// SparedProcess lets a crash only cut a real process off, so that a later plan can use it.
	SparedProcess
	// KeptJobWorkers keeps job workers alive between plans.
	KeptJobWorkers
	// AnyOffset lets a message of a loop come again at another offset.
	AnyOffset
	// RestoredRows lets the database restore rows in another order, and skip the ageing of times that no statement reads.
	RestoredRows
	// ReusedBackends gives a new worker the Postgres backends of an earlier one.
	ReusedBackends

	// No control run takes these.
	AgedUnderWorker    // the data is aged while a worker is at work
	ParallelNamespaces // plans run in several lanes at once
	Parallel           // with other plans in the same program or on the same data
	// SkippedTimers ages the lease of a stalled worker. That worker goes on, although it may have given up in real time.
	SkippedTimers

	NoShortcuts Shortcuts = 0
	// SpeedOnly are the shortcuts that cost only time if the kit goes on without them.
	SpeedOnly = SparedProcess | KeptJobWorkers | AnyOffset | RestoredRows | ParallelNamespaces

	controllable = AgedUnderWorker - 1
	// slowWorkersDown delay a worker now and then: a reused process has broken connections, and lanes share the processors.
	slowWorkersDown = SparedProcess | ParallelNamespaces
)

// Has reports whether the set has at least one of the others.
func (s Shortcuts) Has(others Shortcuts) bool { return s&others != 0 }

// If returns the set, or an empty one.
func (s Shortcuts) If(holds bool) Shortcuts {
	if holds {
		return s
	}
	return NoShortcuts
}

// each yields the shortcuts of the set one by one.
func (s Shortcuts) each() iter.Seq[Shortcuts] {
	return func(yield func(Shortcuts) bool) {
		for shortcut := ReusedWorkers; shortcut <= SkippedTimers; shortcut <<= 1 {
			if s.Has(shortcut) && !yield(shortcut) {
				return
			}
		}
	}
}

func (s Shortcuts) String() string {
	var names []string
	for i, name := range []string{
		"reused workers", "aged data", "reused processes", "kept job workers", "changing offsets", "restored rows",
		"reused Postgres backends", "ageing under a live worker", "parallel namespaces", "parallel plans", "skipped timers",
	} {
		if s.Has(1 << i) {
			names = append(names, name)
		}
	}
	return strings.Join(names, " and ")
}

// forbid ends some of the shortcuts that a failed run has taken. Ageing is first given up only under a live worker.
func (s *Series) forbid(o *Outcome, shortcuts Shortcuts) {
	shortcuts &= o.Shortcuts & s.Optional
	if shortcuts.Has(Aged) && o.Shortcuts.Has(AgedUnderWorker) {
		shortcuts = shortcuts&^Aged | AgedUnderWorker
	}
	s.keepSettled(o)
	shortcuts &^= s.forbidden
	if shortcuts == NoShortcuts {
		return
	}
	s.forbidden |= shortcuts
	s.report.Observed = append(s.report.Observed, "the kit went on without "+shortcuts.String()+", after a plan had failed with that optimisation")
	s.Forbid(shortcuts)
}
