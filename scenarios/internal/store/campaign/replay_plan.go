package campaign

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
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
	b := g.newSandbox()
	f, runs, err := g.repeat(ctx, b, p, cmp.Or(g.Config.Plans, replaysOf(p)), g.Config.Budget)
	if err == nil {
		err = g.lookOutside(ctx, b, f)
	}
	if err != nil {
		return checker.Report{}, errors.Join(err, b.Close(ctx))
	}
	if f.Violated() {
		f = g.traced(ctx, b, g.shrinker(b).WithOtherMessages(ctx, f))
		if doubt := g.doubtAboutAgeing(ctx, f); doubt != "" {
			f = f.InDoubt(doubt)
		}
	}
	report := g.reportOnePlan(total, f)
	failed := 0
	if f.Blocked {
		failed = 1
		report.Findings = []checker.Finding{g.blockedFinding(f)}
	}
	if f.Violated() {
		moreFailed, moreRuns := g.shrinker(b).Replay(ctx, f)
		failed = 1 + moreFailed
		runs += moreRuns
		g.addStatements(ctx, b, f, &report, failed == runs)
		if doubt := doubtAboutError(f); moreFailed == 0 && doubt != "" {
			report = g.reportOnePlan(newTotals(), f.InDoubt(doubt))
		}
	}
	report.Replay = timesFailed(failed, runs)
	return report, b.Close(ctx)
}

// planNamed returns the plan that a text names. The text is a printed plan, or says how to draw one.
func (g *Campaign) planNamed(text string) (*plan.Plan, error) {
	if d, err := plan.ParseDrawn(text); err == nil {
		return g.Planner.DrawAgain(d)
	}
	return plan.Parse(text)
}

// reportOnePlan reports the last run of a replay. One plan does not have to reach everything, so the report omits the coverage.
func (g *Campaign) reportOnePlan(t *Totals, f *diagnose.Failure) checker.Report {
	t.tally.AddRandom(f)
	if f.Plan.Tier == plan.Chaos {
		t.tally.AddToMatrix(f.Plan, f.Result, &f.Judgement)
	}
	report := g.reportFailure(t, f)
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
