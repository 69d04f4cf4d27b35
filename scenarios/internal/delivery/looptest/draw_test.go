package looptest

import (
	"context"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func suiteWithDatabase(t *testing.T, l *adapters.Loop, requests int) *suite {
	t.Helper()
	restart := func(context.Context) error { return nil }
	h := &adapters.Harness{Loop: l, Upstream: "database", Server: adapters.Server{Kill: restart, Restart: restart}}
	s := newSuite(h, &config.Config{Seed: 7})
	if err := s.SetUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.requests = requests
	return s
}

func TestDrawnPlans(t *testing.T) {
	closeChannel := func(context.Context, adapters.BrokerProxy, int) (func() bool, error) { return nil, nil }
	s := suiteWithDatabase(t, &adapters.Loop{Faults: []adapters.BrokerFault{{Name: "channel-closed", Inject: closeChannel}}}, 4)
	drawn := map[plan.Fault]bool{}
	for number := range 500 {
		text := s.Draw(number).Plan.Print()
		p, err := plan.Parse(text)
		if err != nil || p.Print() != s.Draw(number).Plan.Print() {
			t.Fatalf("the plan is not read or drawn again: %v\n%s", err, text)
		}
		partitions := map[string]int{}
		for _, step := range p.Steps {
			if drawn[step.Fault] = true; step.Verb != plan.PublishStep {
				continue
			}
			key := p.Keys[step.Key-1].Consumer
			if earlier, seen := partitions[key]; seen && earlier != step.Partition {
				t.Fatalf("the key %s is in two partitions:\n%s", key, text)
			}
			partitions[key] = step.Partition
		}
	}
	for _, want := range append(plan.NetworkFaults(), plan.ServerError, plan.ServerKilled, "broker:channel-closed") {
		if !drawn[want] {
			t.Errorf("no plan has the fault %s", want)
		}
	}
	for _, unwanted := range []plan.Fault{plan.LeaderMoved, plan.SessionOver, plan.Undecodable, plan.Panic} {
		if drawn[unwanted] {
			t.Errorf("a plan has the fault %s, which neither the broker nor an option names", unwanted)
		}
	}
}

// Draw hides a panic, because rapid then draws again.
func TestDrawingNeverPanics(t *testing.T) {
	s := suiteWithDatabase(t, &adapters.Loop{Faults: ownFaults()}, 4)
	rapid.Check(t, func(t *rapid.T) {
		if _, err := plan.Parse(s.drawPlan(t).Print()); err != nil {
			t.Fatal(err)
		}
	})
}

func TestEachSceneNamesItsSituation(t *testing.T) {
	s := suiteWithDatabase(t, &adapters.Loop{Faults: ownFaults()}, 2)
	s.Config.RecoversPanics, s.Config.ResendsEvents, s.Config.Loop.SkipsUndecodable = true, true, true
	for _, one := range slices.Concat(s.Scenes()...) {
		if one.IsShownBy(&deliverylog.Log{}) {
			t.Errorf("an empty log shows the scene %q", one.Title)
		}
	}
}

func TestScenesBreakEveryRequest(t *testing.T) {
	testlevel.CI(t, "it compares each scene with all others")
	s, last := suiteWithDatabase(t, &adapters.Loop{Faults: ownFaults()}, 15), 0
	for _, one := range slices.Concat(s.Scenes()...) {
		if found := playscenes.SceneOf(s, one.Plan); found.Title != one.Title {
			t.Errorf("the plan of %q was taken for %q", one.Title, found.Title)
		}
		last = max(last, one.Plan.Steps[len(one.Plan.Steps)-1].Request)
	}
	if last != 15 {
		t.Errorf("the last broken request is %d of 15", last)
	}
}

func TestFaultOfAnotherBrokerIsRefused(t *testing.T) {
	s := suiteWithDatabase(t, &adapters.Loop{Faults: ownFaults()}, 0)
	if _, err := s.PlayAlone(t.Context(), sceneOf("", 1, atSecond+"broker:channel-closed"), playscenes.NoShortcuts); err == nil || !strings.Contains(err.Error(), "cannot have") {
		t.Errorf("got %v", err)
	}
}
