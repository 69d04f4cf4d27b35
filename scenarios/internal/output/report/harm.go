package report

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// This file finds what may have gone wrong in a run that passed.

// sawHarm reports whether a plan may have gone wrong although the run passed.
func sawHarm(r *checker.Report) bool {
	if len(r.Doubts)+len(r.Withdrawn)+len(r.Accepted)+len(r.Waivers) > 0 {
		return true
	}
	if slices.Contains(r.Facts, checker.RepeatsAccepted) && r.Counts.Unavoidable > 0 {
		return true
	}
	brokeUncheckedInvariant := slices.ContainsFunc(r.Unchecked, func(u checker.UncheckedInvariant) bool { return u.Broken > 0 })
	return brokeUncheckedInvariant || mayHaveLostData(r) || sawCap(r)
}

// neededRisk reports whether a message has passed only because the test accepts a risk.
func neededRisk(r *checker.Report) bool {
	return slices.ContainsFunc(r.Accepted, func(risk checker.AcceptedRisk) bool { return risk.Steps != "" })
}

// mayHaveLostData reports whether the contract lets a crash undo calls, and the test could cause one.
func mayHaveLostData(r *checker.Report) bool {
	if !hasFact(r, "loses-on-crash") {
		return false
	}
	if r.Scope == nil { // the replay of a plan does not say which faults its server can have
		return true
	}
	endsServer := []plan.FaultClass{plan.ClassServerCrash, plan.ClassServerRestart, plan.ClassFailover}
	return slices.ContainsFunc(endsServer, func(class plan.FaultClass) bool { return slices.Contains(r.Scope.FaultClasses, string(class)) })
}

// observedCap begins the observation that a store has a cap which the test does not state.
const observedCap = "cap: the store forgot"

func sawCap(r *checker.Report) bool {
	return slices.ContainsFunc(r.Observed, func(text string) bool { return strings.HasPrefix(text, observedCap) })
}

// hasFact reports whether the store's contract sets the fact, to any value.
func hasFact(r *checker.Report, name string) bool {
	return slices.ContainsFunc(r.Facts, func(fact string) bool { return strings.HasPrefix(fact, name+"=") })
}
