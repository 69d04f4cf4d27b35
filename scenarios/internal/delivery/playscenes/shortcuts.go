package playscenes

import (
	"context"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// Shortcuts is a set of ways in which a run differs from one with new workers, alone and in real time.
type Shortcuts uint32

// Control runs leave them out in this order.
const (
	// ReusedWorkers is never to blame by itself, because a worker handles many messages in production, too.
	ReusedWorkers Shortcuts = 1 << iota
	Aged
	SparedProcess
	AnyOffset
	RestoredRows
	ReusedBackends

	// No control run takes these.
	AgedUnderWorker
	ParallelNamespaces
	Parallel // with other plans in the same program or on the same data

	NoShortcuts Shortcuts = 0
	// OfSearch are the shortcuts that cost only time if the kit goes on without them.
	OfSearch = SparedProcess | AnyOffset | RestoredRows | ParallelNamespaces

	controllable = AgedUnderWorker - 1
)

// Has reports whether the set has one of some.
func (s Shortcuts) Has(some Shortcuts) bool { return s&some != 0 }

// If returns the set, or an empty one.
func (s Shortcuts) If(holds bool) Shortcuts {
	if holds {
		return s
	}
	return NoShortcuts
}

func (s Shortcuts) String() string {
	var names []string
	for i, name := range []string{
		"reused workers", "aged data", "reused processes", "changing offsets", "restored rows", "reused Postgres backends",
		"ageing under a live worker", "parallel namespaces", "parallel plans",
	} {
		if s.Has(1 << i) {
			names = append(names, name)
		}
	}
	return strings.Join(names, " and ")
}

// controlRuns tell a cause from a rare bug, which may hit one of them by chance.
const controlRuns = 2

// findCause returns the fewest shortcuts with which a plan keeps failing. The plan has passed without any.
func (s *Series) findCause(ctx context.Context, o *Outcome) Shortcuts {
	needed := o.Shortcuts & s.Optional & controllable
	if o.Log.Has(model.JobOverdue) { // each wait for a job ages the data, so that explains nothing
		needed &^= Aged
	}
	if needed&^ReusedWorkers == NoShortcuts {
		return NoShortcuts
	}
	if known := needed & s.causes; known != NoShortcuts && !o.IsProof() { // each control run would wait again
		return known
	}
	for range controlRuns {
		again, err := s.PlayAlone(ctx, o.Scene, needed)
		if err != nil || !o.recursIn(again) {
			return NoShortcuts
		}
	}
	for one := ReusedWorkers; one.Has(controllable); one <<= 1 {
		if !needed.Has(one) || needed == one {
			continue
		}
		without, err := s.PlayAlone(ctx, o.Scene, needed&^one)
		if err != nil {
			return NoShortcuts
		}
		if without.Violated() {
			needed &^= one
		}
	}
	needed &^= ReusedWorkers
	s.causes |= needed &^ Aged // plans may still age, if no worker is at work
	return needed
}

// recursIn reports whether another run has failed, too. Only the same violation explains a proved one.
func (o *Outcome) recursIn(again *Outcome) bool {
	if !o.IsProof() {
		return again.Violated()
	}
	return again.IsProof() && again.Report.Reasons[0].Invariant == o.Report.Reasons[0].Invariant
}

// forbid ends some of the shortcuts that a failed run has taken. Ageing is first given up only under a live worker.
func (s *Series) forbid(o *Outcome, some Shortcuts) {
	some &= o.Shortcuts & s.Optional
	if some.Has(Aged) && o.Shortcuts.Has(AgedUnderWorker) {
		some = some&^Aged | AgedUnderWorker
	}
	s.report.KeepEvidence(&o.Report)
	if some &^= s.forbidden; some == NoShortcuts {
		return
	}
	s.forbidden |= some
	s.report.Observed = append(s.report.Observed, "the kit went on without "+some.String()+", after a plan had failed with that shortcut")
	s.Forbid(some)
}
