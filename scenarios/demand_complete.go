package scenarios

import (
	"context"
	"errors"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
)

// demandComplete makes a partial pass inconclusive if the test asks for that.
func demandComplete(ctx context.Context, c *config.Config, r *checker.Report) {
	if !c.Complete || r.Completeness != checker.Partial {
		return
	}
	if c.Shard.Of > 0 {
		return // a shard has only a part of the work, so the gate judges the sum
	}
	if c.Plan != "" {
		return // a replay is about one plan
	}
	if !r.OfHandler() && r.Plan != "" {
		return // a doubtful plan has ended the run, and Limit says why
	}
	var parts []string
	if r.OfHandler() && r.Limit != "" { // it explains a scene that did not pass
		parts = append(parts, r.Limit)
	}
	for _, s := range r.Shortfalls {
		parts = append(parts, s.What)
	}
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		parts = append(parts, "the run ended at its deadline, so raise go test's -timeout")
	case len(c.Only)+len(c.Without)+len(c.Classes) > 0:
		parts = append(parts, "Only, Without or Classes cut the work; EFFECTONCE_COMPLETE=0 lifts the demand")
	}
	r.Verdict = checker.Inconclusive
	r.OnlyMissed = false
	r.Limit = "the test demands a complete pass, but " + strings.Join(parts, "; ")
}
