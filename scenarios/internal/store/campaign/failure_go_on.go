package campaign

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/findings"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// After a finding, the run begins again as if the test had stated the limit that explains it, or else without the optional part that
// the finding needs.

// finding is a failure after shrinking, with its report.
type finding struct {
	checker.Finding
	report     checker.Report
	failure    *diagnose.Failure // that the report shows; nil: no plan has failed for certain
	call       model.Kind        // that violated the invariant
	nextTarget *target.Target    // with which the run can go on; nil: it cannot
	part       target.Optional   // that the run leaves out from now on; zero: none
	suspect    suspect
	replays    diagnose.Replays // of the small plan

	leavesRowOut bool // see pastRow
	offersDesign bool // its Lines state a fact of the contract
}

// Parts implements [findings.Finding].
func (f finding) Parts() (checker.Finding, checker.Report) {
	row := f.row()
	f.When, f.Result = row.When, row.Result
	return f.Finding, f.report
}

// WhyLast implements [findings.Finding].
func (f finding) WhyLast() string {
	if f.nextTarget != nil {
		return ""
	}
	return fmt.Sprintf("The run stopped at the violation of %s, because it found no way to go on without it.", f.Invariant)
}

// suspect is what may have caused a finding.
type suspect int

const (
	noSuspect      suspect = iota
	suspectAgeing          // the kit has aged the data
	suspectCap             // the store remembers only so many messages
	suspectNoClaim         // the store asks, works, and then marks
)

// Report shrinks a failing plan, goes on past it, and reports.
func (g *Campaign) Report(ctx context.Context, t *Totals) (checker.Report, error) {
	r, err := g.reportFindings(ctx, t)
	return g.withBlockedMessage(r, t), err
}

func (g *Campaign) reportFindings(ctx context.Context, t *Totals) (checker.Report, error) {
	first, err := g.diagnose(ctx, t)
	if err == nil && first.suspect == suspectAgeing && g.Target.WithoutAgeing().ValidateWaits() == nil {
		return g.reportWithoutAgeing(ctx, first.report.Limit)
	}
	if err != nil {
		return first.report, err
	}
	later := &laterRuns{first: g, table: g.table(t), found: []finding{first}}
	r := first.report
	if t.failure != nil {
		r = later.report(ctx, g.pastRow(first))
	}
	r.Table = later.table
	for _, f := range later.found {
		r.Table = r.Table.Add(f.rows()...)
	}
	return r, nil
}

// report goes on after the first finding if it can.
func (l *laterRuns) report(ctx context.Context, first finding) checker.Report {
	g := l.first
	if first.nextTarget == nil {
		first.report.AfterFindings = "The run stopped there, so the store may have further bugs."
		if first.Fix != "" {
			found, _ := first.Parts()
			first.report.Findings = []checker.Finding{found}
		}
		return first.report
	}
	if g.Config.FailFast {
		return findings.Report([]finding{first}, findings.FailedFast)
	}
	if g.Found != nil {
		g.Found(findings.Report([]finding{first}, ""))
	}
	limits := g.timing()
	l.timeLeft = limits.unlessComplete(limits.budget)
	found, ending := findings.GoOn(ctx, l, first)
	l.found = found
	r := findings.Report(found, secrets.Hide(ending))
	for _, line := range unlistedLines(l.assumed, found) {
		r.Gaps = append(r.Gaps, "each bug that this line excuses: the run has assumed "+line+" to go on")
	}
	explainFallbacks(r.Findings, l.fallbacks)
	r.Facts, r.Accepted = first.report.Facts, first.report.Accepted // what the test states, and not what the run has assumed
	r.Assess()
	return r
}

// unlistedLines names what the run has assumed for a finding that turned out to have the cause of another one.
func unlistedLines(assumed []string, found []finding) []string {
	for _, f := range found {
		assumed = slices.DeleteFunc(assumed, func(line string) bool {
			return slices.Contains(f.Lines, line) || f.widensLineOf(finding{Finding: checker.Finding{Lines: []string{line}}})
		})
	}
	return assumed
}

// laterRuns implements [findings.Test]. Each finishes the phases that its table needs. For the others, they
// share one more budget.
type laterRuns struct {
	first    *Campaign
	timeLeft time.Duration
	assumed  []string // the lines of findings, under which the runs have gone on

	table     checker.Table                   // of the latest run
	fallbacks map[model.Cause]fallbackWitness // of that run
	found     []finding
}

func (l *laterRuns) RunPast(ctx context.Context, latest finding, soFar []finding) (next finding, ending string) {
	g := l.first
	g.announce(latest)
	l.assumed = append(l.assumed, latest.Lines...)
	again := g.with(*latest.nextTarget)
	again.earlierFindings = len(soFar)

	if latest.leavesRowOut { // no line would make such a store pass, so Complete has nothing to wait for
		l.timeLeft = min(l.timeLeft, g.timing().budget)
	}
	started := time.Now()
	again.budgetEnds = started.Add(l.timeLeft)
	limited, cancel := context.WithTimeout(ctx, max(l.timeLeft, 0)+neededPhasesTimeout)
	t, err := again.Run(limited)
	cancel()
	l.timeLeft -= time.Since(started)
	l.fallbacks = t.fallbacks
	l.table = again.table(t).Add(slices.DeleteFunc(l.table, func(row checker.Row) bool { return !row.HasHarm() })...)
	liftsNoBudget := g.Config.Complete || latest.leavesRowOut
	switch {
	case t.failure == nil && ctx.Err() != nil:
		return next, again.apartFromThat(" before the test's deadline.")
	case t.failure == nil && t.missed.byTest && liftsNoBudget:
		return next, again.apartFromThat(" before its time was over." + undecidedRisks(again.report(t).Scope))
	case t.failure == nil && t.missed.byTest:
		return next, again.apartFromThat(" before its time was over. With scenarios.Complete(), it takes the time that it needs." + undecidedRisks(again.report(t).Scope))
	case t.failure == nil && err == nil:
		return next, again.apartFromThat(again.workDone(t))
	case err == nil:
		next, err = again.diagnose(ctx, t)
	}
	switch {
	case err != nil:
		return next, "The run could not go on: " + err.Error()
	case next.report.Verdict != checker.Violated && next.nextTarget == nil:
		return next, "The run could not go on: " + next.report.Limit
	case next.report.Verdict == checker.Violated && !g.violatesOwnContract(t.failure):
		return next, "The run could not go on, because other answers of the store contradict the facts above. Do not state them."
	}
	return again.pastRow(next), ""
}

