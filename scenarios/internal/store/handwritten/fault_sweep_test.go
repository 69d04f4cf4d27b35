package handwritten_test

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

const sweep = "every operation is tried with every fault in every state"

func storeOnServer(t *testing.T) target.Profile {
	store := target.Target{Harness: &adapters.Harness{
		Upstream: "127.0.0.1:1",
		Open:     adapters.Shared(func() model.Store { return struct{ model.Store }{memory.New(memory.Options{}).Open()} }),
	}}
	_, found, err := store.OpenHandle(context.Background(), adapters.Env{})
	if err != nil {
		t.Fatal(err)
	}
	return target.NewProfile(store, found)
}

// A transaction is several requests. The sweep loses each of them and the reply to each, the COMMIT included.
func TestSweepLosesEachRequestAndReply(t *testing.T) {
	profile := storeOnServer(t)
	for requests, want := range map[int]int{0: 1, 1: 1, 2: 2, 8: 8, 100: 100} {
		type loss struct {
			fault   plan.Fault
			request int
		}
		lost := map[loss]bool{}
		for _, p := range sweepPlans(handwritten.All(profile), requests) {
			for _, s := range p.Steps {
				if s.Verb == model.Begin && (s.Fault == plan.RequestLost || s.Fault == plan.ReplyLost) {
					lost[loss{s.Fault, s.Request}] = true
				}
			}
		}
		if len(lost) != 2*want {
			t.Errorf("%d requests: lost %v, want %d requests and as many replies", requests, lost, want)
		}
	}
}

// sweepPlans returns the plans of the sweep if every call makes so many requests.
func sweepPlans(cases []handwritten.Case, requests int) []*plan.Plan {
	var all []*plan.Plan
	for _, c := range cases {
		if c.Name != sweep {
			continue
		}
		all = append(all, c.Plan)
		if next := c.FollowUp(trafficOf(c.Plan, requests)); next != nil {
			all = append(all, next.Plan)
		}
	}
	return all
}

func trafficOf(p *plan.Plan, requests int) plan.Traffic {
	calls := make(plan.Traffic, len(p.Steps))
	for i := range calls {
		calls[i].Requests = requests
	}
	return calls
}

// Full coverage means that each request and each reply was lost, also those that the sweep leaves out.
func TestCoverageCountsEachRequestAndReply(t *testing.T) {
	const requests = 102 // the sweep breaks 101
	profile := storeOnServer(t)
	hit := map[checker.FaultPlace]int{}
	for _, p := range handwritten.FaultCoverage(profile, nil, nil).Missing {
		hit[p]++
	}
	if c := handwritten.FaultCoverage(profile, nil, hit); c.Covered != c.Places || len(c.Missing) > 0 {
		t.Errorf("calls with one request: %d of %d places are covered, missing %v", c.Covered, c.Places, c.Missing)
	}
	for _, c := range handwritten.All(profile) {
		if c.Name != sweep {
			continue
		}
		next := c.FollowUp(trafficOf(c.Plan, requests))
		if next.Gap == "" {
			t.Error("the faults that were left out are not reported")
		}
		if got := handwritten.FaultCoverage(profile, next.Places, hit); next.Places != nil && len(got.Missing) != 2*(requests-1) {
			t.Errorf("a call with %d requests misses %v, want each later request and reply", requests, got.Missing)
		}
	}
}
