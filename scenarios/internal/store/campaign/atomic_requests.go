package campaign

import (
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// atomicShortcut searches the faults of an atomic call only in the first pair of each state that has this call.
//
// A call is atomic if it has one request, and Postgres runs all of that request or nothing. A rival can only come before or after
// such a call. A fault leaves no state that a plan without the fault lacks, so only the call's own answer is left to check.
//
// A call may retry or fall back after the fault, and a rival can overtake those requests. The first pair shows that, and the search
// then begins again without the shortcut.
type atomicShortcut struct {
	isAllowed bool
	wasTaken  bool
	sawRetry  bool // a call has made a further request after the fault of an atomic one
}

const atomicCallsOnce = "the faults of a call with one atomic request were searched once for each state, and not with each rival"

// skipsFaultsOf looks at a parked call. isRepeated says that an earlier pair of this state has the call, too.
func (a *atomicShortcut) skipsFaultsOf(call *instance.Call, isRepeated bool) bool {
	if earlier := call.Trace(); len(earlier) > 0 {
		if earlier[0].Fault != plan.NoFault && isAtomic(earlier[0]) {
			a.sawRetry = true
		}
		return false
	}
	if !a.isAllowed || !isRepeated || !isAtomic(call.Stop()) {
		return false
	}
	a.wasTaken = true
	return true
}

// hasFailed reports whether the search has skipped faults that it needs.
func (a *atomicShortcut) hasFailed() bool { return a.wasTaken && a.sawRetry }

func isAtomic(stop *instance.Stop) bool {
	r := stop.Request
	if r == nil || !r.IsImplicitTransaction() {
		return false
	}
	return !statement.MayCommit(r.Text) && !statement.MayRollBack(r.Text) && !statement.TakesSessionLock(r.Text)
}
