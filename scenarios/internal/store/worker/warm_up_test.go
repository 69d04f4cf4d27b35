package worker

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// No history shows the Prune of a warm-up, so a record that it removed would count as lost.
func TestWarmUpPrunesNoRecordOfPlan(t *testing.T) {
	for clock, oldest := range map[model.Clock]time.Time{model.CallerClock: plan.Epoch.AddDate(-1, 0, 0), model.ServerClock: time.Now().AddDate(-1, 0, 0)} {
		h := &Handle{target: target.Target{Harness: &adapters.Harness{Contract: model.Contract{Clock: clock}}}}
		if cutOff := h.cutOff(plan.Epoch.Add(-warmUpAge)); !cutOff.Before(oldest) {
			t.Errorf("%v: the cut-off is %v, want one before %v", clock, cutOff, oldest)
		}
	}
}
