package scenarios

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
)

func noteCause(ctx context.Context, c *config.Config, r *checker.Report) {
	if !slices.ContainsFunc(r.Shortfalls, func(s checker.Shortfall) bool { return r.KindOf(s) == checker.WorkMissing }) {
		return
	}
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		note.Add(r, note.Cause, note.Add(r, note.Deadline, "the run ended at its deadline, so raise go test's -timeout"))
		if phases := activity.Of(ctx).LongPhases(); len(phases) > 0 {
			note.Add(r, note.Cause, "its time went into "+strings.Join(phases, ", "))
		}
	case c.CutsWork() && c.Complete: // otherwise the budget can be the cause, too
		note.Add(r, note.Cause, "Only, Without or Classes cut the work")
	}
}

// demandComplete makes a partial pass inconclusive, unless the test allows each of its shortfalls.
func demandComplete(c *config.Config, r *checker.Report) {
	failing := report.FailingShortfalls(r, c)
	if len(failing) == 0 {
		return
	}
	if !r.OfHandler() && r.Plan != "" {
		return // a doubtful plan has ended the run, and Limit says why
	}
	parts := note.Texts(r, note.Probed)
	if r.OfHandler() && r.Limit != "" { // it explains a scene that did not pass
		parts = append(parts, r.Limit)
	}
	cause := note.Texts(r, note.Cause)
	for _, s := range failing {
		if r.KindOf(s) != checker.WorkMissing || cause == nil { // the cause stands for all of the missing work
			parts = append(parts, s.What)
		}
	}
	parts = append(parts, cause...)
	r.Verdict = checker.Inconclusive
	r.OnlyMissed = false
	r.Limit = note.Add(r, note.Demanded, "the pass is not complete: "+strings.Join(parts, "; "))
}
