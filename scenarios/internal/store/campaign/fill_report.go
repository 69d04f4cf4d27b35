package campaign

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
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
	g.addDesigns(&r, t)
	r.Overtakings = t.overtakings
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
	if cause := f.Result.Flood.Cause(); cause != "" && len(r.Reasons) > 0 {
		r.Reasons[0].Sentence += " " + cause
	}
	if len(r.Reasons) > 0 {
		if hint := g.harnessHint(f.Result.History, &r.Reasons[0]); hint != "" {
			r.Reasons[0].Sentence += " " + hint
		}
	}
	return r
}

// traced runs a failed plan again with the requests of all its calls recorded, and returns that run if it fails for the same
// reason. Otherwise only the requests of the interleaved calls are known.
func (g *Campaign) traced(ctx context.Context, b *sandbox.Sandbox, f *diagnose.Failure) *diagnose.Failure {
	id := f.Judgement.Reason.Invariant
	if g.Target.Upstream == "" || f.Plan.Tier != plan.Stepped || id == model.EveryCallReturns || f.Plan.BreaksServer() {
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
			if s.IsEvidence && s.Source != "" && (isRace || reason.Source == "") { // the last statement of a race has ignored the other call
				reason.Source = s.Source
			}
		}
	}
}

// findRace returns the last two interleaved calls up to the wrong answer, or nil. The answers do not tell which of them lacks its guard.
func findRace(f *diagnose.Failure, r *checker.Reason) []int {
	if f.Plan.Tier != plan.Stepped || r.ShownBy != 0 && !slices.ContainsFunc(r.Operations, racesWith(f, r.WrongOperation)) {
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
