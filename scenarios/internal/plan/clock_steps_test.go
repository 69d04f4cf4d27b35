package plan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func TestAdjacentClockStepsAreJoined(t *testing.T) {
	tick, begin := plan.Step{Verb: plan.ClockStep, By: time.Second}, plan.Step{Verb: model.Begin, Worker: 1, Key: 1}
	two := plan.Step{Verb: plan.ClockStep, By: 2 * time.Second}
	all := []plan.Step{tick, tick, begin, tick, begin, begin, tick, tick}
	if got, want := plan.JoinClockSteps(all), []plan.Step{two, begin, tick, begin, begin}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if all[0] != tick {
		t.Error("the original plan has changed")
	}
	if got := plan.JoinClockSteps([]plan.Step{tick, tick}); len(got) != 0 {
		t.Errorf("%v, want no steps, because no call follows", got)
	}
}
