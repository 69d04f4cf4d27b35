package target_test

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Package keptplan has further cases.
func TestPlanForAnotherClockDoesNotFit(t *testing.T) {
	byCaller := target.Profile{Operations: []model.Kind{model.Begin}, Contract: model.Contract{}.WithDefaults()}
	byServer, waits := byCaller, byCaller
	byServer.ServerClock = true
	waits.ServerClock, waits.RealTime = true, true
	for _, c := range []struct {
		name    string
		profile target.Profile
		by      time.Duration
		fits    bool
	}{
		{"the caller's clock, a week", byCaller, 7 * 24 * time.Hour, true},
		{"the caller's clock, back", byCaller, -time.Second, true},
		{"a server's clock that can be set, a week", byServer, 7 * 24 * time.Hour, true},
		{"a server's clock, back", byServer, -time.Second, false},
		{"real time, a short while", waits, 100 * time.Millisecond, true},
		{"real time, a week", waits, 7 * 24 * time.Hour, false},
	} {
		p := &plan.Plan{Tier: plan.Stepped, Steps: []plan.Step{{Worker: 1, Verb: model.Begin, Key: 1, Lease: time.Second}, {Verb: plan.ClockStep, By: c.by}}}
		if line, why := c.profile.Misfit(p); (line == "") != c.fits {
			t.Errorf("%s: line %q, %q", c.name, line, why)
		}
	}
}
