// Package intime says whether a run was in time, and repeats one that was not.
//
// A plan asks for an order of events, such as a second claim while the first lease holds. A slow run can have another order, in
// which wrong code is harmless. So each run's own log says whether it was in time: see [Calls] for a store, and [Deliveries] for
// other code. [Repeater.Repeat] gives a late run further tries. Only if all are late does the machine's load matter, for the cause.
package intime

import (
	"context"
	"sync/atomic"
	"time"
)

// Try is the timing of one run.
type Try struct {
	IsLate bool
	// Steps are the times that the code took for each step of the plan; nil: they are unknown.
	Steps []time.Duration
	// WaitedInCode says that a call stood still beside a paused one, although it had a processor and no open request.
	WaitedInCode bool
}

const (
	mostTries = 10
	// leastTries bounds the cost of the further plans, once a cause has spoiled all tries of one.
	leastTries = 3
	// triesBeforeWait come first, because most delays are brief and a wait for a processor can be long.
	triesBeforeWait = 5
)

// Repeater remembers what has made the runs of one test late. The zero value is ready, and plans side by side can share it.
type Repeater struct {
	// Patience bounds a wait for a processor. After one wait in vain, the test goes on without waiting.
	Patience time.Duration
	// IsBusy is the meter of the machine's load, such as [MachineIsBusy]; nil: the cause does not matter.
	IsBusy func() bool

	waitedInVain atomic.Bool
	isKnown      [BusyMachine + 1]atomic.Bool
}

// Repeat runs a plan until a try is in time. If none is, it returns the cause.
func (r *Repeater) Repeat(ctx context.Context, play func() (Try, error)) (Result, error) {
	var late []lateTry
	wasIdle := false // nobody has looked before the first try
	for {
		try, err := play()
		if err != nil || !try.IsLate {
			return InTime, err
		}
		isIdle := r.IsIdle()
		late = append(late, lateTry{Try: try, hadProcessor: wasIdle && isIdle})
		cause := causeOf(late)
		if len(late) >= r.triesFor(cause) {
			r.isKnown[cause].Store(true)
			return cause, nil
		}
		wasIdle = isIdle
		if cause == BusyMachine && len(late) >= triesBeforeWait {
			wasIdle = r.awaitProcessor(ctx)
		}
	}
}

func (r *Repeater) triesFor(cause Result) int {
	waitMayHelp := cause == BusyMachine && !r.waitedInVain.Load()
	if r.isKnown[cause].Load() && !waitMayHelp {
		return leastTries
	}
	return mostTries
}

// IsIdle reports whether the machine has a processor for the test. It looks for some milliseconds.
func (r *Repeater) IsIdle() bool { return r.IsBusy == nil || !staysBusy(r.IsBusy) }

func (r *Repeater) awaitProcessor(ctx context.Context) (isIdle bool) {
	deadline := time.Now().Add(r.Patience)
	for ctx.Err() == nil && !r.waitedInVain.Load() {
		if r.IsIdle() {
			return true
		}
		if time.Now().After(deadline) {
			r.waitedInVain.Store(true)
		}
	}
	return false
}
