package looptest

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func suiteWithDatabase(t *testing.T, l *adapters.Loop, requests int) *suite {
	t.Helper()
	h := &adapters.Harness{Loop: l, Upstream: "database", Server: adapters.Server{Kill: func(context.Context) error { return nil }}}
	s, err := newSuite(h, &config.Config{Seed: 7})
	if err != nil {
		t.Fatal(err)
	}
	s.requests = requests
	return s
}

func TestDrawnPlans(t *testing.T) {
	s := suiteWithDatabase(t, &adapters.Loop{Faults: []adapters.BrokerFault{{Name: "channel-closed"}}}, 4)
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

func TestScenesBreakEveryRequest(t *testing.T) {
	s, last := suiteWithDatabase(t, &adapters.Loop{}, 15), 0
	for _, one := range slices.Concat(s.Scenes()...) {
		if found := s.SceneOf(one.Plan); found.Title != one.Title {
			t.Errorf("the plan of %q was taken for %q", one.Title, found.Title)
		}
		last = max(last, one.Plan.Steps[len(one.Plan.Steps)-1].Request)
	}
	if last != 15 {
		t.Errorf("the last broken request is %d of 15", last)
	}
}

func TestFaultOfAnotherBrokerIsRefused(t *testing.T) {
	s := suiteWithDatabase(t, &adapters.Loop{}, 0)
	if _, err := s.PlayAlone(t.Context(), sceneOf("", 1, atSecond+"broker:channel-closed")); err == nil || !strings.Contains(err.Error(), "cannot have") {
		t.Errorf("got %v", err)
	}
}
