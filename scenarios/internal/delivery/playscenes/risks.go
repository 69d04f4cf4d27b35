package playscenes

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/findings"
)

// Some tests cannot go on past a finding: those of a queue that loses jobs, and those that have failed before the kit had
// measured the code. If a risk explains the finding, such a test begins again as if it had accepted that risk.

// Test runs a whole test. found receives the report of a violation before its plan shrinks.
type Test func(c *config.Config, found func(checker.Report)) (checker.Report, error)

// RunPastRisks runs a test, and goes on past each finding that a risk explains.
func RunPastRisks(ctx context.Context, c *config.Config, found func(checker.Report), test Test) (checker.Report, error) {
	r, err := test(c, found)
	r.Accepted = acceptedRisks(c, &r)
	if err != nil || r.Verdict != checker.Violated || r.Findings != nil {
		return r, err
	}
	first := findingOf(r, false)
	if first.risk == "" || c.StopsAtFirst || c.Plan != "" {
		return r, nil
	}
	later := &laterRuns{test: test, assuming: *c, found: found, first: r, table: r.Table}
	if c.FailFast {
		return later.report([]finding{first}, findings.FailedFast), nil
	}
	later.assuming.Duration = 0
	return later.report(findings.GoOn(ctx, later, first)), nil
}

// laterRuns implements [findings.Test].
type laterRuns struct {
	test     Test
	assuming config.Config // has the risks that explain the findings so far
	found    func(checker.Report)
	first    checker.Report
	table    checker.Table // of all runs so far
}

func (l *laterRuns) RunPast(ctx context.Context, latest finding, soFar []finding) (next finding, ending string) {
	l.found(l.report(soFar, ""))
	if l.assuming.Progress != nil {
		l.assuming.Progress(fmt.Sprintf("%s: the run goes on as if the test had %s", l.first.Store, latest.Lines[0]))
	}
	assumed := model.Acceptance{Risk: latest.risk, Reason: "assumed after an earlier finding"}
	l.assuming.Accepted = append(slices.Clip(l.assuming.Accepted), assumed)
	l.assuming.StopsAtFirst = true
	r, err := l.test(&l.assuming, func(r checker.Report) { l.found(l.report(l.Add(soFar, findingOf(r, false)), "")) })
	l.addRows(r.Table)
	if r.Verdict != checker.Violated {
		return finding{}, describeEnding(ctx, &r, err)
	}
	return findingOf(r, false), ""
}

// addRows prefers the rows of the later run, which has come further. An assumed risk excuses nothing there.
func (l *laterRuns) addRows(later checker.Table) {
	later = slices.Clone(later)
	for i, row := range later {
		isStated := slices.ContainsFunc(l.first.Accepted, func(a checker.AcceptedRisk) bool { return a.Risk == row.Accepted.Risk })
		if !isStated {
			later[i].Accepted = model.Acceptance{}
			later[i].Cell = ""
		}
		isSame := func(known checker.Row) bool { return known.When == row.When && known.Result == row.Result }
		if at := slices.IndexFunc(l.table, isSame); at >= 0 && row.Source == "" {
			later[i].Source = l.table[at].Source
		}
	}
	harms := slices.DeleteFunc(slices.Clone(l.table), func(row checker.Row) bool { return !row.HasHarm() })
	l.table = later.Add(harms...)
}

func (*laterRuns) Add(soFar []finding, next finding) []finding {
	return append(slices.Clip(soFar), next)
}

func (l *laterRuns) report(found []finding, ending string) checker.Report {
	r := findings.Report(found, ending)
	r.Table = l.table
	r.Accepted = l.first.Accepted // what the test states, and not what the run has assumed
	return r
}

func describeEnding(ctx context.Context, r *checker.Report, err error) string {
	const nothing = "Apart from that, the run found nothing"
	switch {
	case ctx.Err() != nil:
		return nothing + " before the test's deadline."
	case err != nil:
		return "The run could not go on: " + err.Error()
	case r.Verdict != checker.Pass:
		return "The run could not go on: " + r.Limit
	case r.Completeness == checker.Complete:
		return nothing + "."
	}
	text := nothing + ". Its pass would be partial:"
	for _, s := range r.Shortfalls {
		text += "\n  " + s.What
	}
	return text
}

// acceptedRisks says what a run has seen of each risk that the test accepts.
func acceptedRisks(c *config.Config, r *checker.Report) (risks []checker.AcceptedRisk) {
	for _, a := range c.Accepted {
		risk := checker.AcceptedRisk{Seen: "no plan that ran has needed it"}
		if at := slices.IndexFunc(r.Accepted, func(seen checker.AcceptedRisk) bool { return seen.Risk == a.Risk }); at >= 0 {
			risk = r.Accepted[at]
		} else if r.Verdict == checker.Pass && r.Completeness == checker.Complete {
			risk.Seen = "no plan has needed it, so the line can go"
		}
		risk.Acceptance = a
		risks = append(risks, risk)
	}
	return risks
}

// KeepAccepted adds the risks that another report has needed. For each risk, the first plan that needed it stays.
func KeepAccepted(r, other *checker.Report) {
	for _, a := range other.Accepted {
		if !slices.ContainsFunc(r.Accepted, func(known checker.AcceptedRisk) bool { return known.Risk == a.Risk }) {
			r.Accepted = append(r.Accepted, a)
		}
	}
}
