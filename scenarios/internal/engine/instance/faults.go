package instance

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// fault is one way to break a call at a stop. To add one, give it a name in package plan and a row in faults.
type fault struct {
	name      plan.Fault
	told      string // completes "When …"
	available func(*Stop) bool
	// Either the proxy breaks the request in this way, or inject does the work. [Call.At] returns the errors of effects.
	wire   proxy.Kind
	inject func(*Stop)
	event  deliverylog.Step // empty: the log shows only the consequences
	parks  bool             // the call stays at the stop
}

func faults() []fault {
	rows := []fault{
		{name: plan.Stall, told: "a worker stood still", available: anywhere, parks: true},
		{name: plan.Crash, told: "a worker crashed", available: anywhere, event: deliverylog.WorkerCrashed, inject: crash},
		{name: plan.ContextCancelled, told: "the program shut down", available: isDirect, event: deliverylog.ContextEnded, inject: shutDown},

		{name: plan.EffectRequestLost, told: "the effect failed", available: beforeEffect, event: deliverylog.EffectFails},
		{name: plan.HandlerFailed, told: "the handler failed", available: atPoint, event: deliverylog.EffectFails},
		{name: plan.EffectReplyLost, told: "the provider's reply was lost", available: beforeExternalEffect},
		{name: plan.Panic, told: "the effect panicked", available: canPanic, event: deliverylog.EffectPanics, inject: expectPanic},

		{name: plan.RequestLost, told: "a request was lost", available: overNetwork, wire: proxy.RequestLost, event: deliverylog.LostRequest},
		{name: plan.HalfRequest, told: "half a request was lost", available: overNetwork, wire: proxy.HalfRequest, event: deliverylog.LostRequest},
		{name: plan.BatchCut, told: "a pipeline was cut", available: overNetwork, wire: proxy.BatchCut, event: deliverylog.LostRequest},
		{name: plan.ReplyLost, told: "a reply was lost", available: overNetwork, wire: proxy.ReplyLost, event: deliverylog.LostReply},
		{name: plan.HalfReply, told: "half a reply was lost", available: overNetwork, wire: proxy.HalfReply, event: deliverylog.LostReply},
		{name: plan.ConnectionCut, told: "a connection was cut", available: overNetwork, wire: proxy.ConnectionCut, event: deliverylog.LostReply},
		{name: plan.ServerError, told: "the server returned an error", available: canFail, wire: proxy.ServerError, event: deliverylog.ServerError},
		{name: plan.Conflict, told: "a transaction met a conflict", available: canConflict, wire: proxy.Conflict, event: deliverylog.ServerError},

		{name: plan.Outage, told: "the server was unreachable", available: hasNetwork, event: deliverylog.NetworkBroken, inject: refuse},
		{name: plan.CutOff, told: "a worker was cut off", available: hasServer, event: deliverylog.NetworkBroken, parks: true}, // the gate loses its other requests
	}
	for _, name := range plan.NetworkFaults() {
		rows = append(rows, fault{name: name, told: "the network was bad (" + string(name) + ")", available: hasNetwork, event: deliverylog.NetworkBroken, inject: breakNetwork})
	}
	return rows
}

var faultTable = faults()

func rowOf(name plan.Fault) *fault {
	for i := range faultTable {
		if faultTable[i].name == name {
			return new(faultTable[i])
		}
	}
	return nil
}

// RequestFaults lists the faults that can happen at a statement and do not park the call.
func RequestFaults() (names []plan.Fault) {
	statement := &Stop{Call: &Call{Instance: &Instance{Proxy: new(proxy.Proxy)}}, Request: &proxy.Request{Protocol: proxy.Postgres}}
	for _, f := range faultTable {
		if !f.parks && f.available(statement) {
			names = append(names, f.name)
		}
	}
	return names
}

// Tell names a fault so that it completes "When …". It is empty if a call cannot have this fault.
func Tell(name plan.Fault) string {
	if row := rowOf(name); row != nil {
		return row.told
	}
	return ""
}

// Traces returns the events that show this fault. If the fault has happened, the log has one of them.
func Traces(name plan.Fault) []deliverylog.Step {
	row := rowOf(name)
	switch {
	case row == nil:
		return nil
	case name == plan.Stall:
		return []deliverylog.Step{deliverylog.StandsBefore, deliverylog.StandsAfter, deliverylog.LateRequest}
	case name == plan.EffectRequestLost: // an effect may be a request
		return []deliverylog.Step{row.event, deliverylog.ServerError}
	case name == plan.EffectReplyLost, row.event == deliverylog.LostReply:
		return []deliverylog.Step{deliverylog.LostReply, deliverylog.LostLastReply, deliverylog.Retried}
	default:
		return []deliverylog.Step{row.event}
	}
}

