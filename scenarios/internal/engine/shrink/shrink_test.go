package shrink

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// deliveries returns a plan in which each of three workers gets each of three messages, and crashes.
func deliveries() *plan.Plan {
	p := &plan.Plan{Tier: plan.Handler, Zones: make([]int, 3), Keys: []model.Key{{ID: "a"}, {ID: "b"}, {ID: "c"}}}
	for i := range 9 {
		p.Steps = append(p.Steps, plan.Step{Worker: 1 + i/3, Verb: model.Deliver, Key: 1 + i%3, Fault: plan.Crash})
	}
	return p
}

// redeliversAfterCrash is the failure: message b is delivered again after a crash.
func redeliversAfterCrash(p *plan.Plan) bool {
	ofB := slices.DeleteFunc(slices.Clone(p.Steps), func(s plan.Step) bool { return p.Keys[s.Key-1].ID != "b" })
	return len(ofB) > 1 && ofB[0].Fault == plan.Crash
}

func TestResultDoesNotDependOnBatchSize(t *testing.T) {
	want := []plan.Step{{Worker: 1, Verb: model.Deliver, Key: 1, Fault: plan.Crash}, {Worker: 2, Verb: model.Deliver, Key: 1}}
	for _, atOnce := range []int{1, 2, 16} {
		s := Shrinker{Plan: deliveries(), AtOnce: atOnce, Until: time.Now().Add(time.Hour)}
		s.FirstFailing = func(_ context.Context, candidates []*plan.Plan) int {
			if len(candidates) > atOnce {
				t.Errorf("%d candidates at once, want at most %d", len(candidates), atOnce)
			}
			return slices.IndexFunc(candidates, redeliversAfterCrash)
		}
		got := s.Shrink(t.Context(), SimplifySteps(func(s *plan.Step) { s.Fault = plan.NoFault }), Rewrite(plan.WithoutUnusedKeysAndWorkers))
		if !slices.Equal(got.Steps, want) {
			t.Errorf("%d at once:\n%s", atOnce, got.Print())
		}
	}
}

func TestNoCandidateStartsAfterDeadline(t *testing.T) {
	calls := 0
	s := Shrinker{Plan: deliveries(), Until: time.Now().Add(time.Hour)}
	s.FirstFailing = func(context.Context, []*plan.Plan) int {
		calls++
		s.Until = time.Now().Add(-time.Second)
		return 0
	}
	if got := s.Shrink(t.Context()); calls != 1 || len(got.Steps) != 4 {
		t.Errorf("%d calls and %d steps, want the first candidate alone", calls, len(got.Steps))
	}
}
