package campaign

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/config"
)

func TestTimeLimits(t *testing.T) {
	const s = time.Second
	type byPhase = map[phaseName]time.Duration
	sized := timing{budget: 12 * s, hasConcurrent: true}
	long := timing{budget: 12 * s, duration: 600 * s, hasConcurrent: true}
	for name, c := range map[string]struct {
		timing timing
		spent  timeSpent
		want   byPhase
	}{
		"default": {
			timing: timing{budget: 12 * s, extra: 216 * s, hasConcurrent: true},
			want:   byPhase{handwrittenPlans: 120 * s, flood: 3 * s, pairs: 60 * s, stepped: 8 * s, chaos: 3 * s, lockstep: 216 * s, topUp: 216 * s},
		},
		"Budget": {
			timing: sized,
			spent:  timeSpent{inRound: byPhase{handwrittenPlans: 50 * s, stepped: 2 * s, chaos: 3 * s}},
			want:   byPhase{concurrent: 10 * s, serverChaos: 3 * s / 2, lockstep: 12 * s, topUp: 10 * s},
		},
		"stepped plans ran late": {timing: sized, spent: timeSpent{inRound: byPhase{stepped: 30 * s}}, want: byPhase{concurrent: 4 * s}},
		"only stepped plans":     {timing: timing{budget: 12 * s}, want: byPhase{stepped: 12 * s}},
		"Plans":                  {timing: timing{budget: 12 * s, countsPlans: true}, want: byPhase{lockstep: 0, topUp: 0}},
		"Complete": {
			timing: timing{budget: 12 * s, extra: config.Uncapped, complete: true, countsPlans: true, hasConcurrent: true},
			want: byPhase{
				stepped: 8 * s, chaos: 3 * s,
				keptPlans: config.Uncapped, handwrittenPlans: config.Uncapped, flood: config.Uncapped, pairs: config.Uncapped,
				overtakings: config.Uncapped, lockstep: config.Uncapped, topUp: config.Uncapped,
			},
		},
		"first round of a Duration": {
			timing: long,
			spent:  timeSpent{inRound: byPhase{handwrittenPlans: 120 * s}},
			want:   byPhase{lockstep: 120 * s, topUp: 160 * s},
		},
		"last round of a Duration": {
			timing: long,
			spent:  timeSpent{beforeRound: 588 * s, inRound: byPhase{stepped: 4 * s, concurrent: 5 * s}},
			want:   byPhase{stepped: 4 * s, concurrent: 2 * s, chaos: 2 * s, serverChaos: 3 * s},
		},
	} {
		for phase, want := range c.want {
			if got := c.timing.limitOf(phase, c.spent); got != want {
				t.Errorf("%s: %s may take %v, want %v", name, phase, got, want)
			}
		}
	}
}
