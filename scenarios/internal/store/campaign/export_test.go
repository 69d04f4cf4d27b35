package campaign

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// SearchAlone runs the pair search without the plans before it, so that a test sees what the search finds by itself.
func (g *Campaign) SearchAlone(ctx context.Context) (*Totals, error) {
	total := newTotals()
	g.until = time.Now().Add(handwrittenLimit)
	return total, g.searchPairs(ctx, total)
}

// NewSandbox is for tests that run one plan.
func (g *Campaign) NewSandbox() *sandbox.Sandbox { return g.newSandbox() }
