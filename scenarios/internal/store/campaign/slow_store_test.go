package campaign_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// slowStore waits before each call. Inside a synctest bubble that takes no real time.
type slowStore struct {
	store *memory.Handle
	wait  func()
}

func (s slowStore) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	s.wait()
	return s.store.Begin(ctx, consumer, id, now, lease)
}

func (s slowStore) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	s.wait()
	return s.store.Complete(ctx, consumer, id, now)
}

func (s slowStore) CompleteClaim(ctx context.Context, consumer, id string, r model.Record, now time.Time) error {
	s.wait()
	return s.store.CompleteClaim(ctx, consumer, id, r, now)
}

func (s slowStore) CommitEffect(ctx context.Context, consumer, id string, r model.Record, now time.Time, e model.Effect) error {
	s.wait()
	return s.store.CommitEffect(ctx, consumer, id, r, now, e)
}

func (s slowStore) Lookup(ctx context.Context, consumer, id string) (model.Record, bool, error) {
	s.wait()
	return s.store.Lookup(ctx, consumer, id)
}

func (s slowStore) Prune(ctx context.Context, before time.Time) (int, error) {
	s.wait()
	return s.store.Prune(ctx, before)
}

func slowMemory(open, wait func()) scenarios.Harness {
	spaces := scenarios.PerNamespace(func() *memory.Space { return memory.New(memory.Options{}) })
	return scenarios.Harness{
		Name: "slow", Contract: memory.Contract(), Drop: spaces.Drop,
		Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
			open()
			return slowStore{spaces.Get(env.Namespace).Open(), wait}, nil
		},
		Effects: func(_ context.Context, namespace string) ([]model.Applied, error) {
			return spaces.Get(namespace).Effects(), nil
		},
	}
}

// idleMachine makes a test independent of what else runs on the machine.
func idleMachine(c *config.Config) { c.IsBusy = func() bool { return false } }

func TestSlowStoreEndsWithinTwiceTheBudget(t *testing.T) {
	testlevel.Alone(t, "it needs punctual timers")
	const budget = 3 * time.Second
	never := func() {}
	always := func(d time.Duration) func() { return func() { time.Sleep(d) } }
	later := func(d time.Duration, calls int64) func() {
		var n atomic.Int64
		return func() {
			if n.Add(1) > calls {
				time.Sleep(d)
			}
		}
	}
	for name, h := range map[string]scenarios.Harness{
		"30 ms for each call":          slowMemory(never, always(30*time.Millisecond)),
		"300 ms for each call":         slowMemory(never, always(300*time.Millisecond)),
		"300 ms after 500 calls":       slowMemory(never, later(300*time.Millisecond, 500)),
		"300 ms after the first plans": slowMemory(never, later(300*time.Millisecond, 5_000)),
		"1 s for each connection":      slowMemory(always(time.Second), never),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				started := time.Now()
				r := testharness.Explore(t, h, scenarios.Budget(budget), idleMachine)
				if took := time.Since(started); took > 2*budget {
					t.Errorf("the run took %v", took)
				}
				if r.Verdict != checker.Inconclusive || !strings.Contains(r.Limit, "would suffice") {
					t.Errorf("%s, %s", r.Verdict, r.Limit)
				}
			})
		})
	}
}

// The budget that an inconclusive run names must suffice.
func TestNamedBudgetSuffices(t *testing.T) {
	testlevel.Alone(t, "it needs punctual timers")
	synctest.Test(t, func(t *testing.T) {
		h := slowMemory(func() {}, func() { time.Sleep(30 * time.Millisecond) })
		short := testharness.Explore(t, h, scenarios.Budget(2*time.Second), idleMachine)
		_, after, _ := strings.Cut(short.Limit, "a Budget of ")
		named, _, _ := strings.Cut(after, " ")
		budget, err := time.ParseDuration(named)
		if err != nil || !strings.Contains(short.Limit, `"a message is tried again after many failures"`) {
			t.Fatalf("%v: %s, %s", err, short.Verdict, short.Limit)
		}
		started := time.Now()
		if r := testharness.Explore(t, h, scenarios.Budget(budget), idleMachine); r.Verdict != checker.Pass || time.Since(started) > 2*budget {
			t.Errorf("with a budget of %v: %s after %v, %s", budget, r.Verdict, time.Since(started), r.Limit)
		}
	})
}

// A violation that is found before go test's timeout is the run's result.
func TestDeadlineEndsRunWithoutError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		h := slowMemory(func() {}, func() { time.Sleep(10 * time.Millisecond) })
		r, err := scenarios.Explore(ctx, h, scenarios.Duration(10*time.Minute))
		if err != nil || r.Counts.Plans == 0 || r.Verdict == checker.Violated || r.Verdict == checker.Undecided {
			t.Errorf("%v, %s after %d plans, %s", err, r.Verdict, r.Counts.Plans, r.Limit)
		}
	})
}

func TestVerboseRunTellsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		told := []time.Time{time.Now()}
		verbose := func(c *config.Config) {
			c.Verbose, c.Progress = true, func(string) { told = append(told, time.Now()) }
		}
		h := slowMemory(func() {}, func() { time.Sleep(300 * time.Millisecond) })
		testharness.Explore(t, h, scenarios.Budget(20*time.Second), idleMachine, verbose)
		told = append(told, time.Now())
		if len(told) < 4 {
			t.Errorf("%d lines in %v", len(told)-2, time.Since(told[0]))
		}
		for i := 2; i < len(told); i++ { // the first line also waits for the set-up
			if silent := told[i].Sub(told[i-1]); silent > 10*time.Second {
				t.Errorf("silent for %v", silent)
			}
		}
	})
}
