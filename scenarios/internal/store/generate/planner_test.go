package generate_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// serverStore is the profile of a store that lives by its server's clock, forgets after days, and can release, extend and
// bury a claim.
func serverStore() target.Profile {
	c := model.Contract{Clock: model.ServerClock, Retention: model.ByItself, Precision: time.Millisecond}.WithDefaults()
	return target.Profile{Contract: c, Fences: true, Releases: true, Extends: true, DeadLetters: true, ServerClock: true, RealTime: true}
}

// If no record is forgotten while a plan runs, the plan needs new messages. Claims of DONE messages would test little.
func TestPlanBringsNewMessages(t *testing.T) {
	p, withNew, ofDone := generate.NewPlanner(serverStore()), 0, 0
	for i := range 100 {
		pl := p.Draw(1, plan.Stepped, i)
		done := map[int]bool{}
		for _, s := range pl.Steps {
			switch s.Verb {
			case model.CompleteClaim, model.Complete:
				done[s.Key] = true
			case model.Release, model.Extend:
				if done[s.Key] {
					ofDone++
				}
			}
		}
		if len(pl.Keys) > generate.MaxOrdinaryKeys+1 {
			withNew++
		}
	}
	if withNew < 20 || ofDone > 100 { // some plans present an old claim on purpose
		t.Errorf("%d of 100 plans brought new messages, and %d calls were about DONE messages", withNew, ofDone)
	}
}

// A run on a slow server has only a few dozen plans. They must try each optional operation.
func TestFewPlansTryRareOperations(t *testing.T) {
	p, plans := generate.NewPlanner(serverStore()), map[model.Kind]int{}
	rare := []model.Kind{model.Release, model.Extend, model.Bury, model.Replay}
	for i := range 40 {
		pl := p.Draw(1, plan.Stepped, i)
		for _, kind := range rare {
			if slices.ContainsFunc(pl.Steps, func(s plan.Step) bool { return s.Verb == kind }) {
				plans[kind]++
			}
		}
	}
	for _, kind := range rare {
		if plans[kind] < 12 {
			t.Errorf("%s is in %d of 40 plans, want at least 12", kind, plans[kind])
		}
	}
}

// The server's clock runs on while a plan runs. A short lease would end at a moment that depends on luck.
func TestLeaseOutlastsPlanOnServerClock(t *testing.T) {
	const margins = 10
	profile := target.NewProfile(target.Target{Harness: &adapters.Harness{
		Contract: model.Contract{Clock: model.ServerClock, Precision: time.Millisecond},
		Advance:  func(context.Context, time.Duration) error { return nil },
	}}, target.Capabilities{})
	p := generate.NewPlanner(profile)
	for _, tier := range []plan.Tier{plan.Stepped, plan.Concurrent} {
		for i := range 200 {
			for _, step := range p.Draw(7, tier, i).Steps {
				if step.Verb == model.Begin && step.Lease < margins*profile.ClockMargin() {
					t.Fatalf("plan %d of the tier %s has a lease of %v", i, tier, step.Lease)
				}
			}
		}
	}
}

func BenchmarkDraw(b *testing.B) {
	p, steps := generate.NewPlanner(breakableStore()), 0
	for i := 0; b.Loop(); i++ {
		steps += len(p.Draw(1, plan.Stepped, i).Steps)
	}
	b.ReportMetric(float64(steps)/float64(b.N), "steps/op")
}
