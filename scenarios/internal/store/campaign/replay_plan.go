package campaign

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Replay runs the one plan that the settings name, and says how often it fails.
func (g *Campaign) Replay(ctx context.Context) (checker.Report, error) {
	text, err := g.Config.PlanText()
	if err != nil {
		return checker.Report{}, err
	}
	p, err := g.planNamed(text)
	if err != nil {
		return checker.Report{}, err
	}
	total := newTotals()
	if err := g.observeRiskyCalls(ctx, total, time.Time{}); err != nil {
		return checker.Report{}, err
	}
	played, replays, err := g.repeat(ctx, p, g.Config.Plans, g.Config.Budget)
	if played == nil {
		return checker.Report{}, err
	}
	total.addPlan(played, replayedPlan)
	total.failure = played // diagnose also reports one that has passed
	found, diagnosing := g.diagnose(ctx, total)
	if played.Blocked {
		found.report.Findings = []checker.Finding{g.blockedFinding(played)}
	}
	if g.passedLate(played) {
		found.report.Gaps = append(found.report.Gaps, note.Add(&found.report, note.Untested, slowReplay))
	} else if replays.Runs > 0 {
		found.report.Replay = replays.Plus(found.replays).String()
	}
	return withoutCoverage(found.report), errors.Join(err, diagnosing)
}

// planNamed returns the plan that a text names. The text is a printed plan, or says how to draw one.
func (g *Campaign) planNamed(text string) (*plan.Plan, error) {
	if d, err := plan.ParseDrawn(text); err == nil {
		return g.Planner.DrawAgain(d)
	}
	return plan.Parse(text)
}

// withoutCoverage is for the report of one plan, which does not have to reach everything.
func withoutCoverage(report checker.Report) checker.Report {
	report.MissedSituations = nil
	report.Bounds = nil
	report.Coverage = nil
	report.Matrix = slices.DeleteFunc(report.Matrix, func(c checker.MatrixCell) bool { return c.Plans == 0 })
	if report.Completeness != "" {
		report.Scope = nil
		report.Shortfalls = []checker.Shortfall{{What: note.Add(&report, note.OnePlan, "only the plan of EFFECTONCE_PLAN ran")}}
	}
	return report
}
