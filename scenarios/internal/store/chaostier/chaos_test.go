package chaostier_test

import (
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// cellsOf returns the cells of the guarantee matrix by effect mode and fault class.
func cellsOf(r checker.Report) map[string]checker.MatrixCell {
	cells := map[string]checker.MatrixCell{}
	for _, c := range r.Matrix {
		cells[c.EffectMode+" "+c.FaultClass] = c
	}
	return cells
}

// Cells with a guarantee have exactly one effect for each message. In the other cells the matrix shows the known failures:
// an unguarded external effect happens twice if a worker crashes between effect and DONE, stalls beyond its lease, or
// loses the reply to the effect. A fencing token stops stale owners only.
func TestMatrixShowsGuaranteesAndDuplicates(t *testing.T) {
	r := testharness.Explore(t, testharness.Memory(), scenarios.Only(scenarios.Chaos), scenarios.Seed(1), scenarios.Plans(400), scenarios.Budget(2*time.Minute))
	if r.Verdict != checker.Pass {
		t.Fatal(r.Explain())
	}
	cells := cellsOf(r)
	for name, c := range cells {
		if c.NotTried == "" && (c.Messages == 0 || (c.Faults == 0) != (c.FaultClass == string(scenarios.ClassNone))) {
			t.Errorf("%s: %+v", name, c)
		}
		if c.Guaranteed && c.NotTried == "" && c.Once != c.Messages {
			t.Errorf("%s: guaranteed, but %s", name, c.Verdict())
		}
		if c.Lost > 0 {
			t.Errorf("%s: %s", name, c.Verdict())
		}
	}
	for _, class := range []scenarios.FaultClass{scenarios.ClassWorkerCrash, scenarios.ClassStalledWorker, scenarios.ClassEffect, scenarios.ClassAll} {
		if c := cells["unguarded "+string(class)]; c.Extra == 0 || c.Reversed != c.Extra || c.Guaranteed {
			t.Errorf("unguarded, %s: %+v, want duplicates, all of them reversed", class, c)
		}
	}
	for _, class := range []scenarios.FaultClass{scenarios.ClassNone, scenarios.ClassBroker} {
		if c := cells["unguarded "+string(class)]; c.Extra != 0 {
			t.Errorf("unguarded, %s: %s, want no duplicates without a worker fault", class, c.Verdict())
		}
	}
	if c := cells["committed "+string(scenarios.ClassEffect)]; c.NotTried == "" {
		t.Errorf("a committed effect has no request that could be lost, but its cell says %q", c.Verdict())
	}
	if unguarded, fenced := cells["unguarded stalled-worker"].Extra, cells["fencing-token stalled-worker"].Extra; fenced >= unguarded {
		t.Errorf("stalled workers: %d duplicates without a fencing token, %d with one", unguarded, fenced)
	}
}

func TestServerFaultsReachWorkers(t *testing.T) {
	h := servers.Redis(t)
	if h.Server.Kill == nil {
		t.Skip("this test kills the server, and this Redis is not its own; unset EFFECTONCE_REDIS_URL, or install redis-server; then add -count=1")
	}
	classes := []scenarios.FaultClass{scenarios.ClassServerCrash, scenarios.ClassServerPause, scenarios.ClassServerRestart, scenarios.ClassConnections}
	r := testharness.Explore(t, h, scenarios.Only(scenarios.Chaos), scenarios.Classes(classes...), scenarios.Plans(1))
	if r.Verdict != checker.Pass {
		t.Fatal(r.Explain())
	}
	for _, c := range r.Matrix {
		if c.NotTried != "" || c.Faults == 0 || !slices.Contains(classes, scenarios.FaultClass(c.FaultClass)) {
			t.Errorf("%s, %s: %s %s", c.EffectMode, c.FaultClass, c.Verdict(), c.NotTried)
		}
	}
}

func TestNoGoroutineIsLeftAfterRun(t *testing.T) {
	for name, h := range map[string]scenarios.Harness{"memory": testharness.Memory(), "redis": servers.Redis(t)} {
		t.Run(name, func(t *testing.T) {
			before := runtime.NumGoroutine()
			r := testharness.Explore(t, h, scenarios.Only(scenarios.Chaos), scenarios.Classes(scenarios.ClassStalledWorker, scenarios.ClassWorkerCrash, scenarios.ClassNetwork), scenarios.Plans(2))
			if r.Verdict != checker.Pass {
				t.Fatal(r.Explain())
			}
			// Some goroutines end a moment after the run.
			for until := time.Now().Add(10 * time.Second); runtime.NumGoroutine() > before; runtime.Gosched() {
				if time.Now().After(until) {
					stacks := make([]byte, 1<<16)
					t.Fatalf("%d goroutines before, %d after\n%s", before, runtime.NumGoroutine(), stacks[:runtime.Stack(stacks, true)])
				}
			}
		})
	}
}
