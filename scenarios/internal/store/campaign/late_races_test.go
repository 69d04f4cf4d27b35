package campaign

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// raceOfTwoBegins is a run whose plan wanted the second Begin within the first one's lease of a second.
func raceOfTwoBegins(delay time.Duration, fault plan.Fault) *run.Result {
	const start = model.Instant(1)
	granted := history.Answer{Outcome: model.OK, Yes: true}
	return &run.Result{
		Taken: []plan.Step{{Worker: 1}, {Worker: 2, Fault: fault}},
		Steps: []int{0, 1},
		History: &history.History{Operations: []history.Operation{
			{Worker: 1, Kind: model.Begin, Call: 1, Return: 2, Now: start, Lease: time.Second, Answer: granted},
			{Worker: 2, Kind: model.Begin, Call: 3, Return: 4, Now: start.Add(delay)},
		}},
	}
}

func TestFaultExcusesDelayOnlyOnIdleMachine(t *testing.T) {
	for _, c := range []struct {
		name   string
		delay  time.Duration
		fault  plan.Fault
		isBusy bool
		isLate bool
	}{
		{name: "slow without a fault", delay: 2 * time.Second, isLate: true},
		{name: "back-off", delay: 2 * time.Second, fault: plan.ReplyLost},
		{name: "slow fault under load", delay: 2 * time.Second, fault: plan.ReplyLost, isBusy: true, isLate: true},
		{name: "fast fault under load", delay: time.Millisecond, fault: plan.ReplyLost, isBusy: true},
	} {
		s := pairSearch{Campaign: &Campaign{Planner: new(generate.Planner)}}
		s.Planner.Profile.RealTime = true
		s.Planner.Profile.Contract.Window = time.Hour
		s.repeater.IsBusy = func() bool { return c.isBusy }

		isLate := s.isLateRace(raceOfTwoBegins(c.delay, c.fault))
		if isLate != c.isLate {
			t.Errorf("%s: late is %t, want %t", c.name, isLate, c.isLate)
		}
	}
}
