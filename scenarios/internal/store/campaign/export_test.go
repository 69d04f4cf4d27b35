package campaign

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// SearchAlone runs the pair search without the plans before it, so that a test sees what the search finds by itself.
func (g *Campaign) SearchAlone(ctx context.Context) (*Totals, error) {
	total := newTotals()
	round, _ := g.phases()
	round = slices.DeleteFunc(round, func(p phase) bool { return !slices.Contains([]phaseName{pairs, overtakings, lockWaits}, p.name) })
	for i, p := range round { // a small budget must not cut the first bound
		round[i].run = func(ctx context.Context, total *Totals, _ time.Time) error {
			return p.run(ctx, total, time.Now().Add(searchTimeout))
		}
	}
	return total, g.runRound(ctx, round, total)
}

// NewSandbox is for tests that run one plan.
func (g *Campaign) NewSandbox() *sandbox.Sandbox { return g.newSandbox() }

// Play plays a plan in the namespace that the sandbox has open.
func (g *Campaign) Play(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan) (*diagnose.Played, error) {
	return g.play(ctx, b, p, playOptions{})
}

// AtomicCallsOnce is the line of a report whose search has taken that shortcut.
const AtomicCallsOnce = atomicCallsOnce

// Confirm returns the plan that a failure would be reported with; nil: the plan has passed.
func (g *Campaign) Confirm(ctx context.Context, b *sandbox.Sandbox, played *diagnose.Played) *plan.Plan {
	if failure := failureIn(g.confirm(ctx, b, played)); failure != nil {
		return failure.Plan
	}
	return nil
}
