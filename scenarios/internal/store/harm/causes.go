package harm

import (
	"cmp"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A store's test has no handler, so the calls stand for what its worker would have met: a release for work that has failed, and a
// claim that is never used for a crash.

// Row returns the causes of a violation's row. small is its shrunk plan, or nil.
func Row(h *history.History, r *checker.Reason, small *plan.Plan) []model.Cause {
	if r.Invariant == model.KeysIndependent {
		return []model.Cause{rows.UnusualKey}
	}
	breaksStore := func(step plan.Step) bool { return step.Fault.OfServer() || step.Fault.OfNetwork() }
	if small != nil && slices.ContainsFunc(small.Steps, breaksStore) { // it may have hit only the calls for other messages
		return []model.Cause{model.StoreError}
	}
	var calls []*history.Operation
	met := causeSet{}
	for _, id := range r.Operations {
		o := &h.Operations[id-1]
		calls = append(calls, o)
		met[CauseOfFault(h, o)] = true
	}
	if small != nil && small.Tier == plan.Stepped {
		met.addSteps(small.Steps)
	}
	met.addCalls(h.Contract, calls)
	if met[model.ExpiredLease] { // a lease matters only beside another worker, whatever the late call is
		delete(met, model.Race)
		delete(met, model.FailedWork)
	}
	if causes := met.inOrder(); causes != nil {
		return causes
	}
	others := circumstances(h.Contract, calls)
	return others[:min(1, len(others))]
}

// RowOfAnswer is [Row] for a wrong answer that no reason explains. Each call on its message may have led to it.
func RowOfAnswer(h *history.History, number int) []model.Cause {
	wrong := &h.Operations[number-1]
	var r checker.Reason
	for i := range h.Operations {
		o := &h.Operations[i]
		isEarlier := o.ID <= number || o.Call < wrong.Return
		if o.Key == wrong.Key && isEarlier {
			r.Operations = append(r.Operations, o.ID)
		}
	}
	return Row(h, &r, nil)
}

// AllCauses returns what calls without a fault have met.
func AllCauses(c model.Contract, calls []*history.Operation) []model.Cause {
	met := causeSet{}
	met.addCalls(c, calls)
	return append(met.inOrder(), circumstances(c, calls)...)
}

// CauseOfFault is empty for a call without a fault.
func CauseOfFault(h *history.History, o *history.Operation) model.Cause {
	var fault plan.Fault
	if id := cmp.Or(o.Fault, o.Unreachable); id != 0 {
		fault = plan.Fault(h.Faults[id-1].Name)
	}
	cause := CauseOf(fault)
	switch {
	case cause != "" && cause != model.StoreError:
		return cause
	case o.EffectFailed:
		return model.FailedWork
	case o.Unseen, o.Kind == model.ServerCrash:
		return model.StoreError
	}
	return cause
}

// CauseOf returns the row of a fault that has hit a call.
func CauseOf(fault plan.Fault) model.Cause {
	switch {
	case fault == plan.NoFault:
		return ""
	case fault.CrashesWorker():
		return model.CrashedWorker
	case fault == plan.ContextCancelled:
		return model.Shutdown
	case fault.OfHandler():
		return model.FailedWork
	}
	return model.StoreError
}

type causeSet map[model.Cause]bool

func (met causeSet) inOrder() (causes []model.Cause) {
	for _, cause := range append([]model.Cause{rows.DeferredRelease, rows.CleanUp, rows.WrongClock}, model.Causes()...) {
		if met[cause] {
			causes = append(causes, cause)
		}
	}
	return causes
}

// addSteps adds what a history lacks.
func (met causeSet) addSteps(steps []plan.Step) {
	for _, step := range steps {
		switch step.Verb {
		case plan.CrashStep:
			met[model.CrashedWorker] = true
		case plan.SkewStep:
			met[rows.WrongClock] = true
		}
	}
}

func (met causeSet) addCalls(c model.Contract, calls []*history.Operation) {
	for i, o := range calls {
		if o.Kind == model.Prune {
			met[rows.CleanUp] = true
		}
		later := calls[i+1:]
		if len(later) > 0 && later[0].Call < o.Return {
			met[model.Race] = true
		}
		if o.Granted() {
			met.addClaim(c, o, later)
		}
	}
}

// addClaim follows one claim through the later calls.
func (met causeSet) addClaim(c model.Contract, claim *history.Operation, later []*history.Operation) {
	leaseEnd := calledAt(claim).Add(claim.Lease)
	var isCompleted, isGivenUp, hasExpired bool
	for _, o := range later {
		isOpen := !isCompleted && !isGivenUp
		if isOpen && !c.NoLease && cmp.Or(o.ReturnedAt, o.Now) >= leaseEnd {
			hasExpired = true
		}
		givesUp := o.Kind == model.Release || o.Kind == model.Bury
		switch {
		case !usesClaim(o, claim):
		case hasExpired:
			met[model.ExpiredLease] = true
			return
		case o.Kind == model.Extend:
			leaseEnd = calledAt(o).Add(o.Lease)
		case givesUp && isCompleted:
			met[rows.DeferredRelease] = true
		case givesUp:
			met[model.FailedWork] = true
			isGivenUp = true
		default:
			isCompleted = true
		}
	}
	isAbandoned := hasExpired && claim.Fault == 0 && !claim.Unseen
	if isAbandoned && !met[model.ExpiredLease] {
		met[model.CrashedWorker] = true
	}
}

func usesClaim(o, claim *history.Operation) bool {
	if o.Kind == model.Complete {
		return o.Key == claim.Key && o.Worker == claim.Worker
	}
	return o.Kind.Fenced() && o.Claim == claim.ID
}

// circumstances name the row of a violation that needs no fault, the rarest one first.
func circumstances(c model.Contract, calls []*history.Operation) (causes []model.Cause) {
	asking := slices.DeleteFunc(slices.Clone(calls), func(o *history.Operation) bool { return !asksForMessage(o) })
	if len(asking) < 2 {
		return nil
	}
	first, last := asking[0], asking[len(asking)-1]
	if slices.ContainsFunc(asking, func(o *history.Operation) bool { return o.Key != first.Key || o.Others > 0 }) {
		causes = append(causes, rows.OtherMessage)
	}
	if !c.ClaimIsMark && isHeldAt(asking[1], first, calls) {
		causes = append(causes, model.Race)
	}
	if calledAt(last).Sub(calledAt(first)) >= noticeableDelay {
		causes = append(causes, rows.Delay)
	}
	return append(causes, rows.Redelivery)
}

// noticeableDelay is longer than calls take that follow each other at once.
const noticeableDelay = 200 * time.Millisecond

// isHeldAt reports whether a duplicate comes before the worker of a claim has finished.
func isHeldAt(duplicate, claim *history.Operation, calls []*history.Operation) bool {
	finishes := func(o *history.Operation) bool {
		return usesClaim(o, claim) && o.Kind != model.Extend && o.ID < duplicate.ID
	}
	return claim.Granted() && !slices.ContainsFunc(calls, finishes)
}

// calledAt returns the server's time if its clock decides, and otherwise the caller's.
func calledAt(o *history.Operation) model.Instant { return cmp.Or(o.CalledAt, o.Now) }
