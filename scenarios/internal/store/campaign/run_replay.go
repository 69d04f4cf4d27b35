package campaign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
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
	played, replays, err := g.repeat(ctx, p, g.Config.Plans, g.Config.Budget)
	if played == nil {
		return checker.Report{}, err
	}
	total.addPlan(played, replayedPlan)
	var unfinished error
	if played.Passed() && err == nil {
		unfinished = g.searchAgain(ctx, p)
		if again := failureIn(unfinished); again != nil {
			return g.reportFoundAgain(ctx, total, again)
		}
	}
	total.failure = played // diagnose also reports one that has passed
	found, diagnosing := g.diagnose(ctx, total)
	if played.Blocked {
		found.report.Findings = []checker.Finding{g.blockedFinding(played)}
	}
	if unfinished != nil {
		gap := fmt.Sprintf("the plan's calls in each other order (%v), so only the whole test can show a fix", unfinished)
		found.report.Gaps = append(found.report.Gaps, note.Add(&found.report, note.Untested, gap))
	}
	if g.passedLate(played) {
		found.report.Gaps = append(found.report.Gaps, note.Add(&found.report, note.Untested, slowReplay))
	} else if replays.Runs > 0 {
		found.report.Replay = replays.Plus(found.replays).String()
	}
	return withoutCoverage(found.report), errors.Join(err, diagnosing)
}

// searchAgain is for a plan that has passed. If it counts requests, one more request in the store moves each of its steps, and the bug
// may still be there. So the same calls meet each other and their faults in each other way. It returns nil if all of these pass.
// Otherwise the error has the plan that failed, or says why the search has not ended.
func (g *Campaign) searchAgain(ctx context.Context, p *plan.Plan) error {
	if g.Target.Upstream == "" || p.Tier != plan.Stepped {
		return nil
	}
	if p.IsSchedule() {
		search := &pairSearch{Campaign: g, atOnce: g.plansAtOnce(plan.Stepped), hasGap: map[model.Kind]bool{}, onlyCallsOf: p}
		total := newTotals()
		if err := search.inPool(search.searchPairs)(ctx, total, time.Now().Add(searchTimeout)); err != nil {
			return err
		}
		if searched := total.soFar.Search; searched.Completed == nil {
			return errors.New(searched.Why)
		}
		return nil
	}
	if !slices.ContainsFunc(p.Steps, plan.Step.CountsRequests) {
		return nil
	}
	traced, err := g.playAlone(ctx, p, playOptions{traced: true})
	if err != nil {
		return err
	}
	for _, moved := range plan.AtEachRequest(p, len(traced.Result.Statements())) {
		played, err := g.playAlone(ctx, moved, playOptions{})
		if err != nil {
			return err
		}
		if played.Violated() {
			return failedPlan{played}
		}
	}
	return nil
}

func (g *Campaign) reportFoundAgain(ctx context.Context, total *Totals, failed *diagnose.Played) (checker.Report, error) {
	total.failure = failed
	found, err := g.diagnose(ctx, total)
	if found.report.Verdict == checker.Violated {
		addHint(&found.report.Reasons[0], plan.SearchedAgain)
	}
	return withoutCoverage(found.report), err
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
