package campaign_test

import (
	"context"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// These tests starve their whole process, so none of them is parallel.

// starve keeps all cores busy until isOver says so, as parallel tests can.
func starve(ctx context.Context, isOver func() bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for range 6 * runtime.GOMAXPROCS(0) {
		go func() {
			for ctx.Err() == nil {
				continue
			}
		}()
	}
	for ctx.Err() == nil && !isOver() {
		time.Sleep(100 * time.Millisecond)
	}
}

// exploreStarved starves the process from the first race that can show a missing second look. That ends only if the store has
// had no call for some seconds, so a kit that does not wait has no race in time.
func exploreStarved(t *testing.T, isRight bool, options ...scenarios.Option) checker.Report {
	var machine *busyMachine
	kitWaits := func() bool { return machine.sinceLastEvent() > 5*time.Second }
	machine = newBusyMachine("unlock", 1, sync.OnceFunc(func() { go starve(t.Context(), kitWaits) }))
	store := lockAndResult{lease: 250 * time.Millisecond, ttl: time.Second, looksTwice: isRight, machine: machine}
	options = append(options, testharness.EveryRisk, scenarios.Budget(time.Second))
	return testharness.Explore(t, redistest.Database(t).Store(store.open), options...)
}

func TestStarvationHidesNoRace(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a store")
	testlevel.Alone(t, "it keeps all cores busy")
	r := exploreStarved(t, false, scenarios.Complete(), scenarios.Only(scenarios.Handwritten), scenarios.Without(scenarios.Concurrent))
	if r.Verdict != checker.Violated {
		t.Errorf("want a violation, got %s, with the gaps %q", r.Verdict, r.Gaps)
	}
}

func TestRightStoreIsCompleteAfterStarvation(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a store")
	testlevel.Alone(t, "it keeps all cores busy")
	r := exploreStarved(t, true, scenarios.Complete())
	if r.Verdict != checker.Pass || r.Completeness != checker.Complete {
		t.Errorf("want a complete pass, got %s", r.Explain())
	}
	if strings.Contains(strings.Join(r.Gaps, "\n"), "some races") {
		t.Errorf("the store never waits, but the pass has left races out: %q", r.Gaps)
	}
}

func TestLastingStarvationIsDoubt(t *testing.T) {
	testlevel.Long(t, "it runs a whole test of a store")
	testlevel.Alone(t, "it keeps all cores busy")
	r := exploreStarved(t, true, scenarios.Only(scenarios.Handwritten), scenarios.Without(scenarios.Concurrent))
	if !strings.Contains(strings.Join(r.Doubts, "\n"), "too little CPU") {
		t.Errorf("the doubts are %q, after %s", r.Doubts, r.Explain())
	}
}
