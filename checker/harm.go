package checker

import (
	"slices"
	"strings"
)

// This file finds what may have gone wrong in a run that passed.

// neededRisk reports whether a message has passed only because the test accepts a risk.
func neededRisk(r *Report) bool {
	return slices.ContainsFunc(r.Accepted, func(risk AcceptedRisk) bool { return risk.Steps != "" })
}

// mayHaveLostData reports whether the contract lets a crash undo calls, and the test could cause one.
func mayHaveLostData(r *Report) bool {
	if !hasFact(r, "loses-on-crash") {
		return false
	}
	if r.Scope == nil { // the replay of a plan does not say which faults its server can have
		return true
	}
	endsServer := []string{"server-crash", "server-restart", "failover"}
	return slices.ContainsFunc(endsServer, func(class string) bool { return slices.Contains(r.Scope.FaultClasses, class) })
}

// hasFact reports whether the store's contract sets the fact, to any value.
func hasFact(r *Report, name string) bool {
	return slices.ContainsFunc(r.Facts, func(fact string) bool { return strings.HasPrefix(fact, name+"=") })
}
