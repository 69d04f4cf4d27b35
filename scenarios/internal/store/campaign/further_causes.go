package campaign

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// furtherPlans is how many plans may look for other causes after the first failure.
const furtherPlans = 150

// furtherSteps is how long the small plan of a further cause may be. If there was no time to make it small, it would hide the
// first failure.
const furtherSteps = 12

// withFurtherCauses looks for failures that the found one does not explain, and joins their small plans into one. Then a
// store with several bugs is mended in fewer rounds.
//
// Each search runs under a contract that allows what is known already. Only stepped plans on the caller's clock can be
// joined, because the clock has to go back between them.
func (g *Campaign) withFurtherCauses(ctx context.Context, t *Totals, first *diagnose.Failure) *diagnose.Failure {
	if first.Plan.Tier != plan.Stepped || g.Target.Contract.Clock != model.CallerClock || !g.Config.HasTier(plan.Stepped) {
		return first
	}
	causes := []*diagnose.Failure{first}
	until := time.Now().Add(g.Config.Budget / furtherBudgets)
	next := max(0, t.drawn[planKind{tier: plan.Stepped}]-1) // the plans before it have passed
	for last := next + furtherPlans; len(causes) < checker.MaxReasons; {
		reasons := make([]checker.Reason, len(causes))
		for i, f := range causes {
			reasons[i] = *f.Judgement.Reason
		}
		contract, ok := checker.Beyond(g.Target.Contract, reasons...)
		if !ok {
			break
		}
		b := g.newSandbox()
		b.Target = g.Target.Under(contract)
		f, err := g.nextCause(ctx, b, causes, &next, last, until)
		if err = errors.Join(err, b.Close(ctx)); err != nil || f == nil {
			break // the first failure counts, whatever happens here
		}
		causes = append(causes, f)
	}
	for n := len(causes); n > 1; n-- {
		if joined := g.joinCauses(ctx, slices.Clone(causes[:n])); joined != nil {
			return joined
		}
	}
	worst := first
	for _, f := range causes[1:] {
		if f = g.underOwnContract(f); f.Judgement.Reason != nil && byConsequence(f, worst) < 0 {
			worst = f
		}
	}
	return worst
}

// underOwnContract judges a failure again, because it was found under a contract that allows the known causes.
func (g *Campaign) underOwnContract(f *diagnose.Failure) *diagnose.Failure {
	again, result, h := *f, *f.Result, *f.Result.History
	h.Contract = g.Target.Contract
	result.History = &h
	again.Result, again.Judgement = &result, result.Judge(&checker.Judge{Together: f.Together})
	return &again
}

// byConsequence orders failures, the worst consequence first.
func byConsequence(a, b *diagnose.Failure) int {
	return cmp.Compare(a.Judgement.Reason.Consequence(), b.Judgement.Reason.Consequence())
}

// sameCause reports whether a failure may have the cause of a known one:
//   - the same kind of answer shows both
//   - both depend on the names of the messages, or on other messages
//   - it starts with a violation that is known already, and that changed more than one answer
func (g *Campaign) sameCause(known, f *diagnose.Failure) bool {
	if checker.SameCause(known.Judgement.Reason, f.Judgement.Reason) || !plan.HasSimpleKeys(known.Plan) && !plan.HasSimpleKeys(f.Plan) || known.Together != nil && f.Together != nil {
		return true
	}
	first := g.underOwnContract(f).Judgement.Reason
	return first != nil && first.Fields == nil && first.Invariant != f.Judgement.Reason.Invariant
}

// nextCause runs random plans until one fails again in a fresh namespace, and makes it small.
func (g *Campaign) nextCause(ctx context.Context, b *sandbox.Sandbox, causes []*diagnose.Failure, next *int, last int, until time.Time) (*diagnose.Failure, error) {
	for *next < last && time.Now().Before(until) && ctx.Err() == nil {
		played, err := g.playDrawn(ctx, b, plan.Drawn{Tier: plan.Stepped, Number: *next})
		*next++
		if err != nil {
			return nil, err
		}
		if !played.CanRepeat() {
			continue
		}
		s := g.shrinker(b)
		s.Until = time.Now().Add(g.Config.Budget / furtherBudgets)
		if s.Fails(ctx, played.Plan) == nil {
			continue
		}
		f := s.Shrink(ctx, played)
		hasSameCause := func(known *diagnose.Failure) bool { return g.sameCause(known, f) }
		if len(f.Plan.Steps) <= furtherSteps && !slices.ContainsFunc(causes, hasSameCause) {
			return f, nil
		}
	}
	return nil, ctx.Err()
}

// joinCauses makes one plan that shows each cause, the one with the worst consequence first; nil: it does not show them all.
func (g *Campaign) joinCauses(ctx context.Context, causes []*diagnose.Failure) *diagnose.Failure {
	slices.SortStableFunc(causes, byConsequence)
	var plans []*plan.Plan
	for _, f := range causes {
		plans = append(plans, f.Plan)
	}
	joined := plan.WithDistinctKeys(plan.Join(plans))
	var together []model.Key
	for i, at := 0, 0; i < len(causes); i++ {
		if causes[i].Together != nil {
			together = joined.Keys[at : at+len(causes[i].Plan.Keys)]
		}
		at += len(causes[i].Plan.Keys)
	}
	f, err := g.playAlone(ctx, joined, playOptions{together: together})
	if err != nil || !f.Violated() {
		return nil
	}
	judge := checker.Judge{Together: together}
	if len(judge.Report(f.Result.History, f.Judgement).Reasons) != len(causes) {
		return nil
	}
	return f
}
