package report

import (
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// survived names the kinds of trouble that the run has shown. If a plan went wrong and the test passed all the same, any of them
// may have been the cause, so they count only as tried.
func survived(r *checker.Report) []string {
	troubles := troublesOfStore(r)
	if r.OfHandler() {
		troubles = troublesInScenes(r.HandWritten)
	}
	switch {
	case troubles == nil:
		return nil
	case sawHarm(r):
		return []string{"tried: " + strings.Join(troubles, ", ")}
	}
	return []string{"survived: " + strings.Join(troubles, ", ")}
}

// troublesInScenes goes by the titles. A report lists a scene only if its log has shown the situation.
func troublesInScenes(titles []string) (names []string) {
	for _, trouble := range []struct{ name, pattern string }{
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
		if slices.ContainsFunc(titles, regexp.MustCompile(trouble.pattern).MatchString) {
			names = append(names, trouble.name)
		}
	}
	return names
}

// troublesOfStore leaves out the class of handler errors, which may have run without a failed effect.
func troublesOfStore(r *checker.Report) (names []string) {
	isSearched := r.Search != nil && r.Search.Completed != nil
	if isSearched || r.Lockstep != nil && r.Lockstep.Overlaps > 0 {
		names = append(names, "races")
	}
	if r.Counts.Takeovers > 0 {
		names = append(names, "takeovers")
	}
	for _, trouble := range troublesByClass() {
		isHit := func(c checker.MatrixCell) bool {
			return c.FaultClass == string(trouble.class) && c.NotTried == "" && c.Messages > 0 && c.Faults > 0
		}
		if slices.ContainsFunc(r.Matrix, isHit) {
			names = append(names, trouble.name)
		}
	}
	return names
}

// classTrouble is the plain name of a fault class.
type classTrouble struct {
	name  string
	class plan.FaultClass
}

func troublesByClass() []classTrouble {
	return []classTrouble{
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

// outOfReach names the faults that the test could not cause on its server. The pass is complete without them.
func outOfReach(r *checker.Report) []string {
	if r.OfHandler() {
		return crashOutOfReach(r.Gaps)
	}
	if r.Scope == nil {
		return nil
	}
	var names []string
	for _, trouble := range troublesByClass() {
		needsServer := trouble.class.OfServer() || trouble.class == plan.ClassNetwork
		if needsServer && !slices.Contains(r.Scope.FaultClasses, string(trouble.class)) {
			names = append(names, trouble.name)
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

func crashOutOfReach(gaps []string) []string {
	at := slices.IndexFunc(gaps, crashGap.MatchString)
	if at < 0 {
		return nil
	}
	return []string{"not checked: " + gaps[at]}
}
