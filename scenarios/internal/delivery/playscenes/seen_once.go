package playscenes

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file decides about a violation that did not happen again. It never vanishes: only a cause that the kit has shown excuses it.

// seenOnce returns the outcome that counts. again is the plan's last run alone, and others ran beside its first one.
func (s *Series) seenOnce(ctx context.Context, o, again *Outcome, others []Scene) (*Outcome, error) {
	switch needsWarm, err := s.needsWarmWorkers(ctx, o); {
	case err != nil:
		return nil, err
	case needsWarm:
		o.isUnconfirmed = true
		return o.inconclusive(o.seen() + " That happened again with workers that had handled a message before, but not again with new workers. " +
			"Does it need a fast job, or something that a worker keeps from earlier messages?"), nil
	}
	if cause := s.findCause(ctx, o); cause != NoShortcuts {
		s.forbid(o, cause)
		return again, nil
	}
	taken := o.Shortcuts & s.Optional
	restsOnTime := !o.IsProof() || o.Log.Has(model.RenewsClaims) // a heartbeat may come late
	paused := s.Pauses.Between(o.began, o.ended)
	switch {
	case !o.IsProof() && taken.Has(SparedProcess|ParallelNamespaces) && !o.lacksUnharmedJob(): // both delay a worker, in a way that no control run can repeat
		s.forbid(o, OfSearch)
	case !o.IsProof() && s.sharesConnections(ctx):
		s.withdraw(o, "But the workers use each other's connections, so the crash of one hits all; "+
			"keep them in the function that opens the handler, and not in a variable of the package")
	case o.Log.Has(model.JobOverdue):
		s.forbid(o, OfSearch)
		s.withdraw(o, "That did not happen again. Does the job depend on chance, or need more time than DeferredWork now and then?")
	case taken.Has(Aged):
		s.forbid(o, OfSearch|Aged)
		s.withdraw(o, "That happened once with aged data, and not again, so the kit went on in real time")
	case taken.Has(OfSearch):
		s.forbid(o, OfSearch)
		s.withdraw(o, "The kit had taken shortcuts, but control runs did not show them to be the cause. "+
			"Does the code depend on chance, or on something that it keeps from earlier messages?")
	case !restsOnTime && taken.Has(ReusedWorkers):
		o.isUnconfirmed = true
		return o.inconclusive(o.seen() + " But that did not happen again with new workers and new data. " +
			"Does the handler depend on chance, or on something that it keeps from earlier messages? If so, fix that in the test"), nil
	case !restsOnTime:
		return o, nil
	case o.Shortcuts.Has(Parallel):
		failed, err := s.controlParallel(ctx, o, slices.Concat(others, s.lastDrawn))
		return cmp.Or(failed, again), err
	case paused >= s.shortestTimer(o)/4:
		s.withdraw(o, fmt.Sprintf("That did not happen again, and the test's process got no processor for %v meanwhile; "+
			"run it on a machine that is less busy", paused.Round(time.Millisecond)))
	default:
		return o.inconclusive(o.seen() + " But that rests on a wait, and did not happen again. " +
			"Does the code depend on chance, or need more time now and then? The options RecoversWithin and HandlerLease give it more"), nil
	}
	return again, nil
}

// lacksUnharmedJob reports whether a job stayed undone although the kit only delayed a request. Such a job has no lease or sweeper to
// wait for, so a slow worker does not explain that.
func (o *Outcome) lacksUnharmedJob() bool {
	harms := func(e model.DeliveryEvent) bool { return e.What.IsFault() && e.What != model.LateRequest }
	return o.Log.Has(model.JobOverdue) && !slices.ContainsFunc(o.Log.Events, harms)
}

func (s *Series) sharesConnections(ctx context.Context) bool {
	player, canTell := s.Player.(Searcher)
	return canTell && player.SharesConnections(ctx)
}

// shortestTimer is the shortest time that the code is known to rely on.
func (s *Series) shortestTimer(o *Outcome) time.Duration {
	return min(cmp.Or(o.Log.Lease, s.Config.Recovery()), s.Config.Recovery())
}

func scenesOf(outcomes []Outcome) (all []Scene) {
	for i := range outcomes {
		all = append(all, outcomes[i].Scene)
	}
	return all
}
