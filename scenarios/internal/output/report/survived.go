package report

import (
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// survived names the kinds of fault that occurred in the run. If a plan went wrong and the test passed all the same, any of them
// may have been the cause, so they count only as tried.
func survived(r *checker.Report) []string {
	faults := faultsOfStore(r)
	if r.OfHandler() {
		faults = faultsInScenes(r.HandWritten)
	}
	switch {
	case faults == nil:
		return nil
	case r.ExcusesHarm():
		return []string{"tried: " + strings.Join(faults, ", ")}
	}
	return []string{"survived: " + strings.Join(faults, ", ")}
}

// faultsInScenes finds the kinds of fault by the titles of the scenes. That is enough, because a report lists a scene only if
// its log has shown the situation.
func faultsInScenes(titles []string) (names []string) {
	for _, fault := range []struct{ name, pattern string }{
		{"duplicates", `^the message came twice|^the same message was in the`},
		{"races", `^two workers received|another (one|consumer) got the message`},
		{"crashes", `^(a worker|the consumer|the relay) crashed`},
		{"shutdowns", `^the program shut down|was asked to end`},
		{"stalls", `^a (worker|consumer|job) stood still|^(a message|one of two relays) was slow`},
		{"failed effects", `^the (effect|handler) failed`},
		{"lost requests", `^the request .+ was lost$| to the database was lost$`},
		{"lost replies", `^the (reply to .+|ack of a publish) was lost$`},
		{"server errors", `^the (server|database) failed`},
		{"outages", `^an outage began|^the database was unreachable`},
		{"broker faults", `^a commit was refused|^an ack was lost|^the broker (refused|failed)`},
		{"late commits", `^two writers committed out of order`},
		{"a server crash", `^the (server|database) crashed`},
	} {
		if slices.ContainsFunc(titles, regexp.MustCompile(fault.pattern).MatchString) {
			names = append(names, fault.name)
		}
	}
	return names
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
	for _, fault := range namedClasses() {
		isHit := func(c checker.MatrixCell) bool {
			hasRun := c.NotTried == "" && c.Messages > 0
			return c.FaultClass == string(fault.class) && hasRun && c.Faults > 0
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
	if r.OfHandler() {
		return untestedCrash(r.Gaps)
	}
	if r.Scope == nil {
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
	case r.Scope.InProcess:
		return []string{"not tested, because the kit sees no server: " + strings.Join(names, ", ")}
	}
	return []string{"not tested on this server: " + strings.Join(names, ", ")}
}

// crashGap is how the report of a handler, a loop or a relay says that its server never crashed.
var crashGap = regexp.MustCompile(`^a crash of the (server|database)\b`)

func untestedCrash(gaps []string) []string {
	at := slices.IndexFunc(gaps, crashGap.MatchString)
	if at < 0 {
		return nil
	}
	return []string{"not checked: " + gaps[at]}
}
