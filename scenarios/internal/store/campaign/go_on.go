package campaign

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/output/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// A known limit must not hide a bug. So after a finding, the run begins again as if the test had stated the limit that explains it,
// or else without the optional part that it needs.

const mostFindings = 5

// finding is a failure after shrinking, with its report.
type finding struct {
	checker.Finding
	report checker.Report
	call   model.Kind     // that violated the invariant
	beyond *target.Target // with which the run can go on; nil: it cannot

	doubtsAgeing, isOfCap, needsCall bool
}

// Report shrinks a failing plan, goes on past it, and reports.
func (g *Campaign) Report(ctx context.Context, t *Totals) (checker.Report, error) {
	r, err := g.reportFindings(ctx, t)
	if err != nil {
		return r, err
	}
	return g.withBlockedMessage(r, t), nil
}

func (g *Campaign) reportFindings(ctx context.Context, t *Totals) (checker.Report, error) {
	first, err := g.diagnose(ctx, t)
	if err == nil && first.doubtsAgeing && g.Target.WithoutAgeing().ValidateWaits() == nil {
		return g.reportWithoutAgeing(ctx, first.report.Limit)
	}
	if err != nil || t.failure == nil {
		return first.report, err
	}
	if first.beyond == nil {
		first.report.AfterFindings = "The run stopped there, so the store may have further bugs."
		return first.report, nil
	}
	if g.Found != nil && first.report.Verdict == checker.Violated {
		g.Found(withFindings([]finding{first}, ""))
	}
	all, rest := g.goOn(ctx, first)
	r := withFindings(all, secrets.Hide(rest+unlistedLines(g.assumed, all)))
	r.Facts, r.Accepted = first.report.Facts, first.report.Accepted // what the test states, and not what the run has assumed
	return r, nil
}

// unlistedLines names what the run has assumed for a finding that turned out to have the cause of another one.
func unlistedLines(assumed []string, all []finding) string {
	for _, f := range all {
		assumed = slices.DeleteFunc(assumed, func(line string) bool { return slices.Contains(f.Lines, line) })
	}
	if len(assumed) == 0 {
		return ""
	}
	return "\nOn its way, the run has assumed these lines, which did not explain the failure:\n      " + strings.Join(assumed, "\n      ")
}

// goOn returns all findings, and a sentence about the rest of the run.
func (g *Campaign) goOn(ctx context.Context, last finding) (all []finding, rest string) {
	all = []finding{last}
	left := g.onDemandLonger(g.budget())
	for last.beyond != nil {
		if len(all) == mostFindings {
			return all, fmt.Sprintf("The run stopped at %d findings.", mostFindings)
		}
		g.announce(last)
		g.assumed = append(g.assumed, last.Lines...)
		next, started := g.with(*last.beyond), time.Now()
		next.progress.violations.Store(int64(len(all)))
		limited, cancel := context.WithTimeout(ctx, left)
		t, err := next.Run(limited)
		cancel()
		left -= time.Since(started)
		switch {
		case t.failure == nil && ctx.Err() != nil:
			return all, next.apartFromThat("before the test's deadline.")
		case t.failure == nil && t.missed.byTest:
			return all, next.apartFromThat("before its time was over. scenarios.Complete() lifts the budget.")
		case t.failure == nil && err == nil:
			return all, next.apartFromThat(next.workDone(t))
		case err == nil:
			last, err = next.diagnose(ctx, t)
		}
		switch {
		case err != nil:
			return all, "The run could not go on: " + err.Error()
		case last.report.Verdict != checker.Violated && last.beyond == nil:
			return all, "The run could not go on: " + last.report.Limit
		case last.report.Verdict == checker.Violated && !g.violatesOwnContract(t.failure):
			return all, "The run could not go on, because other answers of the store contradict the facts above. Do not state them."
		}
		all = withFinding(all, last)
	}
	return all, fmt.Sprintf("The run stopped at the violation of %s, because it found no way to go on without it.", last.Invariant)
}

// violatesOwnContract judges a later failure by what the test states, because an assumed fact can also forbid answers.
func (g *Campaign) violatesOwnContract(f *diagnose.Failure) bool {
	h := *f.Result.History
	h.Contract = g.Target.Contract
	return new(checker.Judge).Judge(&h).Verdict == checker.Violated
}

// withFinding lists one cause once. If a call is wrong in the same way with a limit stated, that limit was not the cause.
func withFinding(all []finding, f finding) []finding {
	isAlike := func(known finding) bool {
		if known.needsCall && f.needsCall { // each call has code of its own
			return known.Needs == f.Needs
		}
		return known.Invariant == f.Invariant && known.call == f.call || known.isOfCap && f.isOfCap
	}
	if slices.ContainsFunc(all, func(known finding) bool { return isAlike(known) && known.Lines == nil }) {
		return all
	}
	if f.Lines == nil {
		all = slices.DeleteFunc(all, isAlike)
	}
	return append(all, f)
}

