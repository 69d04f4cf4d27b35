package campaign

import (
	"maps"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/search"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/handwritten"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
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
	return slices.DeleteFunc(g.requiredSituations(), func(name string) bool { return t.soFar.Reached[name] > 0 })
}

// aliveNeverAsked says what was not tried with an in-process consumer.
const aliveNeverAsked = "Env.Alive: the consumer never reads it, so no plan could crash it in the middle of a delivery"

const clientWaits = "a call waited for its context, as it does if the client keeps a request after its connection was cut, or if a failed " +
	"call has kept a lock. Such a request " +
	"may take effect at any time, so later answers were hardly checked. If the client has a setting for that, let it fail the request"

// report is the report of a run in which every plan passed.
func (g *Campaign) report(t *Totals) checker.Report {
	r := t.soFar
	r.Schema = checker.Schema
	r.Store, r.Scenario = g.Target.Name, "default"
	r.Seed = g.Config.Seed
	r.Verdict = checker.Pass
	r.Facts = history.FactsOf(g.Target.Contract)
	r.Reached, r.RandomPlans = maps.Clone(r.Reached), maps.Clone(r.RandomPlans) // the run may go on
	r.Counts.Distinct = len(t.distinct)
	r.Capabilities, r.Missing = g.Target.OptionalInterfaces(&g.found)
	r.Gaps = slices.Concat(g.gaps, r.Gaps)
	if g.Server.OpensAlone.Load() {
		r.Gaps = append(r.Gaps, "a worker that starts while the kit holds a call, because the store did not open then")
	}
	if g.inCalls.hasDropped.Load() {
		r.Gaps = append(r.Gaps, usesEarlierTime)
	}
	if g.Server.ClientWaits.Load() {
		note.Doubt(&r, note.ClientWaits, clientWaits)
	}
	for _, question := range g.questions() {
		note.Doubt(&r, question.Kind, question.Text)
	}
	r.Stated = g.statedFacts()
	r.Notes = slices.Concat(g.notes, r.Notes, search.Notes(r.Search))
	pairsLackedTime := r.Lockstep != nil && r.Lockstep.Why == timeIsOver
	overtakingsLackedTime := r.Overtakings != nil && r.Overtakings.Why == timeIsOver
	if pairsLackedTime || overtakingsLackedTime {
		note.Add(&r, checker.WorkMissing, timeIsOver)
	}
	r.Reading = g.reading()
	if r.Search != nil && search.Gap(r.Search) != "" {
		r.Gaps = append(r.Gaps, search.Gap(r.Search))
	}
	g.addDesigns(&r, t)
	g.addGapsOfFallback(&r)
	r.Scope = g.scope()
	if g.Target.OpenConsumer != nil && g.Target.Upstream == "" && !g.Server.Asked.Alive.Load() {
		r.Gaps = append(r.Gaps, aliveNeverAsked)
	}
	r.Waivers = checker.WaiversOf(g.Target.Contract)
	r.MissedSituations = g.missedSituations(t)
	if g.Config.HasTier(plan.Handwritten) || g.Config.HasTier(plan.Stepped) { // the other tiers do not aim at single calls
		r.Coverage = handwritten.FaultCoverage(g.Planner.Profile, t.laterPlaces, t.faultsMet)
	}
	if g.Config.HasTier(plan.Chaos) {
		r.Matrix = t.matrix(g.Planner.Profile, g.Config.HasClass)
	}
	r.Unchecked = g.uncheckedInvariants(&r, t)
	g.withdrawFailedEffects(&r, t)
	r.Accepted = g.acceptedRisks(t)
	for _, name := range g.requiredSituations() {
		if n := r.Reached[name]; n > 0 { // the same plan may have been drawn twice, which is no more evidence
			r.Bounds = append(r.Bounds, checker.BoundOf(name, min(n, r.Counts.Distinct)))
		}
	}
	if limit := g.tooLittle(t); limit != "" {
		r.Verdict, r.Limit = checker.Inconclusive, limit
		r.OnlyMissed = len(t.missed.plans)+len(g.missedClasses(t)) == 0
	} else if r.Counts.Plans == 0 && r.Counts.Operations == 0 {
		r.Verdict, r.Limit = checker.Inconclusive, "no plan ran in the time; raise Budget (EFFECTONCE_BUDGET)"
	}
	if g.Config.Shard.Of > 0 { // the gate adds up all shards
		r.PlanHashes = slices.Sorted(maps.Keys(t.distinct))
		if r.Coverage != nil {
			r.Coverage.Hit = slices.SortedFunc(maps.Keys(t.faultsMet), checker.FaultPlace.Compare)
		}
	}
	r.Assess()
	return r
}

// reportFailure is the report of a run with a plan that did not pass.
func (g *Campaign) reportFailure(t *Totals, f *diagnose.Failure) checker.Report {
	r := g.report(t)
	judge := stores.Judge{Together: f.Together}
	judged := judge.Report(f.Result.History, f.Judgement)
	r.Verdict, r.Limit = judged.Verdict, judged.Limit
	r.OnlyMissed = false
	r.Reasons = judged.Reasons
	r.History = f.Result.History.Print()
	r.Plan = f.Plan.Print()
	r.Scenario = string(f.Plan.Tier)
	r.Kept = t.kept().Path
	r.Assess()
	for i := range r.Reasons {
		r.Reasons[i].Headline = headline(rowOf(f, &r.Reasons[i]))
	}
	if f.Blocked {
		return r // each answer was right, so no fact is missing
	}
	for i := range r.Reasons {
		addHint(&r.Reasons[i], judge.MissingFacts(f.Result.History, &r.Reasons[i]))
	}
	if len(r.Reasons) > 0 {
		addHint(&r.Reasons[0], f.Result.Flood.Cause())
		addHint(&r.Reasons[0], g.harnessHint(f.Result, &r.Reasons[0]))
	}
	return r
}

func addHint(r *checker.Reason, hint string) {
	if hint != "" {
		r.Sentence += " " + hint
	}
}
