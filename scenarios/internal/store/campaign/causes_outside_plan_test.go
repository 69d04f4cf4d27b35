package campaign_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// These consumers are correct, but their harness makes them look broken. The failure says what to look at.
func TestFailureNamesMistakeOfHarness(t *testing.T) {
	machineClock := testharness.BrokenConsumer(flawed.None)
	open := machineClock.OpenConsumer
	machineClock.OpenConsumer = func(ctx context.Context, env scenarios.Env) (scenarios.Consumer, error) {
		env.Now = time.Now
		return open(ctx, env)
	}
	noEffects := testharness.BrokenConsumer(flawed.None)
	noEffects.Effects = func(context.Context, string) ([]model.Applied, error) { return nil, nil }
	for want, h := range map[string]scenarios.Harness{"never read Env.Now": machineClock, "Harness.Effects found no effect at all": noEffects} {
		r := testharness.Explore(t, h, scenarios.Seed(1), scenarios.Plans(500), scenarios.Budget(3*time.Second), scenarios.Only(scenarios.Stepped))
		if r.Verdict != checker.Violated || !strings.Contains(testharness.Unwrapped(r.Explain()), want) {
			t.Errorf("%s; want a violation with %q:\n%s", r.Verdict, want, r.Explain())
		}
	}
	r := testharness.Explore(t, testharness.BrokenConsumer(flawed.StuckInFlight), scenarios.Seed(1), scenarios.Only(scenarios.Stepped))
	if text := testharness.Unwrapped(r.Explain()); r.Verdict != checker.Violated || strings.Contains(text, "Env.Now") {
		t.Errorf("a consumer that reads Env.Now: %s", text)
	}
}

// ownTime passes the machine's time on, or reports leases in whole seconds.
type ownTime struct {
	model.Store
	clock func(time.Time) time.Time
	unit  time.Duration
}

func (s ownTime) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	r, claimed, err := s.Store.Begin(ctx, consumer, id, s.clock(now), lease)
	r.LeaseUntil = r.LeaseUntil.Truncate(s.unit)
	return r, claimed, err
}

func TestFailureNamesMissingFact(t *testing.T) {
	open := func(wrap func(model.Store) model.Store) scenarios.Harness {
		return scenarios.Harness{Name: "memory", Open: scenarios.Shared(func() model.Store { return struct{ model.Store }{wrap(memory.New(memory.Options{}).Open())} })}
	}
	asGiven := func(now time.Time) time.Time { return now }
	for want, h := range map[string]scenarios.Harness{
		"seems to use the machine's clock": open(func(s model.Store) model.Store {
			return ownTime{s, func(time.Time) time.Time { return time.Now() }, 1}
		}),
		"set Contract.Precision to it": open(func(s model.Store) model.Store { return ownTime{s, asGiven, time.Second} }),
		"Two workers do not see each other's records": {Name: "memory", Open: func(context.Context, scenarios.Env) (model.Store, error) {
			return struct{ model.Store }{memory.New(memory.Options{}).Open()}, nil
		}},
	} {
		r := testharness.Explore(t, h, scenarios.Seed(1))
		if r.Verdict != checker.Violated || !strings.Contains(testharness.Unwrapped(r.Explain()), want) {
			t.Errorf("%s; want a violation with %q:\n%s", r.Verdict, want, r.Explain())
		}
	}
	if r := testharness.Explore(t, testharness.Broken(flawed.TakeoverTooEarly), scenarios.Seed(1)); strings.Contains(testharness.Unwrapped(r.Explain()), "seems to") || strings.Contains(testharness.Unwrapped(r.Explain()), "each other") {
		t.Errorf("a broken store gets a hint about its contract:\n%s", r.Explain())
	}
}

// reentrant gives a worker its own claim again.
type reentrant struct {
	model.Store
	mine map[string]string
}

func (s reentrant) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	r, claimed, err := s.Store.Begin(ctx, consumer, id, now, lease)
	if claimed {
		s.mine[consumer+" "+id] = r.Token
	}
	return r, claimed || r.State == model.Processing && r.Token == s.mine[consumer+" "+id], err
}

func TestFailureProposesNonce(t *testing.T) {
	h := testharness.Memory()
	open := h.Open
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		s, err := open(ctx, env)
		return struct{ model.Store }{reentrant{s, map[string]string{}}}, err
	}
	if r := testharness.Explore(t, h, scenarios.Seed(1)); r.Verdict != checker.Violated || !strings.Contains(testharness.Unwrapped(r.Explain()), "let the store implement BeginAs") {
		t.Errorf("%s; want a violation that names BeginAs:\n%s", r.Verdict, r.Explain())
	}
}

func TestFaultClassesThatCannotBeTriedAreRefused(t *testing.T) {
	testharness.WantRefused(t, testharness.Memory(), "no fault class of the option Classes can be tried: network: the store runs in the test process",
		scenarios.Classes(scenarios.ClassNetwork))
	r := testharness.Explore(t, testharness.Memory(), scenarios.Only(scenarios.Chaos), scenarios.Classes(scenarios.ClassNetwork, scenarios.ClassBroker), scenarios.Plans(2))
	if r.Verdict != checker.Pass {
		t.Errorf("one of two classes can be tried: %s %s", r.Verdict, r.Limit)
	}
}
