package run_test

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// panicking is a store whose second completion panics.
type panicking struct {
	model.Store
	completed int
}

func (p *panicking) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	if p.completed++; p.completed > 1 {
		var none map[string]int
		none[id]++
	}
	return p.Store.Complete(ctx, consumer, id, now)
}

// The panic ends the test binary. The test therefore starts the binary again, with this variable.
const panicInTier = "PANIC_IN_TIER"

func TestStorePanicPrintsPlan(t *testing.T) {
	if tier := scenarios.Tier(os.Getenv(panicInTier)); tier != "" {
		open := testharness.Memory().Open
		scenarios.Test(t, scenarios.Harness{Name: "panicking", Open: func(ctx context.Context, env scenarios.Env) (model.Store, error) {
			s, err := open(ctx, env)
			return &panicking{Store: struct{ model.Store }{s}}, err
		}}, scenarios.Only(tier), scenarios.Seed(1))
		return
	}
	for _, tier := range []scenarios.Tier{scenarios.Stepped, scenarios.Concurrent} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestStorePanicPrintsPlan$", "-test.timeout=1m")
		cmd.Env = append(os.Environ(), panicInTier+"="+string(tier))
		output, err := cmd.CombinedOutput()
		printed := string(output)
		if err == nil || !strings.Contains(printed, "assignment to entry in nil map") || !strings.Contains(printed, ").Complete(") {
			t.Fatalf("%s: %v, want the panic and its stack:\n%s", tier, err, printed)
		}
		_, after, _ := strings.Cut(printed, "EFFECTONCE_PLAN='")
		text, _, found := strings.Cut(after, "'")
		if _, err := plan.Parse(text); !found || err != nil {
			t.Errorf("%s: no plan to run again (%v):\n%s", tier, err, printed)
		}
	}
}
