package main

import (
	"slices"

	"github.com/effectonce/effectonce/model"
)

// ruleAgainst returns the forbidden name that applies to a risk, or "".
func (p *policy) ruleAgainst(risk model.Risk) string {
	name, _ := risk.Split()
	for _, forbidden := range p.forbidden {
		overlapsRisk := func(cell model.Risk) bool { return overlap(cell, risk) }
		includesRisk := risk == model.SilentLateComplete && model.Risk(forbidden) == model.LateWorker
		if forbidden == name || includesRisk || slices.ContainsFunc(cellsOf(model.Risk(forbidden)), overlapsRisk) {
			return forbidden
		}
	}
	return ""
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
