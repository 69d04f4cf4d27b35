package campaign

import (
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

const unusualKeys = "an unusual key or a second consumer"

func isOfUnusualKeys(part target.Optional) bool { return part.Name == unusualKeys }

// optionalParts lists the parts that a run can leave out. The first ones cost the least coverage.
func optionalParts(c model.Contract) []target.Optional {
	var parts []target.Optional
	if c.AcceptsKey == nil || c.AcceptsKey("orders", "m1") == nil {
		parts = append(parts, target.Optional{Name: unusualKeys, In: hasUnusualKey(), Without: plan.WithSimpleKeys})
	}
	parts = append(parts,
		target.Optional{Name: "an unusual result", In: has(hasUnusualResult)},
		target.Optional{Name: "another payload", In: has(func(o *history.Operation) bool { return o.Payload > 1 })})
	for _, call := range []struct {
		name string
		kind model.Kind
	}{
		{"Replay", model.Replay}, {"Bury", model.Bury}, {"BeginAs", model.BeginAs}, {"CompleteResult", model.CompleteResult},
		{"Extend", model.Extend}, {"Release", model.Release}, {"Prune", model.Prune},
	} {
		parts = append(parts, target.Optional{Name: "a call of " + call.name, Call: call.kind, In: hasKind(call.kind)})
	}
	parts = append(parts,
		target.Optional{Name: "a crash of the server", In: hasKind(model.ServerCrash)},
		target.Optional{Name: "a failing effect", In: has(func(o *history.Operation) bool { return o.EffectFailed })},
		target.Optional{Name: "a fault in a call", InAllChaos: true, In: has(hasFault)},
		target.Optional{Name: "a completion with a stale claim", In: completesStaleClaim},
	)
	if c.NoLease {
		return parts
	}
	return append(parts,
		target.Optional{Name: "a late completion", In: afterLease(model.Kind.MakesDone)},
		target.Optional{Name: "a lease that ends", InAllChaos: true, In: afterLease(model.Kind.Keyed)},
	)
}

// secondWorker is the part that a run has to leave out for a store without claims.
func secondWorker() target.Optional {
	return target.Optional{Name: "a second worker at an unfinished message", InAllChaos: true, In: hasSecondWorker}
}

func hasSecondWorker(calls []*history.Operation) bool {
	for i, claim := range calls {
		comesTooEarly := func(next *history.Operation) bool { return findsUnfinished(claim, next, calls) }
		if claim.Granted() && slices.ContainsFunc(calls[i+1:], comesTooEarly) {
			return true
		}
	}
	return false
}

// findsUnfinished reports whether the next call asks for the message before the worker of the claim has completed or released it.
func findsUnfinished(claim, next *history.Operation, calls []*history.Operation) bool {
	return next.Kind.Claims() && !slices.ContainsFunc(calls, func(end *history.Operation) bool {
		endsClaim := (end.Kind.MakesDone() || end.Kind == model.Release) && end.Answer.Outcome == model.OK
		isBetween := claim.Return < end.Call && end.Return < next.Call
		return endsClaim && end.Worker == claim.Worker && isBetween
	})
}

func has(matches func(*history.Operation) bool) func([]*history.Operation) bool {
	return func(calls []*history.Operation) bool { return slices.ContainsFunc(calls, matches) }
}

func hasKind(kind model.Kind) func([]*history.Operation) bool {
	return has(func(o *history.Operation) bool { return o.Kind == kind })
}

func hasUnusualKey() func([]*history.Operation) bool {
	ordinary := regexp.MustCompile(`^(\d+-)?m\d+(-\d+)?$`)
	return has(func(o *history.Operation) bool {
		return o.Kind.Keyed() && (o.Key.Consumer != "orders" || !ordinary.MatchString(o.Key.ID))
	})
}

func hasFault(o *history.Operation) bool { return o.Fault != 0 || o.Unreachable != 0 }

func hasUnusualResult(o *history.Operation) bool {
	const maxUsualBytes = 1 << 10
	return o.HasResult && (!strings.HasPrefix(o.Result, `{"claim"`) || len(o.Result) > maxUsualBytes)
}

func completesStaleClaim(calls []*history.Operation) bool {
	return slices.ContainsFunc(calls, func(o *history.Operation) bool {
		isSuccessor := func(next *history.Operation) bool {
			isBetween := o.Claim < next.ID && next.ID < o.ID
			return next.Granted() && isBetween && next.Return < o.Return
		}
		return o.Kind.MakesDone() && o.Claim > 0 && slices.ContainsFunc(calls, isSuccessor)
	})
}

// afterLease looks for a call that came after the end of an open claim's lease. For a completion, only its worker's claim counts.
func afterLease(isRelevant func(model.Kind) bool) func([]*history.Operation) bool {
	return func(calls []*history.Operation) bool {
		leaseEnds := map[int]model.Instant{} // by worker
		for _, o := range calls {
			for worker, end := range leaseEnds {
				if o.Kind.MakesDone() && worker != o.Worker {
					continue
				}
				if isRelevant(o.Kind) && returnedAt(o) >= end {
					return true
				}
			}
			switch {
			case o.Granted(), o.Kind.Claims() && !o.Known():
				leaseEnds[o.Worker] = calledAt(o).Add(o.Lease)
			case o.Kind.MakesDone() && o.Answer.Outcome == model.OK:
				delete(leaseEnds, o.Worker)
			}
		}
		return false
	}
}
