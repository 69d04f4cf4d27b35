package report

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// untestedFaults names the faults that the test could not cause on its server. The pass is complete without them.
func untestedFaults(r *checker.Report) []string {
	if r.OfHandler() || r.Scope == nil {
		return nil
	}
	var names []string
	for _, class := range plan.FaultClasses() {
		needsServer := class.OfServer() || class == plan.ClassNetwork
		if needsServer && !slices.Contains(r.Scope.FaultClasses, string(class)) {
			names = append(names, class.Faults())
		}
	}
	switch {
	case names == nil:
		return nil
	case r.Scope.OnFile && r.Scope.InProcess:
		return []string{"not tried: a second process on the file, a crash inside a call, a power cut"}
	case r.Scope.OnFile:
		return []string{"not tried on a file: a power cut"}
	case r.Scope.InProcess:
		return []string{"not tried, because the kit sees no server: broken statements or requests, " + strings.Join(names, ", ")}
	}
	return []string{"not tried on this server: " + strings.Join(names, ", ")}
}
