package campaign_test

import (
	"context"
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

func TestInvalidOptionIsRefused(t *testing.T) {
	h := testharness.Memory()
	testharness.WantRefused(t, h, "Budget is -1ns", scenarios.Budget(-1))
	testharness.WantRefused(t, h, "Plans is 0", scenarios.Plans(0))
	testharness.WantRefused(t, h, "Messages is 0", scenarios.Messages(0))
	testharness.WantRefused(t, h, `unknown capability "Fencing"`, scenarios.Require("Fencing"))
}

func TestInvalidVariableIsRefused(t *testing.T) {
	for name, c := range map[string]struct{ value, want string }{
		"EFFECTONCE_SEED":     {"twelve", `EFFECTONCE_SEED is "twelve"`},
		"EFFECTONCE_BUDGET":   {"10", `EFFECTONCE_BUDGET is "10"`},
		"EFFECTONCE_PLANS":    {"-3", "EFFECTONCE_PLANS is -3"},
		"EFFECTONCE_MESSAGES": {"many", `EFFECTONCE_MESSAGES is "many"`},
		"EFFECTONCE_SEDE":     {"12", "EFFECTONCE_SEDE is not a setting"},
		"EFFECTONCE_PLAN":     {"no-such-file", "neither a plan nor a readable file"},
		"EFFECTONCE_HISTORY":  {"no-such-file", "EFFECTONCE_HISTORY"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, c.value)
			testharness.WantRefused(t, testharness.Memory(), c.want)
		})
	}
}

// A wrapper hides the optional methods of a store. Require notices it.
func TestMissingCapabilityIsRefused(t *testing.T) {
	h := testharness.Memory()
	open := h.Open
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		s, err := open(ctx, env)
		return struct{ model.Store }{s}, err
	}
	testharness.WantRefused(t, h, "the test requires Fencer, but the store does not implement it", scenarios.Require("Fencer"))
}

func TestInvalidWorkerProcessesAreRefused(t *testing.T) {
	h := testharness.Memory()
	testharness.WantRefused(t, h, "asks for worker processes; set Process", scenarios.Workers(scenarios.Processes))
	testharness.WantRefused(t, h, `Workers is "threads"; it must be "goroutine" or "process"`, scenarios.Workers("threads"))
	h.Process = &scenarios.Process{}
	testharness.WantRefused(t, h, "Process is set, but Upstream is not")
	h.Upstream = "127.0.0.1:1"
	testharness.WantRefused(t, h, "set Process.Args", scenarios.Workers(scenarios.Processes))
	h.Process.Env = []string{"PASSWORD"}
	testharness.WantRefused(t, h, "not NAME=value")
	t.Setenv("EFFECTONCE_WORKER", "process") // a typing error for EFFECTONCE_WORKERS
	testharness.WantRefused(t, testharness.Memory(), "the setting is EFFECTONCE_WORKERS")
}

func TestVariableOverridesOption(t *testing.T) {
	t.Setenv("EFFECTONCE_WORKERS", "goroutine")
	r := testharness.Explore(t, testharness.Memory(), scenarios.Workers(scenarios.Processes), scenarios.Plans(20), scenarios.Only(scenarios.Concurrent))
	if r.Counts.Plans == 0 || r.Reached[run.WorkerProcesses] > 0 {
		t.Errorf("%d plans, %d of them with worker processes, want none", r.Counts.Plans, r.Reached[run.WorkerProcesses])
	}
}
