package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// One harm can have several names: that of its cell in the table, and that of each risk which excuses it. A rule against a cell
// applies under all of them.

func knownRisk(name string) error {
	isInvariant := func(name string) bool { return knownInvariant(name) == nil } // -allow-waiver is the rule for a waiver
	risks := slices.DeleteFunc(slices.Sorted(maps.Keys(harmsByName())), isInvariant)
	for _, fact := range checker.ServiceFacts() {
		risks = append(risks, string(fact))
	}
	if slices.Contains(risks, name) || cellNamed(name) != "" {
		return nil
	}
	return fmt.Errorf("unknown risk %.80q; the risks are %v, and harms with a cause, such as %s", name, risks, model.Lost.After(model.StoreError))
}

// cellNamed reads the name of a cell, with its causes in any order. It returns "" for any other name.
func cellNamed(name string) model.Risk {
	for _, harm := range []model.Harm{model.Doubled, model.Lost, model.Stuck} {
		rest, hasHarm := strings.CutPrefix(name, string(harm.After()))
		if !hasHarm {
			continue
		}
		var causes []model.Cause
		for cause := range strings.SplitSeq(rest, "And") {
			if !slices.Contains(model.Causes(), model.Cause(cause)) {
				return ""
			}
			causes = append(causes, model.Cause(cause))
		}
		return harm.After(causes...)
	}
	return ""
}

// forbiddenRisksIn returns an objection for each risk of a report that a rule forbids.
func (p *policy) forbiddenRisksIn(r *checker.Report) (objections []string) {
	for _, a := range r.Accepted {
		name := p.ruleAgainst(a.Risk)
		if name == "" && a.Risk == model.LateWorker && !r.OfHandler() { // there it includes the narrower risk
			name = p.ruleAgainst(model.SilentLateComplete)
		}
		if name != "" {
			objections = append(objections, fmt.Sprintf("accepts the risk %s, but %s forbids it", a.Risk, p.source("forbid-risk", name)))
			continue
		}
		for _, row := range r.Table {
			name := p.ruleAgainstCell(cellOf(row))
			if name != "" && row.Accepted.Risk == a.Risk {
				const format = "accepts the risk %s, which has excused %s when %s, but %s forbids %s"
				objections = append(objections, fmt.Sprintf(format, a.Risk, row.Result, row.When, p.source("forbid-risk", name), name))
			}
		}
	}
	states := func(name, line string) { // only its own name forbids a fact
		if slices.Contains(p.forbidden, name) {
			objections = append(objections, fmt.Sprintf("states %s, but %s forbids it", line, p.source("forbid-risk", name)))
		}
	}
	for _, name := range factsOf(r) {
		states(name, name)
	}
	for _, fact := range r.Stated {
		states(string(fact.Name), fact.Line)
	}
	return objections
}

// ruleAgainst returns the forbidden name that applies to a risk, whether a plan has needed that risk or not. It may be "".
func (p *policy) ruleAgainst(risk model.Risk) string {
	name, _ := risk.Split()
	for _, forbidden := range p.forbidden {
		overlapsRisk := func(cell model.Risk) bool { return overlap(cell, risk) }
		includesRisk := risk == model.SilentLateComplete && model.Risk(forbidden) == model.LateWorker
		if forbidden == name || includesRisk || slices.ContainsFunc(harmsOf(model.Risk(forbidden)).cells, overlapsRisk) {
			return forbidden
		}
	}
	excused := harmsOf(risk)
	for _, cell := range slices.Concat(excused.cells, excused.touched) {
		if forbidden := p.ruleAgainstCell(cell); forbidden != "" {
			return forbidden
		}
	}
	return ""
}

// ruleAgainstCell returns the name of a forbidden cell that overlaps this one, or "".
func (p *policy) ruleAgainstCell(cell model.Risk) string {
	for _, forbidden := range p.forbidden {
		if overlap(cellNamed(forbidden), cell) {
			return forbidden
		}
	}
	return ""
}

func cellOf(row checker.Row) model.Risk {
	if row.Cell != "" {
		return row.Cell
	}
	return cellOfOldRow(row)
}

// overlap reports whether two risks are cells with the same harm, and one has all causes of the other.
func overlap(a, b model.Risk) bool {
	harm, causes := a.Cell()
	otherHarm, otherCauses := b.Cell()
	if harm == "" || harm != otherHarm {
		return false
	}
	both := harm.After(slices.Concat(causes, otherCauses)...)
	return both == a || both == b
}
