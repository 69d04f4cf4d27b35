package campaign

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
)

// explainGrowth looks at the tables and keys that have kept forgotten messages. They grow for ever, unless the store's requests show
// another cause.
func (g *Campaign) explainGrowth(ctx context.Context) error {
	if len(g.found.Grows) == 0 {
		return nil
	}
	life := handwritten.LifeOfMessage(g.Planner.Profile)
	seen, err := g.traceAlone(ctx, life.Plan)
	if err != nil {
		return err
	}
	business, growing := partition(g.found.Grows, func(name string) bool { return seen.isBusinessTable(name, life) })
	for _, name := range business {
		g.addUntested(fmt.Sprintf("the size of %q: no claim, duplicate or Prune names it, so it counts as business data", name))
	}
	if len(growing) == 0 {
		return nil
	}
	if seen.skipsPrune(life) {
		g.addUntested(fmt.Sprintf("the size of %q: Prune sent no request, as a cleaner does that limits its own rate", growing))
		return nil
	}
	g.grows = fmt.Sprintf("%q", growing)
	g.Config.SayQuestion(g.Target.Name, g.grows+" grows for ever")
	return nil
}

// isBusinessTable reports whether only the call that completes a message names the table. No answer of the store depends on it then,
// and no Prune should touch it.
func (s playedSteps) isBusinessTable(table string, life handwritten.Life) bool {
	namesTable := func(stop *instance.Stop) bool {
		return stop.Request.Protocol != proxy.Redis && statement.Mentions(stop.Request.Text, table)
	}
	for step, requests := range s.requests {
		if step != life.Completion && slices.ContainsFunc(requests, namesTable) {
			return false
		}
	}
	return slices.ContainsFunc(s.requests[life.Completion], namesTable)
}

func (s playedSteps) skipsPrune(life handwritten.Life) bool {
	requests, isTraced := s.requests[life.Prune]
	return isTraced && len(requests) == 0
}
