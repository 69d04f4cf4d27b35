package target

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// FaultClasses lists the classes of faults that can be tried.
func (p Profile) FaultClasses() []plan.FaultClass {
	var available []plan.FaultClass
	for _, c := range plan.FaultClasses() {
		if p.WhyNotTried(c) == "" {
			available = append(available, c)
		}
	}
	return available
}

// Restarts reports whether a plan can kill and restart the server, or reopen an embedded store.
func (p Profile) Restarts() bool {
	return p.WhyNotTried(plan.ClassServerCrash) == "" || !p.HasServer && p.WhyNotTried(plan.ClassServerRestart) == ""
}

// WhyNotTried returns the reason why a class of faults cannot be tried. It is empty if the class can be tried.
func (p Profile) WhyNotTried(c plan.FaultClass) string {
	server := &p.serverControl
	switch {
	case p.OnFile && (c == plan.ClassNetwork || c.OfServer()):
		return "a file has no network and no server"
	case c == plan.ClassNetwork && !p.HasServer:
		return "the store runs in the test process, without a network"
	case c.OfServer() && !p.HasServer && (server.Restart == nil || c != plan.ClassServerCrash && c != plan.ClassServerRestart):
		return "the store runs in the test process, without a server"
	case c == plan.ClassEffect && p.OneCall != "":
		return "the effect needs no request of its own that could be lost"
	case c == plan.ClassWindow && p.Contract.Retention == model.ByItself:
		return "these faults move the cut-off of Prune, but the records end by their TTL"
	case c == plan.ClassWindow && !p.Prunes:
		return "the test calls no Prune"
	case c == plan.ClassWindow && p.RealTime, c == plan.ClassClock && p.RealTime:
		return "without " + p.SkipsBy() + " the kit would have to wait in real time"
	case c == plan.ClassServerCrash && (server.Kill == nil || server.Restart == nil):
		return "needs Server.Kill and Server.Restart"
	case c == plan.ClassServerPause && (server.Pause == nil || server.Resume == nil):
		return "needs Server.Pause and Server.Resume"
	case c == plan.ClassServerRestart && (server.Stop == nil || server.Restart == nil):
		return "needs Server.Stop and Server.Restart"
	case c == plan.ClassConnections && server.Starve == nil:
		return "needs Server.Starve"
	case c == plan.ClassFailover && (server.Lag == nil || server.Failover == nil || server.Restore == nil):
		return "needs Server.Lag, Server.Failover and Server.Restore"
	}
	return ""
}
