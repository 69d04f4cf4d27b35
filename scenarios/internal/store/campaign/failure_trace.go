package campaign

import (
	"cmp"
	"context"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// traced runs a failed plan again with the requests of all its calls recorded, and returns that run if it fails for the same
// reason. Otherwise only the requests of the interleaved calls are known.
func (g *Campaign) traced(ctx context.Context, b *sandbox.Sandbox, f *diagnose.Failure) *diagnose.Failure {
	id := f.Judgement.Reason.Invariant
	if g.Target.Upstream == "" || !f.CanRepeat() || f.Plan.BreaksServer() {
		return f
	}
	for range controlRuns {
		again, err := g.playTraced(ctx, b, f.Plan, f.Together)
		if err != nil {
			break
		}
		if again.Violated() && again.Judgement.Reason.Invariant == id {
			return again
		}
	}
	return f
}

// addStatements gives each reason the requests of its operations, and names the call and the line that left the record wrong.
// isSteady says that the plan has failed in each run, so that one pass of a changed plan means something. It returns the culprit
// of the first reason.
func (g *Campaign) addStatements(ctx context.Context, b *sandbox.Sandbox, f *diagnose.Failure, r *checker.Report, isSteady bool) (first diagnose.Culprit) {
	all := g.statementsOf(ctx, b, f)
	passesWithout := func(operations []int) bool { return isSteady && g.passesWithout(ctx, b, f, operations) }
	for i := range r.Reasons {
		reason := &r.Reasons[i]
		shown := slices.DeleteFunc(slices.Clone(all), func(s run.Statement) bool { return !slices.Contains(reason.Operations, s.Operation) })
		culprit := diagnose.FindCulprit(f.Result.History, reason, shown, passesWithout)
		var sent callsite.Requests
		for at, s := range shown {
			if culprit.Operation == 0 || s.Operation == culprit.Operation {
				sent.Add(at, s.Sent)
			}
			s.Text = secrets.Hide(s.Text)
			isOfWrongCall := s.Operation == cmp.Or(culprit.Operation, reason.WrongOperation)
			s.IsEvidence = isOfWrongCall && s.IsRequest() && !s.IsControl
			reason.Statements = append(reason.Statements, s.Statement)
		}
		blame(reason, culprit)
		sent.Quote(reason)
		if i == 0 {
			first = culprit
		}
	}
	return first
}

func blame(r *checker.Reason, c diagnose.Culprit) {
	r.Source = c.Source
	addHint(r, c.Sentence)
	r.Named = append(r.Named, c.Others...)
	if c.Sentence != "" && c.Operation > 0 {
		r.Named = append(r.Named, c.Operation)
	}
	if c.Arrow == "" {
		return
	}
	r.ShownBy = r.WrongOperation
	r.WrongOperation = c.Operation
	r.Wrong = c.Arrow
	r.Right = "" // it belongs to the answer that only shows the bug
}

// statementsOf returns the statements of a failure, each with its line. A small plan may use a helper for only one statement, so
// the plain calls run too, and show which lines are helpers.
func (g *Campaign) statementsOf(ctx context.Context, b *sandbox.Sandbox, f *diagnose.Failure) []run.Statement {
	own := f.Result.Statements()
	if !slices.ContainsFunc(own, func(s run.Statement) bool { return s.Source != "" }) {
		return own
	}
	plain, err := g.playTraced(ctx, b, handwritten.PlainCalls(g.Planner.Profile), nil)
	if err != nil {
		return own
	}
	return f.Result.Statements(plain.Result.Statements()...)
}

// passesWithout runs a stepped plan without some of its calls. Their numbers are in ascending order.
func (g *Campaign) passesWithout(ctx context.Context, b *sandbox.Sandbox, f *diagnose.Failure, operations []int) bool {
	if !f.CanRepeat() {
		return false
	}
	steps := slices.Clone(f.Plan.Steps)
	for _, id := range slices.Backward(operations) {
		at := f.Result.Steps[id-1]
		if at < 0 || at >= len(steps) {
			return false
		}
		steps = slices.Delete(steps, at, at+1)
	}
	shorter, result, err := g.replayInTime(ctx, b, plan.With(f.Plan, steps), playOptions{fresh: true})
	if err != nil || result != intime.InTime {
		return false // slow calls can make any plan pass
	}
	if len(shorter.Result.History.Operations) != len(f.Result.History.Operations)-len(operations) {
		return false // if a further call has dropped out, that one may be the cause
	}
	return shorter.Passed() && shorter.Result.Known == nil
}

func (g *Campaign) playTraced(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan, together []model.Key) (*diagnose.Played, error) {
	return g.play(callsite.Record(ctx), b, p, playOptions{fresh: true, traced: true, together: together})
}