// Allows reports whether the fault can happen here.
func (s *Stop) Allows(name plan.Fault) bool {
	row := rowOf(name)
	return row != nil && row.available(s)
}

// injectFault injects a fault if it can happen here. It returns what the proxy has to do with the request.
func (s *Stop) injectFault(name plan.Fault) proxy.Kind {
	row := rowOf(name)
	if row == nil || !row.available(s) {
		return ""
	}
	s.Call.Instance.mu.Lock()
	s.Fault = name
	s.Call.Instance.mu.Unlock()
	s.SparedJobs = name == plan.Crash && s.mayCutOff()
	if name == s.timesOut && name == plan.ServerError {
		row.wire = proxy.StatementTimeout
	} else if name == s.timesOut {
		s.timeOutRequest()
	}
	if name == s.timesOut || (name == plan.ContextCancelled && s.Call.script.HasDeadline) {
		s.log(deliverylog.TimesOut, "")
	}
	switch {
	case row.wire != "" || row.event == "": // the reply shows whether it fired
	case row.event == deliverylog.NetworkBroken:
		s.log(row.event, string(name))
	case row.event == deliverylog.WorkerCrashed && s.Request != nil:
		s.log(row.event, "before "+s.requestName())
	case row.event == deliverylog.ContextEnded && s.Request != nil:
		s.log(row.event, deliverylog.DuringRequest+s.requestName())
	case s.Follows != nil:
		s.log(row.event, s.requestName())
	default:
		s.log(row.event, s.Name)
	}
	if s.SparedJobs {
		return s.cutOff()
	}
	if row.inject != nil {
		row.inject(s)
	}
	return row.wire
}

func anywhere(*Stop) bool       { return true }
func atRequest(s *Stop) bool    { return s.Request != nil }
func atPoint(s *Stop) bool      { return s.Request == nil }
func beforeEffect(s *Stop) bool { return s.Point == plan.BeforeEffect }
func hasServer(s *Stop) bool    { return s.Call.Instance.Proxy != nil }

// UsesFile reports whether one of the databases is a file.
func UsesFile(h *adapters.Harness) bool {
	return h != nil && slices.ContainsFunc(h.Data, func(d adapters.Data) bool { return d.IsFile })
}

// IsOnFile reports whether a request goes to a database in a file.
func (s *Stop) IsOnFile() bool {
	h := s.Call.Instance.harness
	return UsesFile(h) && s.Request.Server < len(h.Data) && h.Data[s.Request.Server].IsFile
}

func overNetwork(s *Stop) bool { return atRequest(s) && !s.IsOnFile() }

// hasNetwork is false beside a file, because a lasting fault hits all connections of the proxy.
func hasNetwork(s *Stop) bool { return hasServer(s) && !UsesFile(s.Call.Instance.harness) }

func beforeExternalEffect(s *Stop) bool { return beforeEffect(s) && s.External }
func canPanic(s *Stop) bool             { return beforeEffect(s) && s.recoverable }

// isDirect is false where a cancellation would race with the provider's answer.
func isDirect(s *Stop) bool { return !s.Relayed || beforeEffect(s) || s.LosesReply }

func canFail(s *Stop) bool {
	return atRequest(s) && s.Request.Role != proxy.Rollback && s.Request.Protocol != proxy.UnknownProtocol
}

func canConflict(s *Stop) bool { return canFail(s) && s.Request.Protocol != proxy.Redis }

func crash(s *Stop)    { s.Call.Instance.Kill() }
func shutDown(s *Stop) { s.Call.shutDown() }

func expectPanic(s *Stop) {
	s.Call.Instance.mu.Lock()
	defer s.Call.Instance.mu.Unlock()
	s.Call.panicked = true
}

func refuse(s *Stop) {
	i := s.Call.Instance
	i.Heal()
	i.Proxy.Refuse(true)
	i.healLater(s.Call, func() { i.Proxy.Refuse(i.IsDead()) })
}

// A bad network is slow enough to reorder workers, and fast enough for a short lease.
const (
	latency   = 10 * time.Millisecond
	bandwidth = 20_000 // bytes per second
)

func breakNetwork(s *Stop) {
	i := s.Call.Instance
	f := proxy.NetworkFault{Kind: proxy.Kind(s.Fault)}
	switch f.Kind {
	case proxy.Latency, proxy.SlowClose:
		f.Latency = latency
	case proxy.Bandwidth:
		f.Rate = bandwidth
	}
	i.Heal()
	if broken, err := i.Proxy.BreakNetwork(f); err == nil { // else the instance is closed
		i.healLater(s.Call, func() { broken.Heal() })
	}
}
