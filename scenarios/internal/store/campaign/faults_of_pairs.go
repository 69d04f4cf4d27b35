package campaign

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The search gives a pair of calls faults only where other plans lack them:
//
//   - A call with one statement needs none. A rival can only come before or after it, and the fault sweep has its faults.
//   - A call is atomic if it has one request, and Postgres runs all of its statements or none. A fault leaves no new state, but the
//     sweep does not fail each statement. So the call gets its faults in the first pair of each state.
//   - Any other call gets them in each pair.
//
// An atomic call may retry or fall back after a fault, and a rival can overtake those requests. The first pair shows that, and the
// search then begins again without this shortcut.

// pairFaults decides which pairs get faults. It learns that from the schedules without one, which run first.
type pairFaults struct {
	skipsAtomic bool
	pairs       []faultsOfPair
	retries     map[model.Kind]bool // the call has made a further request after the fault of an atomic one
}

type faultsOfPair struct {
	areNeeded bool
	atomic    []model.Kind // the calls that have their faults in an earlier pair
}

func newPairFaults(pairs int, skipsAtomic bool) *pairFaults {
	return &pairFaults{skipsAtomic: skipsAtomic, pairs: make([]faultsOfPair, pairs), retries: map[model.Kind]bool{}}
}

// observe takes a parked call that has several statements so far. isRepeated says that an earlier pair of this state has it, too.
func (f *pairFaults) observe(pair int, kind model.Kind, call *instance.Call, isRepeated bool) {
	of, earlier := &f.pairs[pair], call.Trace()
	if slices.ContainsFunc(earlier, func(s *instance.Stop) bool { return s.Fault != plan.NoFault && isAtomic(s) }) {
		f.retries[kind] = true
	}
	hasOneAtomicRequest := len(earlier) == 0 && isAtomic(call.Stop())
	switch {
	case !f.skipsAtomic || !isRepeated || !hasOneAtomicRequest:
		of.areNeeded = true
	case !slices.Contains(of.atomic, kind):
		of.atomic = append(of.atomic, kind)
	}
}

// missedRetry reports whether a pair had no faults, although one of its calls goes on after a fault.
func (f *pairFaults) missedRetry() bool {
	return slices.ContainsFunc(f.pairs, func(of faultsOfPair) bool {
		return !of.areNeeded && slices.ContainsFunc(of.atomic, func(kind model.Kind) bool { return f.retries[kind] })
	})
}

const (
	singleStatements = "pairs of calls with one request each have no faults in the search, because the fault sweep has them"
	atomicCallsOnce  = "the faults of a call with one atomic request were searched once for each state, and not with each rival"
)

// leftOut returns the lines of the report that say which pairs had no faults.
func (f *pairFaults) leftOut() (lines []string) {
	for _, of := range f.pairs {
		line := singleStatements
		if of.atomic != nil {
			line = atomicCallsOnce
		}
		if !of.areNeeded && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

func isAtomic(stop *instance.Stop) bool {
	if stop == nil || stop.Request == nil || !stop.Request.IsImplicitTransaction() {
		return false
	}
	text := stop.Request.Text
	return !statement.MayCommit(text) && !statement.MayRollBack(text) && !statement.TakesSessionLock(text)
}
