package scenarios

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/zones"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// failsOnlyInZone plays the failed plan of a test with a stated zone again, in UTC. A plan that fails only now and then proves nothing.
func failsOnlyInZone(ctx context.Context, t target.Target, c *config.Config, r *checker.Report) bool {
	stated := zones.Stated(t.Harness)
	if stated == nil || stated[0] == zones.UTC || c.Plan != "" {
		return false
	}
	failed, runs, _ := strings.Cut(r.Replay, " of ")
	if r.Verdict != checker.Violated || runs == "" || failed != runs {
		return false
	}
	control := *c
	control.Plan = r.Plan
	control.Progress = nil
	t.Harness = zones.In(t.Harness, zones.UTC)
	inUTC, err := runPlans(ctx, t, &control, func(checker.Report) {})
	return err == nil && inUTC.Verdict == checker.Pass
}

func withZoneHint(reasons []checker.Reason, h *Harness) []checker.Reason {
	reasons = slices.Clone(reasons)
	first := &reasons[0]
	first.Shows = strings.TrimSpace(fmt.Sprintf("%s This plan fails in sessions at %s, and passes in UTC.", first.Shows, zones.Stated(h)[0]))
	first.Advice = "Store each time with its zone, or let one clock both write and compare it."
	first.AdviceIsGeneral, first.NeedsRecipe = false, false
	isMariaDB := func(server adapters.Data) bool { // no other server has both zones and a placeholder of its own
		return server.StatedOffsets != nil && server.Respell != nil
	}
	if slices.ContainsFunc(h.Data, isMariaDB) {
		first.Advice += " If your production DSN has loc, state that with mariadbtest.WithLocation."
	}
	return reasons
}
