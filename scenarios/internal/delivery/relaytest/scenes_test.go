package relaytest

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/rig"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Draw hides a panic, because rapid then draws again.
func TestDrawingNeverPanics(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		if _, err := plan.Parse(drawPlan(t).Print()); err != nil {
			t.Fatal(err)
		}
	})
}

func TestEachSceneNamesItsSituation(t *testing.T) {
	for _, one := range slices.Concat((&suite{Rig: &rig.Rig{Config: &config.Config{}}}).Scenes()...) {
		if one.IsShownBy(&deliverylog.Log{}) {
			t.Errorf("an empty log shows the scene %q", one.Title)
		}
	}
}
