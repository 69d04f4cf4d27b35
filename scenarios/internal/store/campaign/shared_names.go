package campaign

import (
	"context"
	"strings"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
)

// tryCollidingKeys reads the names of a message's records in Redis, and sends each key that leads to one of them.
func (g *Campaign) tryCollidingKeys(ctx context.Context, total *Totals, until time.Time) error {
	seen, err := g.traceAlone(ctx, handwritten.LifeOfMessage(g.Planner.Profile).Plan)
	if err != nil {
		return err
	}
	const placeholder = "<id>"
	var texts []string
	for step, call := range seen.calls {
		for _, stop := range seen.requests[step] {
			if stop.Request.Protocol == proxy.Redis && call.Key.ID != "" {
				anonymous := strings.NewReplacer(call.Key.Consumer+":"+call.Key.ID, placeholder, call.Key.ID, placeholder)
				texts = append(texts, anonymous.Replace(stop.Request.Text))
			}
		}
	}
	var cases []handwritten.Case
	for _, key := range statement.CollidingKeys(texts, placeholder) {
		prefix, suffix, _ := strings.Cut(key, placeholder)
		cases = append(cases, handwritten.CollidingKeys(g.Planner.Profile, prefix, suffix)...)
	}
	return g.runAllCases(ctx, total, cases, until)
}
