package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// harms is what a test allows under one name. The rules -promised and -forbid-risk both read it.
type harms struct {
	cells   []model.Risk        // the cells that would excuse the same
	touched []model.Risk        // the cells that it excuses in part; a failed request can stop a worker where a crash does
	givesUp []model.InvariantID // apart from those of the cells
	fact    string              // how the name begins in [checker.Report.Facts], if it is there
}

const atLeastOnce = "AtLeastOnce"

// harmsByName has the named risks, the options and facts that allow a harm, and the invariants whose waiver also excuses another one.
// Package model has the rules that each row sums up.
func harmsByName() map[string]harms {
	type cells = []model.Risk
	type invariants = []model.InvariantID
	late := cells{model.Doubled.After(model.ExpiredLease)}
	lostDone := invariants{model.DoneStaysDone, model.RememberedInWindow, model.AtMostOneEffect}
	lostClaim := invariants{model.ExclusiveClaim, model.NoEarlySteal}
	lostRecord := slices.Concat(lostDone, lostClaim)
	lostData := slices.Concat(lostRecord, invariants{model.SurvivesRestart, model.StaleClaimRefused, model.NoLostEffect, model.BalanceKept})
	return map[string]harms{
		"LateWorker":           {cells: late, givesUp: slices.Concat(lostDone, invariants{model.ExclusiveClaim, model.StaleClaimRefused})},
		"SilentLateComplete":   {cells: late},
		"ReleaseAfterComplete": {givesUp: lostDone},
		"CrashRepeatsEffect":   {cells: cells{model.Doubled.After(model.CrashedWorker)}, touched: cells{model.Doubled.After(model.StoreError)}},
		"QueueLosesJob":        {cells: cells{model.Lost.After(model.CrashedWorker)}},
		"CrashBlocksMessage": {
			cells:   cells{model.Lost.After(model.CrashedWorker), model.Stuck.After(model.CrashedWorker)},
			touched: cells{model.Lost.After(model.StoreError), model.Stuck.After(model.StoreError)},
		},
		"DoubledAfterStoreError": {givesUp: invariants{model.ExclusiveClaim, model.DoneStaysDone}}, // a store that fails open

		atLeastOnce:       {fact: checker.RepeatsAccepted, givesUp: invariants{model.AtMostOneEffect}},
		"CompletesByKey":  {fact: "completes-by-key=", givesUp: invariants{model.StaleClaimRefused}},
		"LosesOnCrash":    {fact: "loses-on-crash=", givesUp: lostData},
		"Cap":             {fact: "cap=", givesUp: lostRecord},
		"PurgesFailed":    {fact: "purges-failed=", givesUp: invariants{model.PruneOnlyOldDone}},
		"WindowFromClaim": {fact: "window-from-claim=", givesUp: slices.Concat(lostClaim, invariants{model.RememberedInWindow, model.PruneOnlyOldDone})},

		"SurvivesRestart":     {givesUp: lostData},
		"PruneOnlyOldDone":    {givesUp: lostRecord},
		"DoneStaysDone":       {givesUp: lostDone},
		"RememberedInWindow":  {givesUp: lostDone},
		"ExclusiveClaim":      {givesUp: invariants{model.NoEarlySteal}},
		"NoEarlySteal":        {givesUp: invariants{model.ExclusiveClaim}},
		"TakeoverAfterExpiry": {givesUp: invariants{model.EveryMessageEnds}},
		"EveryCallReturns":    {givesUp: invariants{model.EveryMessageEnds}},
	}
}

// harmsOf also knows each cell, and a risk with its arguments.
func harmsOf(risk model.Risk) harms {
	name, _ := risk.Split()
	h := harmsByName()[name]
	if harm, _ := risk.Cell(); harm != "" {
		h.cells = []model.Risk{risk}
	}
	return h
}

// factsOf returns the names in [harmsByName] that a report has as facts. A cap that the kit has measured counts, too. Otherwise a
// test would get around the rules by deleting its line.
func factsOf(r *checker.Report) (names []string) {
	for name, h := range harmsByName() {
		isFact := func(fact string) bool { return h.fact != "" && strings.HasPrefix(fact, h.fact) }
		isMeasured := name == "Cap" && r.HasUnstatedCap
		if slices.ContainsFunc(r.Facts, isFact) || isMeasured {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func invariantOf(harm model.Harm) model.InvariantID {
	return map[model.Harm]model.InvariantID{model.Doubled: model.AtMostOneEffect, model.Lost: model.NoLostEffect, model.Stuck: model.EveryMessageEnds}[harm]
}

// reasonsAgainst says how a test has given up an invariant: by allowing its harm, or else by counting it.
func reasonsAgainst(id model.InvariantID, r *checker.Report) (reasons []string) {
	isOfDeliveries := slices.Contains([]model.InvariantID{model.AtMostOneEffect, model.NoLostEffect, model.EveryMessageEnds}, id)
	if isExempt(id, r) || (r.OfHandler() && !isOfDeliveries) {
		return nil
	}
	// A store that commits no effect loses none with its data. The work only runs again.
	losesOnlyRecords := id == model.NoLostEffect && !slices.Contains(r.Checked(), model.AtMostOneEffect)
	allows := func(name model.Risk, format string) {
		h := harmsOf(name)
		isOfCell := slices.ContainsFunc(h.cells, func(cell model.Risk) bool {
			harm, _ := cell.Cell()
			return invariantOf(harm) == id
		})
		if isOfCell || (slices.Contains(h.givesUp, id) && !losesOnlyRecords) {
			reasons = append(reasons, fmt.Sprintf(format, name))
		}
	}
	for _, a := range r.Accepted {
		allows(a.Risk, "accepts the risk %s")
	}
	for _, name := range factsOf(r) {
		allows(model.Risk(name), "states %s")
	}
	for _, w := range r.Waivers {
		allows(model.Risk(w.Invariant), "has a waiver for %s")
	}
	if reasons != nil || r.Verdict == checker.Violated {
		return reasons
	}
	// AtMostOneEffect ends with the dedup window. A store's repeats in effect modes without a guarantee are only in its matrix.
	if repeats := r.Counts.Unavoidable - r.Counts.LateRepeated; id == model.AtMostOneEffect && repeats > 0 {
		reasons = append(reasons, fmt.Sprintf("has counted repeated effects (%d)", repeats))
	}
	if id == model.NoLostEffect && r.Counts.Dropped > 0 {
		reasons = append(reasons, fmt.Sprintf("has dropped messages under SkipsPoison (%d)", r.Counts.Dropped))
	}
	for _, row := range r.Table {
		if invariantOf(model.Harm(row.Result)) == id {
			reasons = append(reasons, fmt.Sprintf("has seen %s when %s", row.Result, row.When))
		}
	}
	return reasons
}

// isExempt is true for the repeats of a relay, because its consumers drop them by the event's id.
func isExempt(id model.InvariantID, r *checker.Report) bool {
	return id == model.AtMostOneEffect && r.Scenario == "relay"
}
