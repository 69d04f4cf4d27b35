package campaign

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// lockWait is a claim that waits for a row lock for longer than its lease. A store that reads the time first then hands out a lease
// that is over. The contract allows every instant of the call as the start of a lease, so only an earlier one is a violation.
type lockWait struct {
	handwritten.Pair
	onSQL    bool
	released model.Instant // when the lock was released; zero: the claim did not wait
}

// measureLease reports how much lease is left after such a wait. One of the store's own calls has to hold the lock.
func (s *pairSearch) measureLease(ctx context.Context, _ time.Time) error {
	why := ""
	for _, pair := range handwritten.LockHolders(s.Planner.Profile) {
		wait := lockWait{Pair: pair}
		r, err := s.lead(ctx, pair.Before, wait.lead)
		if err != nil || !wait.onSQL {
			return err
		}
		claim := r.History.Operations[len(r.History.Operations)-1]
		switch {
		case wait.released == model.NoInstant || !claim.Granted():
			why = "no call of the store keeps a takeover waiting between two of its requests"
		case claim.Answer.LeaseUntil == model.NoInstant:
			s.total.addGaps(leaseAfterWait + "the store returns no times")
			return nil
		default:
			s.total.soFar.Observed = append(s.total.soFar.Observed, wait.describe(&claim, s.Planner.Profile.ServerClock))
			return nil
		}
	}
	if why != "" && s.Planner.Profile.ServerClock {
		s.total.addGaps(leaseAfterWait + why)
	}
	return nil
}

const leaseAfterWait = "lease after a lock wait: "

// lead moves the holder to its COMMIT, lets the claim run into the lock, passes the time, and crashes the holder.
func (w *lockWait) lead(x *run.Execution, take func(...plan.Step) bool) {
	holder, claim := x.Calls()[0], x.Calls()[1]
	if holder == nil || claim.Stop() == nil {
		return
	}
	w.onSQL = claim.Stop().Request.Session != 0
	for stop := holder.Stop(); stop != nil; stop = holder.Stop() {
		if stop.Request.Role == proxy.Commit && run.MayHoldLocks(holder) {
			break
		}
		if !take(plan.Step{Worker: 1, Verb: plan.NextStep}) {
			return
		}
	}
	for claim.Stop() != nil && !run.Polls(claim) {
		if !take(plan.Step{Worker: 2, Verb: plan.NextStep}) {
			return
		}
	}
	if claim.State() == instance.Blocked && take(w.LeaseEnd...) {
		w.released = model.InstantOf(x.Workers[1].Now())
		take(plan.Step{Worker: 1, Verb: plan.NextStep, Fault: plan.Crash})
	}
}

func (w *lockWait) describe(claim *history.Operation, serverClock bool) string {
	left := claim.Answer.LeaseUntil.Sub(w.released)
	left = min(max(left, 0), claim.Lease).Round(time.Millisecond)
	waited := w.LeaseEnd[0].By.Round(time.Millisecond)
	text := fmt.Sprintf("%s%v of %v left after waiting %v", leaseAfterWait, left, claim.Lease, waited)
	switch {
	case left > 0:
		return text
	case serverClock:
		return text + "; the store reads the time before it has the lock, which the contract allows"
	}
	return text + ", because a lease counts from the caller's now"
}
