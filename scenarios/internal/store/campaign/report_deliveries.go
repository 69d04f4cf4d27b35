package campaign

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// messageCount is what a history of the chaos tier shows of one message.
type messageCount struct {
	deliveries  int
	unavoidable int // repeats of its external effect that no store could have prevented

	hadEffect bool
	doneAt    int64 // the moment at which the store first confirmed DONE; 0: it has not
}

// countDeliveries is for a history that the judge has passed.
func countDeliveries(h *history.History) map[model.Key]messageCount {
	counts := map[model.Key]messageCount{}
	strict := judgedStrictly(h)
	for _, e := range spec.EventsOf(h) {
		count := counts[e.Key]
		if e.Kind.Claims() || e.Kind == model.ApplyOnce || e.Kind == model.Deliver {
			count.deliveries++
		}
		if e.Kind == model.External && e.Rows > 0 {
			if strict && count.hadEffect && count.isUnavoidable(h, e.Claim) {
				count.unavoidable++
			}
			count.hadEffect = true
		}
		if confirmsDone(h, e.Operation) && (count.doneAt == 0 || e.Return < count.doneAt) {
			count.doneAt = e.Return
		}
		counts[e.Key] = count
	}
	return counts
}

// isUnavoidable reports whether any store would have granted the claim behind a repeated effect. That is so if the message was not
// DONE yet, because its first worker may have died before the effect.
func (c messageCount) isUnavoidable(h *history.History, claim int) bool {
	if claim == 0 {
		return false
	}
	return c.doneAt == 0 || h.Operations[claim-1].Call < c.doneAt
}

// judgedStrictly is false if the judge may have accepted a grant that a better store refuses.
func judgedStrictly(h *history.History) bool {
	crashed := slices.ContainsFunc(h.Operations, func(o history.Operation) bool { return o.Kind == model.ServerCrash })
	lostData := crashed && h.Contract.LosesOnCrash
	return !lostData && len(h.Contract.Waivers) == 0
}

func confirmsDone(h *history.History, o *history.Operation) bool {
	if h.Contract.ClaimIsMark {
		return o.Granted()
	}
	return o.Kind.MakesDone() && o.Known() && o.Answer.Outcome == model.OK
}

// firedFaults leaves out the runs of Prune, which a plan lists among its faults.
func firedFaults(fired map[plan.Fault]int) (n int) {
	for fault, times := range fired {
		if fault != plan.PruneRuns && fault != plan.NoFault {
			n += times
		}
	}
	return n
}
