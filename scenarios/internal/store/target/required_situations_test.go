package target_test

import (
	"slices"
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// If a store allows only one attempt, no worker takes a message over, not even after a release. A run then cannot require
// a takeover.
func TestTakeoverIsNotRequiredWithOneAttempt(t *testing.T) {
	const takeovers = spec.TakenOver | spec.TakenOverAtTheEnd | spec.ReleasedTaken
	for attempts, required := range map[int]bool{0: true, 1: false, 2: true} {
		p := target.Profile{Contract: model.Contract{MaxAttempts: attempts}.WithDefaults(), Prunes: true, Releases: true}
		situations := p.RequiredSituations()
		for _, name := range takeovers.Names() {
			if slices.Contains(situations, name) != required {
				t.Errorf("%d attempts: %q is required: %v, want %v", attempts, name, !required, required)
			}
		}
	}
}
