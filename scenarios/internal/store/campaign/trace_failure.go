package campaign

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/output/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// traced runs a failed plan again with the requests of all its calls recorded, and returns that run if it fails for the same
// reason. Otherwise only the requests of the interleaved calls are known.
func (g *Campaign) traced(ctx context.Context, b *sandbox.Sandbox, f *diagnose.Failure) *diagnose.Failure {
	id := f.Judgement.Reason.Invariant
	canTrace := g.Target.Upstream != "" && f.Plan.Tier == plan.Stepped
	if !canTrace || id == model.EveryCallReturns || f.Plan.BreaksServer() {
		return f
	}
	for range controlRuns {
		r, err := runTraced(ctx, b, f.Plan)
		if err != nil {
			break
		}
		r.History.Seed = f.Result.History.Seed
		if j := r.Judge(&checker.Judge{Together: f.Together}); j.Verdict == checker.Violated && j.Reason.Invariant == id {
			return &diagnose.Failure{Number: f.Number, Plan: f.Plan, Result: r, Judgement: j, Together: f.Together}
		}
	}
	return f
}

// addStatements gives each reason the requests of its operations, and the line of the user's code to look at first.
func addStatements(f *diagnose.Failure, r *checker.Report) {
	for i := range r.Reasons {
		reason := &r.Reasons[i]
		suspects := findRace(f, reason)
		isRace := suspects != nil
		if isRace {
			reason.Sentence += fmt.Sprintf(" The requests of #%d and #%d were interleaved, so the bug can be in either call.", suspects[0], suspects[1])
		} else {
			suspects = []int{reason.WrongOperation}
		}
		for _, s := range f.Result.Statements(suspects...) {
			if slices.Contains(reason.Operations, s.Operation) {
				s.Text = secrets.Hide(s.Text)
				reason.Statements = append(reason.Statements, s)
			}
			if !s.IsEvidence || s.Source == "" {
				continue
			}
			// The first statement is the one to look at. In a race it is the last one, because that has ignored the other call.
			if isRace || reason.Source == "" {
				reason.Source = s.Source
			}
		}
	}
}

// findRace returns the last two interleaved calls up to the wrong answer, or nil. The answers do not tell which of them lacks its guard.
func findRace(f *diagnose.Failure, r *checker.Reason) []int {
	if f.Plan.Tier != plan.Stepped {
		return nil
	}
	if r.ShownBy != 0 && !slices.ContainsFunc(r.Operations, racesWith(f, r.WrongOperation)) {
		return nil
	}
	for _, id := range slices.Backward(r.Operations) {
		if id > r.WrongOperation {
			continue
		}
		if at := slices.IndexFunc(r.Operations, racesWith(f, id)); at >= 0 {
			rival := r.Operations[at]
			return []int{min(id, rival), max(id, rival)}
		}
	}
	return nil
}

func racesWith(f *diagnose.Failure, id int) func(other int) bool {
	calls := f.Result.History.Operations
	return func(other int) bool {
		a, b := &calls[id-1], &calls[other-1]
		return a.Worker != b.Worker && b.Call < a.Return && a.Call < b.Return
	}
}

func runTraced(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan) (*run.Result, error) {
	b.Discard()
	ctx = callsite.Record(ctx)
	x, err := run.New(ctx, b, p)
	if err != nil {
		return nil, err
	}
	x.Traced = true
	return x.Stepped(ctx)
}
