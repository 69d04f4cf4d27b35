package campaign

import (
	"slices"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The search gives a pair of calls faults only where other plans lack them:
//
//   - Two calls with one statement each need none. They can only follow each other, and the fault sweep has their faults.
//   - A call is atomic if it has one request, and Postgres runs all of its statements or none. A fault leaves no new state, but the
//     sweep does not fail each statement. So two atomic calls need no faults if earlier pairs of this state have both of them.
//   - Each other pair needs them.
//
// An atomic call may retry or fall back after a fault, and a rival can overtake those requests. Its first pair shows that, and the
// search then begins again without this shortcut.

// pairFaults decides which pairs get faults. It learns that from the schedules without one, which run first.
type pairFaults struct {
	skipsAtomic bool
	pairs       []faultsOfPair
	retries     map[model.Kind]bool // the call has made a further request after the fault of an atomic one
}

type faultsOfPair struct {
	areNeeded          bool
	hasSingleStatement bool
	atomic             [2]model.Kind // for each worker: its call, if that is atomic and has its faults in an earlier pair
}

func (of *faultsOfPair) hasAtomic() bool { return of.atomic != [2]model.Kind{} }

// parkedCall is a call of a pair between two moves.
type parkedCall struct {
	*instance.Call
	kind       model.Kind
	isRepeated bool // an earlier pair of this state has it, too
}

func newPairFaults(pairs int, skipsAtomic bool) *pairFaults {
	return &pairFaults{skipsAtomic: skipsAtomic, pairs: make([]faultsOfPair, pairs), retries: map[model.Kind]bool{}}
}

// observe never takes a need back, because schedules with a fault may already wait for their turn.
func (f *pairFaults) observe(pair int, calls [2]parkedCall) {
	of := &f.pairs[pair]
	for i, call := range calls {
		earlier, first := call.Trace(), firstRequestOf(call.Call)
		switch {
		case len(earlier) > 0 && call.Stop() != nil:
			of.areNeeded = true
			if slices.ContainsFunc(earlier, func(s *instance.Stop) bool { return s.Fault != plan.NoFault && isAtomic(s.Request) }) {
				f.retries[call.kind] = true
			}
		case first == nil:
		case len(first.Failable) <= 1:
			of.hasSingleStatement = true
		case f.skipsAtomic && call.isRepeated && isAtomic(first):
			of.atomic[i] = call.kind
		default:
			of.areNeeded = true
		}
	}
	if of.hasSingleStatement && of.hasAtomic() { // no earlier pair may have shown what the single statement does after a fault
		of.areNeeded = true
	}
}

// firstRequestOf is nil while the call only prepares its statements.
func firstRequestOf(call *instance.Call) *proxy.Request {
	if earlier := call.Trace(); len(earlier) > 0 {
		return earlier[0].Request
	}
	stop := call.Stop()
	if stop == nil || stop.Request == nil || stop.Request.Role == proxy.Prepare {
		return nil
	}
	return stop.Request
}

// missedRetry reports whether a pair has no faults, although one of its calls goes on after a fault.
func (f *pairFaults) missedRetry() bool {
	return slices.ContainsFunc(f.pairs, func(of faultsOfPair) bool {
		return !of.areNeeded && (f.retries[of.atomic[0]] || f.retries[of.atomic[1]])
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
		if of.hasAtomic() {
			line = atomicCallsOnce
		}
		if !of.areNeeded && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
}

func isAtomic(r *proxy.Request) bool {
	if !r.IsImplicitTransaction() {
		return false
	}
	return !statement.MayCommit(r.Text) && !statement.MayRollBack(r.Text) && !statement.OutlastsRollback(r.Text)
}