// violatesOwnContract judges a later failure by what the test states, because an assumed fact can also forbid answers.
func (g *Campaign) violatesOwnContract(f *diagnose.Failure) bool {
	h := *f.Result.History
	h.Contract = g.Target.Contract
	return new(stores.Judge).Judge(&h).Verdict == checker.Violated
}

// Add lists each cause only once for each row. If a call is still wrong in the same way after the run has assumed
// a limit, that limit was not the cause. So a finding without Lines replaces the earlier ones of its cause.
func (*laterRuns) Add(soFar []finding, f finding) []finding {
	if slices.ContainsFunc(soFar, f.mayOnlyAddBystandersTo) {
		return soFar
	}
	soFar = slices.DeleteFunc(soFar, f.widensLineOf)
	hasSameCause := func(known finding) bool {
		switch {
		case !known.hasRowOf(f):
			return false
		case known.part.Call != "" && f.part.Call != "":
			return known.part.Call == f.part.Call // two different calls have different code, and so different bugs
		case known.suspect == suspectCap && f.suspect == suspectCap:
			return true
		}
		return known.Invariant == f.Invariant && known.call == f.call
	}
	if slices.ContainsFunc(soFar, func(known finding) bool { return hasSameCause(known) && known.Lines == nil }) {
		return soFar
	}
	if f.Lines == nil {
		soFar = slices.DeleteFunc(soFar, hasSameCause)
	}
	return append(soFar, f)
}

// mayOnlyAddBystandersTo reports whether the finding has the harm and the causes of a known bug, and further causes that no control
// has tested. Only a stepped plan has shrunk to what it needs.
func (f finding) mayOnlyAddBystandersTo(known finding) bool {
	hasLine := f.Lines != nil || known.Lines != nil
	if hasLine || f.rows() == nil || f.failure.Plan.Tier == plan.Stepped {
		return false
	}
	return f.row().Result == known.row().Result && rows.Includes(f.causes(), known.causes())
}

// widensLineOf reports whether the finding's risk includes that of another one.
func (f finding) widensLineOf(other finding) bool {
	return other.offers(model.SilentLateComplete) && len(other.Lines) == 1 && f.offers(model.LateWorker)
}

func (f finding) offers(risk model.Risk) bool {
	return slices.ContainsFunc(f.Lines, func(line string) bool { return strings.Contains(line, "scenarios."+string(risk)+",") })
}

// announce names each row once, because several plans can fail for one bug.
func (g *Campaign) announce(f finding) {
	what := f.report.Limit
	if row := f.row(); row.When != "" {
		what = row.Result + " when " + row.When
	}
	if !slices.Contains(g.announced, what) {
		g.announced = append(g.announced, what)
		g.say("found " + what + "; looking for further bugs")
	}
}

// say shows a line while the test runs.
func (g *Campaign) say(line string) {
	if g.Config.Progress != nil {
		g.Config.Progress(g.Target.Name + ": " + line)
	}
}

// with returns a new campaign for the same store.
func (g *Campaign) with(t target.Target) *Campaign {
	settings := *g.Config
	settings.Duration = 0
	if slices.ContainsFunc(t.LeftOut, func(part target.Optional) bool { return part.InAllChaos }) {
		settings.Without = append(slices.Clip(settings.Without), plan.Chaos)
	}
	return newCampaign(g.facts, t, &settings)
}

// apartFromThat takes the rest of its first sentence.
func (g *Campaign) apartFromThat(ending string) string {
	text := "Apart from that, the run found nothing" + ending
	if g.Target.LeftOut != nil {
		text += " Run the test again after the fixes, because these bugs can hide others."
	}
	return text
}

func (g *Campaign) workDone(t *Totals) string {
	r := g.report(t)
	switch {
	case g.Target.LeftOut != nil:
		return "." + undecidedRisks(r.Scope)
	case len(r.Shortfalls) == 0:
		return "."
	}
	text := ". Its pass would be partial:"
	for i, s := range r.Shortfalls {
		if i == 0 || s.Tier == "" { // a shortfall with a tier only needs more time
			text += "\n  " + s.What
		}
	}
	return text
}

// undecidedRisks names the risks that would keep a pass partial. They fail no plan, so no finding shows them.
func undecidedRisks(s *checker.Scope) (text string) {
	const needs = ` A complete pass also needs scenarios.Accept(scenarios.%s, "why that is so"), because %s.`
	if s.LateOwnersOpen {
		text += fmt.Sprintf(needs, model.LateWorker, "Complete names no claim")
	}
	if s.LeaseFillsWindow {
		text += fmt.Sprintf(needs, model.CrashBlocksMessage, "a claim lasts for the whole window") + " Or give the claim a shorter lease."
	}
	if s.Grows != "" {
		text += fmt.Sprintf(" A complete pass also needs a Prune that cleans %s.", s.Grows)
	}
	return text
}
