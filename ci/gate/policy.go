package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
)

// outcome is the result for one report or for all of them. Its value is the exit code, apart from notChecked.
type outcome int

const (
	pass outcome = iota
	violated
	unusable
	undecided
	inconclusive
	notChecked // a promised invariant; it has the exit code of violated, because no further run would change it
)

func (o outcome) exitCode() outcome {
	if o == notChecked {
		return violated
	}
	return o
}

func (o outcome) String() string {
	return [...]string{"pass", "violated", "unusable", "undecided", "inconclusive", "not checked"}[o]
}

// worse picks the exit code if several apply. The summary lists all outcomes. The order, worst first:
//   - violated: a violation is proved, whatever a missing report would say. A script that retries on exit code 2 must not
//     hide it.
//   - notChecked
//   - unusable: the report could contain anything.
//   - undecided: the checker may have missed a violation.
//   - inconclusive
func worse(a, b outcome) outcome {
	weight := func(o outcome) int {
		return slices.Index([]outcome{pass, inconclusive, undecided, unusable, notChecked, violated}, o)
	}
	if weight(b) > weight(a) {
		return b
	}
	return a
}

// defaultMinPlans makes the gate fail if EFFECTONCE_PLAN or EFFECTONCE_HISTORY was left set by mistake. Such a run has
// only one plan, and it passes without reaching any required situation.
const defaultMinPlans = 2

// policy holds the rules for reports. The zero value requires no store and no number of plans, and allows no waiver.
type policy struct {
	require   []string
	minPlans  int
	complete  bool
	allowed   []string // invariants that may be waived
	promised  []string // invariants that must be checked, and that no test may give up
	forbidden []string // risks that no test may accept

	forbidsSkips bool

	lines   map[string]string // where the policy file has each rule
	written []policyLine      // the rules of that file, in its order
	expired []string          // the waivers of the file whose end date has passed
	unused  []string          // a sentence for each file, line or value that the command line has turned off
}

func (p *policy) validate() error {
	for _, name := range slices.Concat(p.allowed, p.promised) {
		if err := knownInvariant(name); err != nil {
			return err
		}
	}
	for _, name := range p.forbidden {
		if err := knownRisk(name); err != nil {
			return err
		}
	}
	if p.minPlans < 0 {
		return fmt.Errorf("-min-plans %d is negative", p.minPlans)
	}
	return nil
}

func knownInvariant(name string) error {
	var all []string
	for _, i := range model.Invariants() {
		all = append(all, string(i.ID))
	}
	if slices.Contains(all, name) {
		return nil
	}
	return fmt.Errorf("unknown invariant %q; the invariants are %s", name, strings.Join(all, ", "))
}

// row is one report with its result.
type row struct {
	path       string
	report     checker.Report
	running    []string // the plans that ran when the process died
	waivers    []checker.Waiver
	outcome    outcome
	objections []string // the rules that it breaks
	remarks    []string // in Markdown; see [policy.remarksOnPromises]
	shards     int      // see [input.shards]
	failed     []row    // see [input.failed]
	repeats    []row    // see [foldFailures]
	isOutdated bool     // see [input.isOutdated]
}

// result is the content of the summary.
type result struct {
	outcome  outcome
	rows     []row
	unusable []string // missing and unreadable reports, with the reason
	expired  []string // see [policy.expired]
	unused   []string // see [policy.unused]

	skips          skips
	forbiddenSkips []string // a sentence for each skip, if the rules forbid them

	baseline *comparison // nil: none was asked for
}

func (p *policy) judge(inputs []input, skipped skips) result {
	all := result{expired: p.expired, unused: p.unused, skips: skipped, unusable: slices.Clone(skipped.unreadable)}
	for _, in := range inputs {
		if in.err != nil {
			all.unusable = append(all.unusable, in.path+": "+in.err.Error())
			continue
		}
		all.rows = append(all.rows, p.row(in))
	}
	hasReport := func(name string) bool {
		return slices.ContainsFunc(all.rows, func(r row) bool { return r.report.Store == name && !r.isOutdated })
	}
	for _, value := range p.require {
		for _, name := range p.missing(value, hasReport) {
			all.unusable = append(all.unusable, fmt.Sprintf("store %q has no report, but %s asks for one; %s", name, p.source("require", value), all.adviceFor(name)))
		}
	}
	if p.forbidsSkips {
		for _, s := range skipped.tests {
			const format = "%s was skipped, but %s forbids that. To allow it, use -forbid-skips=false or the policy line allow-skips"
			all.forbiddenSkips = append(all.forbiddenSkips, fmt.Sprintf(format, s.name(), p.source("forbid-skips", "")))
		}
	}
	for i := range all.rows {
		all.outcome = worse(all.outcome, all.rows[i].outcome)
	}
	if all.countUnusable() > 0 {
		all.outcome = worse(all.outcome, unusable)
	}
	return all
}

