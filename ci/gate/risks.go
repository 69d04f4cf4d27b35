package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// One harm can have several names: that of its cell in the table, and that of each risk which excuses it. A rule against a cell
// applies under all of them.

// atLeastOnce is the rule against the option of that name. No other rule applies to that option.
const atLeastOnce = "AtLeastOnce"

// excusingFact is a field of a store's contract that excuses a harm. As for atLeastOnce, only its own name forbids it.
type excusingFact struct {
	name   string
	stored string // how it begins in [checker.Report.Facts]
}

func excusingFacts() []excusingFact {
	return []excusingFact{
		{"CompletesByKey", "completes-by-key="},
		{"LosesOnCrash", "loses-on-crash="},
		{"WindowFromClaim", "window-from-claim="},
		{"Cap", "cap="},
	}
}

// holdsFor also counts a cap that the kit has measured. Otherwise a test would get around the rule by deleting its line.
func (f excusingFact) holdsFor(r *checker.Report) bool {
	isStated := slices.ContainsFunc(r.Facts, func(fact string) bool { return strings.HasPrefix(fact, f.stored) })
	isMeasuredCap := func(text string) bool { return strings.HasPrefix(text, "cap: the store forgot") }
	return isStated || (f.name == "Cap" && slices.ContainsFunc(r.Observed, isMeasuredCap))
}

func knownRisk(name string) error {
	ofQueue, _ := model.QueueLosesJob().Split()
	risks := append(model.Risks(), model.SilentLateComplete, model.CrashRepeatsEffect, model.Risk(ofQueue), atLeastOnce)
	for _, fact := range excusingFacts() {
		risks = append(risks, model.Risk(fact.name))
	}
	if slices.Contains(risks, model.Risk(name)) || cellNamed(name) != "" {
		return nil
	}
	return fmt.Errorf("unknown risk %.80q; the risks are %v, and harms with a cause, such as %s", name, risks, model.Doubled.After(model.StoreError))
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
	if slices.Contains(p.forbidden, atLeastOnce) && slices.Contains(r.Facts, checker.RepeatsAccepted) {
		objections = append(objections, fmt.Sprintf("states %s, but %s forbids it", atLeastOnce, p.source("forbid-risk", atLeastOnce)))
	}
	for _, fact := range excusingFacts() {
		if slices.Contains(p.forbidden, fact.name) && fact.holdsFor(r) {
			objections = append(objections, fmt.Sprintf("has a store with %s, but %s forbids it", fact.name, p.source("forbid-risk", fact.name)))
		}
	}
	return objections
}

// ruleAgainst returns the forbidden name that applies to a risk, whether a plan has needed that risk or not. It may be "".
func (p *policy) ruleAgainst(risk model.Risk) string {
	name, _ := risk.Split()
	for _, forbidden := range p.forbidden {
		overlapsRisk := func(cell model.Risk) bool { return overlap(cell, risk) }
		includesRisk := risk == model.SilentLateComplete && model.Risk(forbidden) == model.LateWorker
		if forbidden == name || includesRisk || slices.ContainsFunc(cellsOf(model.Risk(forbidden)), overlapsRisk) {
			return forbidden
		}
	}
	for _, cell := range excusedBy(model.Risk(name)) {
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

// cellsOf returns the cells that would excuse what a risk excuses, so that a test cannot get around a rule with them.
func cellsOf(risk model.Risk) []model.Risk {
	ofQueue, _ := model.QueueLosesJob().Split()
	switch risk {
	case model.LateWorker, model.SilentLateComplete:
		return []model.Risk{model.Doubled.After(model.ExpiredLease)}
	case model.CrashRepeatsEffect:
		return []model.Risk{model.Doubled.After(model.CrashedWorker)}
	case model.CrashBlocksMessage:
		return []model.Risk{model.Lost.After(model.CrashedWorker), model.Stuck.After(model.CrashedWorker)}
	case model.Risk(ofQueue):
		return []model.Risk{model.Lost.After(model.CrashedWorker)}
	}
	return []model.Risk{risk}
}

// excusedBy adds the cells that a risk only touches. A failed request can stop a worker where a crash does.
func excusedBy(risk model.Risk) []model.Risk {
	cells := cellsOf(risk)
	switch risk {
	case model.CrashRepeatsEffect:
		return append(cells, model.Doubled.After(model.StoreError))
	case model.CrashBlocksMessage:
		return append(cells, model.Lost.After(model.StoreError), model.Stuck.After(model.StoreError))
	}
	return cells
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

// invariantWeakenedBy returns the invariant whose violation a cell excuses. It is empty for any other risk.
func invariantWeakenedBy(risk model.Risk) string {
	harm, _ := risk.Cell()
	return string(map[model.Harm]model.InvariantID{
		model.Doubled: model.AtMostOneEffect,
		model.Lost:    model.NoLostEffect,
		model.Stuck:   model.EveryMessageEnds,
	}[harm])
}
