package campaign

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/output/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// requiredSituations lists what the tiers that ran must have reached. A pass that missed one of them would show nothing
// about it.
func (g *Campaign) requiredSituations() []string {
	var names []string
	if g.Config.HasTier(plan.Stepped) {
		names = append(names, g.Planner.Profile.RequiredSituations()...)
	}
	if g.Config.HasTier(plan.Concurrent) {
		names = append(names, run.Overlapped)
		if g.program != nil {
			names = append(names, run.WorkerProcesses)
		}
	}
	return names
}

func (g *Campaign) missedSituations(t *Totals) []string {
	reached := t.tally.PlansBySituation()
	return slices.DeleteFunc(g.requiredSituations(), func(name string) bool { return reached[name] > 0 })
}

// aliveNeverAsked says what was not tried with an in-process consumer.
const aliveNeverAsked = "Env.Alive: the consumer never reads it, so no plan could crash it in the middle of a delivery"

// report is the report of a run in which every plan passed.
func (g *Campaign) report(t *Totals) checker.Report {
	t.tally.Counts.Distinct = t.tally.Distinct()
	r := checker.Report{
		Schema: checker.Schema, Store: g.Target.Name, Scenario: "default", Seed: g.Config.Seed, Verdict: checker.Pass,
		Counts: t.tally.Counts, Effects: t.tally.Effects, Reached: t.tally.PlansBySituation(), Facts: g.Target.Contract.Facts(),
	}
	r.Capabilities, r.Missing = g.Target.OptionalInterfaces(&g.found)
	r.Gaps = slices.Concat(g.gaps, t.gaps)
	if r.Search, r.Observed = t.search, t.observed; t.search != nil && search.Gap(t.search) != "" {
		r.Gaps = append(r.Gaps, search.Gap(t.search))
	}
	r.Scope, r.Lockstep, r.RandomPlans = g.scope(), t.lockstep, t.tally.DistinctByTier()
	if g.Target.OpenConsumer != nil && g.Target.Upstream == "" && !g.Server.Asked.Alive.Load() {
		r.Gaps = append(r.Gaps, aliveNeverAsked)
	}
	r.Unchecked, r.Waivers = g.uncheckedInvariants(t.tally.Counts), checker.WaiversOf(g.Target.Contract)
	r.HandWritten, r.MissedSituations = t.handwritten, g.missedSituations(t)
	if g.Config.HasTier(plan.Handwritten) || g.Config.HasTier(plan.Stepped) { // the other tiers do not aim at single calls
		r.Coverage = handwritten.FaultCoverage(g.Planner.Profile, t.laterPlaces, t.tally.FaultsMet)
	}
	if g.Config.HasTier(plan.Chaos) {
		r.Matrix = t.tally.Matrix(g.Planner.Profile, g.Config.HasClass)
		r.Toxics = t.tally.toxics()
	}
	g.withdrawFailedEffects(&r, &t.tally)
	r.Accepted = g.acceptedRisks(t)
	r.Bounds = t.tally.Bounds(g.requiredSituations())
	if limit := g.tooLittle(t); limit != "" {
		r.Verdict, r.Limit, r.OnlyMissed = checker.Inconclusive, limit, len(t.missed.plans)+len(g.missedClasses(t)) == 0
	} else if t.tally.Counts.Plans == 0 && t.tally.Counts.Operations == 0 {
		r.Verdict, r.Limit = checker.Inconclusive, "no plan ran in the time; raise Budget (EFFECTONCE_BUDGET)"
	}
	if g.Config.Shard.Of > 0 {
		t.tally.FillShard(&r)
	}
	r.Assess()
	return r
}

// reportFailure is the report of a run with a plan that did not pass.
func (g *Campaign) reportFailure(t *Totals, f *diagnose.Failure) checker.Report {
	r := g.report(t)
	judge := checker.Judge{Together: f.Together}
	of := judge.Report(f.Result.History, f.Judgement)
	r.Verdict, r.Limit, r.OnlyMissed, r.Reasons, r.History = of.Verdict, of.Limit, false, of.Reasons, f.Result.History.Print()
	r.Plan, r.Scenario, r.Kept = f.Plan.Print(), string(f.Plan.Tier), t.kept.Path
	r.Assess()
	for i := range r.Reasons {
		if hint := judge.MissingFacts(f.Result.History, &r.Reasons[i]); hint != "" {
			r.Reasons[i].Sentence += " " + hint
		}
	}
	if len(r.Reasons) > 0 {
		if hint := g.harnessHint(f.Result.History, &r.Reasons[0]); hint != "" {
			r.Reasons[0].Sentence += " " + hint
		}
	}
	return r
}

// addStatements runs a failed plan once more to see the requests of all its calls. If that goes another way, only those of the
// interleaved calls are known.
func (g *Campaign) addStatements(ctx context.Context, b *sandbox.Sandbox, f *diagnose.Failure, r *checker.Report) {
	all := f.Result.Statements
	if reason := f.Judgement.Reason; g.Target.Upstream != "" && f.Plan.Tier == plan.Stepped && reason.Invariant != model.EveryCallReturns && !f.Plan.BreaksServer() {
		if again, err := runTraced(ctx, b, f.Plan); err == nil && slices.EqualFunc(again.History.Operations, f.Result.History.Operations, answersAlike) {
			all = again.Statements
		}
	}
	for i := range r.Reasons {
		r.Reasons[i].Sentence += nameRace(f, &r.Reasons[i])
		for _, s := range all {
			if slices.Contains(r.Reasons[i].Operations, s.Operation) {
				s.Text = secrets.Hide(s.Text)
				r.Reasons[i].Statements = append(r.Reasons[i].Statements, s)
			}
		}
	}
}

// nameRace names two interleaved calls of a failure. The answers do not tell which of them lacks its guard.
func nameRace(f *diagnose.Failure, r *checker.Reason) string {
	calls := f.Result.History.Operations
	for i := 1; i < len(r.Operations) && f.Plan.Tier == plan.Stepped; i++ {
		if a, b := &calls[r.Operations[i-1]-1], &calls[r.Operations[i]-1]; a.Worker != b.Worker && b.Call < a.Return {
			return fmt.Sprintf(" The requests of #%d and #%d were interleaved, so the bug can be in either call.", a.ID, b.ID)
		}
	}
	return ""
}

func runTraced(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan) (*run.Result, error) {
	b.Discard()
	x, err := run.New(ctx, b, p)
	if err != nil {
		return nil, err
	}
	x.Traced = true
	return x.Stepped(ctx)
}

// answersAlike leaves out tokens and times, which can differ in each run.
func answersAlike(o, p model.Operation) bool {
	a, b := &o.Answer, &p.Answer
	return o.Kind == p.Kind && a.Outcome == b.Outcome && a.Yes == b.Yes && a.State == b.State && a.Count == b.Count && a.DeliveryResult == b.DeliveryResult
}
