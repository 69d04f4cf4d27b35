package report

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// survived names the kinds of fault that occurred in the run. If a plan went wrong and the test passed all the same, any of them
// may have been the cause, so they count only as tried.
func survived(r *checker.Report) []string {
	if r.OfHandler() {
		return nil // its table has them
	}
	faults := faultsOfStore(r)
	switch {
	case faults == nil:
		return nil
	case r.ExcusesHarm():
		return []string{"tried: " + strings.Join(faults, ", ")}
	}
	return []string{"survived: " + strings.Join(faults, ", ")}
}

// faultsOfStore finds the kinds of fault in the report of a store. It leaves out the class of handler errors, because that class
// may have run without a failed effect.
func faultsOfStore(r *checker.Report) (names []string) {
	isSearched := r.Search != nil && r.Search.Completed != nil
	hasOverlapped := r.Lockstep != nil && r.Lockstep.Overlaps > 0
	if isSearched || hasOverlapped {
		names = append(names, "races")
	}
	if r.Counts.Takeovers > 0 {
		names = append(names, "takeovers")
	}
	if r.Scope != nil && r.Scope.OnFile && r.Reached[target.RequestBroken] > 0 {
		names = append(names, "failed statements")
	}
	for _, fault := range namedClasses() {
		isHit := func(c checker.MatrixCell) bool {
			hasRun := c.NotTried == "" && c.Messages > 0
			return c.FaultClass == string(fault.class) && hasRun && c.Faults > 0
		}
		hasNoNetwork := r.Scope != nil && (r.Scope.InProcess || r.Scope.OnFile)
		if fault.class == plan.ClassRequest && hasNoNetwork {
			fault.name = "answers that a worker missed"
		}
		if slices.ContainsFunc(r.Matrix, isHit) {
			names = append(names, fault.name)
		}
	}
	return names
}

// namedClass is a fault class with its name in the summary.
type namedClass struct {
	name  string
	class plan.FaultClass
}

func namedClasses() []namedClass {
	return []namedClass{
		{"redeliveries", plan.ClassBroker},
		{"worker crashes", plan.ClassWorkerCrash},
		{"stalls", plan.ClassStalledWorker},
		{"lost requests or replies", plan.ClassRequest},
		{"wrong clocks", plan.ClassClock},
		{"bad networks", plan.ClassNetwork},
		{"server crashes", plan.ClassServerCrash},
		{"server pauses", plan.ClassServerPause},
		{"server restarts", plan.ClassServerRestart},
		{"connection limits", plan.ClassConnections},
		{"failovers", plan.ClassFailover},
	}
}

// untestedFaults names the faults that the test could not cause on its server. The pass is complete without them.
func untestedFaults(r *checker.Report) []string {
	if r.OfHandler() || r.Scope == nil {
		return nil
	}
	var names []string
	for _, fault := range namedClasses() {
		needsServer := fault.class.OfServer() || fault.class == plan.ClassNetwork
		if needsServer && !slices.Contains(r.Scope.FaultClasses, string(fault.class)) {
			names = append(names, fault.name)
		}
	}
	switch {
	case names == nil:
		return nil
	case r.Scope.OnFile && r.Scope.InProcess:
		return []string{"not tested: a second process on the file, a crash inside a call, a power cut"}
	case r.Scope.OnFile:
		return []string{"not tested on a file: a power cut"}
	case r.Scope.InProcess:
		return []string{"not tested, because the kit sees no server: broken statements or requests, " + strings.Join(names, ", ")}
	}
	return []string{"not tested on this server: " + strings.Join(names, ", ")}
}