func (r *result) countUnusable() int {
	return len(r.unusable) + len(r.expired) + len(r.forbiddenSkips)
}

// adviceFor says what to do if a store is missing.
func (r *result) adviceFor(store string) string {
	if slices.ContainsFunc(r.rows, func(w row) bool { return w.report.Store == store }) {
		return "its test was skipped, and the report of an earlier run does not count"
	}
	if r.skips.cover(sameTest{test: store}) { // a store has the name of its test by default
		return "its test was skipped"
	}
	var names []string
	for i := range r.rows {
		if !r.rows[i].isOutdated {
			names = wording.AppendNew(names, strconv.Quote(r.rows[i].report.Store))
		}
	}
	if len(names) == 0 {
		return "run its test"
	}
	return "run its test, or use a name that the reports have: " + strings.Join(names, ", ")
}

func (p *policy) row(in input) row {
	r := row{path: in.path, report: in.report, running: in.running, waivers: in.report.Waivers, outcome: outcomeOf(in.report.Verdict), shards: in.shards}
	r.isOutdated = in.isOutdated
	r.remarks = p.remarksOnPromises(&in.report)
	r.report.Assess() // from its counts, whatever it says of itself
	for _, shard := range in.failed {
		r.failed = append(r.failed, row{path: shard.path, report: shard.report, running: shard.running})
	}
	object := func(o outcome, format string, args ...any) {
		r.outcome = worse(r.outcome, o)
		r.objections = append(r.objections, fmt.Sprintf(format, args...))
	}
	// The author of a store can turn a failure into a pass with a waiver. So the gate must allow each waiver, too.
	for _, w := range r.waivers {
		if !slices.Contains(p.allowed, string(w.Invariant)) {
			object(violated, "has a waiver for %s, but %s does not list it", w.Invariant, p.source("allow-waiver", ""))
		}
	}
	for _, objection := range p.forbiddenRisksIn(&r.report) {
		object(violated, "%s", objection)
	}
	for _, name := range p.promised {
		for _, reason := range reasonsAgainst(model.InvariantID(name), &r.report) {
			object(violated, "%s, but %s requires %s", reason, p.source("promised", name), name)
		}
	}
	for _, c := range r.report.Unchecked {
		if slices.Contains(p.promised, string(c.Invariant)) && r.report.Verdict != checker.Violated { // that run has ended early
			const format = "was not checked for %s, but %s requires it: %s. Change that, or promise only the invariants that are checked"
			object(notChecked, format, c.Invariant, p.source("promised", string(c.Invariant)), c.Why)
		}
	}
	if r.report.Verdict != checker.Pass {
		return r // a failed run stops early, so its counts do not matter
	}
	if counts := r.report.Counts; counts.Distinct < p.minPlans {
		object(inconclusive, "ran %d distinct plans, but %s requires %d", counts.Distinct, p.source("min-plans", ""), p.minPlans)
	} else if counts.Operations == 0 {
		object(inconclusive, "ran no operation")
	}
	const toAllow = ". To allow it, use -complete=false or the policy line allow-partial"
	if p.complete && r.report.Completeness == checker.Partial {
		object(inconclusive, "is a partial pass, but %s demands a complete one"+toAllow, p.source("complete", ""))
	} else if p.complete && r.report.Scope == nil {
		object(inconclusive, "does not show that its pass is complete, which %s demands; only a whole run with this release can"+toAllow, p.source("complete", ""))
	}
	return r
}

func outcomeOf(v checker.Verdict) outcome {
	switch v {
	case checker.Pass:
		return pass
	case checker.Violated:
		return violated
	case checker.Undecided:
		return undecided
	case checker.Inconclusive:
		return inconclusive
	}
	panic(fmt.Sprintf("gate: unknown verdict %q", v))
}