func (g *Campaign) announce(f finding) {
	what := f.report.Limit
	if len(f.report.Reasons) > 0 {
		what = string(f.Invariant) + ": " + f.report.Reasons[0].Sentence
	}
	g.say("the run goes on after this finding: " + what)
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
	profile := target.NewProfile(t, g.found)
	profile.CallsInTime = g.Planner.Profile.CallsInTime
	return &Campaign{
		Target: t, Config: &settings, Server: g.Server, Planner: generate.NewPlanner(profile), found: g.found, program: g.program,
		gaps: slices.Clip(g.gaps), callTime: g.callTime, openTime: g.openTime,
		started: time.Now(), plans: map[plan.Tier]int{}, chaosPlans: map[bool]int{},
	}
}

func (g *Campaign) apartFromThat(work string) string {
	text := "Apart from that, the run found nothing " + work
	var names []string
	for _, part := range g.Target.LeftOut {
		names = append(names, part.Name)
	}
	if names != nil {
		text += " The run left out each failure that follows " + strings.Join(names, ", or ") + "."
	}
	return text
}

func (g *Campaign) workDone(t *Totals) string {
	r := g.report(t)
	switch {
	case g.Target.LeftOut != nil:
		return fmt.Sprintf("in %d plans.", r.Counts.Plans) + undecidedRisks(r.Scope)
	case len(r.Shortfalls) == 0:
		return "in all of the least work."
	}
	text := fmt.Sprintf("in %d plans. Its pass would be partial:", r.Counts.Plans)
	for i, s := range r.Shortfalls {
		if i == 0 || s.Tier == "" { // more time mends the others
			text += "\n  " + s.What
		}
	}
	return text
}

// undecidedRisks names what no finding shows, because it only keeps a pass partial.
func undecidedRisks(s *checker.Scope) (text string) {
	const needs = ` A complete pass also needs scenarios.Accept(scenarios.%s, "why that is so"), because %s.`
	if s.LateOwnersOpen {
		text += fmt.Sprintf(needs, model.LateWorker, "Complete names no claim")
	}
	if s.LeaseFillsWindow {
		text += fmt.Sprintf(needs, model.CrashBlocksMessage, "a claim lasts for the whole window")
	}
	if s.Grows != "" {
		text += fmt.Sprintf(" A complete pass also needs a Prune that cleans %s.", s.Grows)
	}
	return text
}

// classify says what a small failure needs, and how the run can go on.
func (g *Campaign) classify(f *diagnose.Failure) (found finding) {
	reason, h := f.Judgement.Reason, f.Result.History
	switch {
	case g.Config.StopsAtFirst:
		return found
	case f.Result.Chaos.Blocked:
		found.Finding, found.beyond = g.blockedFinding(), new(g.Target.Accepting(assumedRisk(model.CrashBlocksMessage)))
		return found
	case reason == nil:
		return found
	case f.Result.Flood.IsWrong:
		found.Invariant, found.isOfCap = reason.Invariant, true
		return found
	case g.mayBeCap(f):
		return g.offerCap(reason.Invariant)
	case g.hasNoClaim(shownOperations(h, reason)):
		return g.withoutClaim(reason.Invariant)
	}
	var stated model.Contract
	found.Finding, stated = checker.KnownLimit(h)
	found.Invariant, found.call = reason.Invariant, h.Operations[reason.WrongOperation-1].Kind
	if found.Lines != nil {
		found.beyond = new(g.Target.Under(stated))
		return found
	}
	part := target.FirstBefore(optionalParts(h.Contract), h, cmp.Or(reason.ShownBy, reason.WrongOperation))
	if part == nil || reason.Invariant == model.EveryCallReturns { // each hung call costs the watchdog's whole time
		return found
	}
	found.Needs = "The smallest plan that the run found for this has " + part.Name + "."
	if part.Name == failingEffect && reason.Invariant == model.NoLostEffect {
		found.Fix = "Keep no mark if the effect has failed. If your callback cannot fail, let the test drop the error of Apply or ApplyTx."
	}
	found.beyond, found.needsCall = new(g.Target), part.IsCall
	found.beyond.LeftOut = append(slices.Clip(g.Target.LeftOut), *part)
	return found
}

// withoutClaim goes on with one worker at a time.
func (g *Campaign) withoutClaim(id model.InvariantID) (found finding) {
	found.Invariant, found.call = id, model.Begin
	found.Needs = "This needs only a duplicate that comes while the first worker is at work."
	found.Fix = "Let Begin write a claim in the request that checks for one, as SET NX or INSERT ON CONFLICT does."
	found.beyond = new(g.Target)
	found.beyond.LeftOut = append(slices.Clip(g.Target.LeftOut), secondWorker())
	return found
}

// withFindings returns the report of the first finding that nothing explains, with the others behind it.
func withFindings(all []finding, rest string) checker.Report {
	rank := func(f finding) int {
		switch {
		case f.Lines == nil:
			return 0
		case f.report.Verdict == checker.Violated:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(all, func(a, b finding) int { return cmp.Compare(rank(a), rank(b)) })
	r := all[0].report
	r.AfterFindings = rest
	for i, f := range all {
		if i > 0 {
			f.Steps, f.Plan = f.report.Explain(), f.report.Plan
		}
		r.Findings = append(r.Findings, f.Finding)
	}
	return r
}
