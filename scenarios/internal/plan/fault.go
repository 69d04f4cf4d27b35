package plan

import (
	"slices"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model/history"
)

// Fault names something that is broken on purpose. Plans, histories and reports use the same name.
type Fault string

// Faults of one call.
const (
	NoFault     Fault = ""
	Unseen      Fault = history.UnseenAnswer // the store answers, but the worker acts as if the answer was lost
	CrashBefore Fault = "crash-before"       // the worker crashes before it makes the call
	CrashAfter  Fault = "crash-after"        // the worker crashes right after the answer and forgets it
	CrashWithin Fault = "crash-within"       // the worker crashes in the middle of the call, at Step.Request
)

// Faults of one request of a call. The worker's proxy injects them, under the same names.
const (
	RequestLost   = Fault(proxy.RequestLost)   // the server receives nothing
	ReplyLost     = Fault(proxy.ReplyLost)     // the server executes the request, the client sees its connection end
	HalfRequest   = Fault(proxy.HalfRequest)   // the server receives a part that it cannot execute
	HalfReply     = Fault(proxy.HalfReply)     // the server executes the request, the client receives a useless part of the reply
	ConnectionCut = Fault(proxy.ConnectionCut) // the server receives the request and loses the connection at once: it may execute it or not
	BatchCut      = Fault(proxy.BatchCut)      // the server receives only the first of several pipelined commands, or the first Step.Commands
)

// Faults at a request or a point of a call. Package instance injects them.
const (
	ServerError       = Fault(proxy.ServerError) // the server fails the request with a transient error
	Conflict          = Fault(proxy.Conflict)    // the server reports a serialization failure or a deadlock
	Outage      Fault = "outage"                 // the server refuses the worker's connections for longer than its driver retries
	CutOff      Fault = "cut-off"                // the worker stands still, and its heartbeat cannot reach the server
	Panic       Fault = "panic"                  // the effect panics
)

// Faults of one delivery in the chaos tier. They happen at Step.Point of the handling.
const (
	AckLost           Fault = "ack-lost"
	Duplicated        Fault = "duplicated"             // Step.Rounds copies are delivered at the same time
	Redelivered       Fault = "redelivered"            // delivered again, Step.By after its acknowledgement
	Crash             Fault = "crash"                  // the worker crashes between two calls
	Stall             Fault = "stall"                  // the worker stands still for Step.Rounds rounds, then continues
	ContextCancelled  Fault = history.ContextCancelled // the context of the next call ends before the call
	HandlerFailed     Fault = "handler-failed"
	Poisoned          Fault = "poisoned" // the handler fails at every delivery until it is repaired
	EffectRequestLost Fault = "effect-request-lost"
	EffectReplyLost   Fault = "effect-reply-lost"
)

// Faults of the environment in the chaos tier. The kinds of bad networks, [proxy.NetworkKinds], belong to them, too.
const (
	ServerKilled         Fault = "server-killed"
	ServerPaused         Fault = "server-paused"
	ServerStopped        Fault = "server-stopped"
	ConnectionsExhausted Fault = "connections-exhausted"
	ServerFailedOver     Fault = "server-failed-over" // to a replica that lags behind
	ClockSkewed          Fault = "clock-skewed"       // one worker's clock is off by Step.By
	ClockFrozen          Fault = "clock-frozen"       // one worker's clock stands still
	ClockJumped          Fault = "clock-jumped"       // the time moves by Step.By for all workers
	PruneRuns            Fault = "prune-runs"         // one worker prunes while the others work
	Reordered            Fault = "reordered"          // the broker delivers the newest message first
)

// Faults of a consume loop. Each hangs on a message, whoever reads it.
const (
	CrashOncePassed  Fault = "crash-once-passed" // the handler stands still until a commit passes its message, then its instance crashes
	SessionOver      Fault = "session-over"      // the broker takes the instance for dead while its handler works
	TakenOver        Fault = "taken-over"        // the same, and another instance handles the message before the handler goes on
	MessageArrives   Fault = "message-arrives"   // another message arrives while this one is handled; that one gets crash-once-passed
	InstanceJoins    Fault = "instance-joins"    // one more instance starts, so the group rebalances
	CommitRefused    Fault = "commit-refused"    // the commit that passes the message gets an error
	CommitReplyLost  Fault = "commit-reply-lost" // the same commit succeeds, and the client sees its connection end
	LeaderMoved      Fault = "leader-moved"      // another node leads the partition from now on
	CoordinatorMoved Fault = "coordinator-moved" // another node coordinates the group from now on
	NodeRemoved      Fault = "node-removed"      // a node of the cluster is gone
	FetchFails       Fault = "fetch-fails"       // the broker answers a few fetches with an error
	WriteFails       Fault = "write-fails"       // the broker refuses the next message that the loop writes to another topic
	OffsetsReset     Fault = "offsets-reset"     // after all is done, the group begins again at the first message
	FailsForEver     Fault = "fails-for-ever"    // the handler fails at every delivery, and is never repaired
	Undecodable      Fault = "undecodable"       // the body is in no known format
	EmptyBody        Fault = "empty-body"        // as that of a tombstone
	FailsUntilLimit  Fault = "fails-until-limit" // the handler fails until the loop or the broker gives the message up
	// These two hit the request Step.Sent to the broker, after the message has failed Step.Round times.
	BrokerRefuses   Fault = "broker-refuses"
	BrokerReplyLost Fault = "broker-reply-lost"
)

func loopFaults() []Fault {
	return []Fault{
		CrashOncePassed, SessionOver, TakenOver, MessageArrives, InstanceJoins, CommitRefused, CommitReplyLost, LeaderMoved, CoordinatorMoved, NodeRemoved, FetchFails, WriteFails, OffsetsReset,
		FailsForEver, Undecodable, EmptyBody, FailsUntilLimit, BrokerRefuses, BrokerReplyLost,
	}
}

func (f Fault) ofLoop() bool { return slices.Contains(loopFaults(), f) || f.ofOneBroker() }

// RequestFaults lists the faults that can happen at every request.
func RequestFaults() []Fault {
	return []Fault{ReplyLost, RequestLost, HalfRequest, HalfReply, ConnectionCut}
}

// NetworkFaults lists the faults that make a network bad for some rounds.
func NetworkFaults() []Fault {
	var all []Fault
	for _, n := range proxy.NetworkKinds() {
		all = append(all, Fault(n))
	}
	return all
}

func allFaults() []Fault {
	return slices.Concat(RequestFaults(), NetworkFaults(), loopFaults(), []Fault{
		Unseen, CrashBefore, CrashAfter, CrashWithin, BatchCut, ServerError, Conflict, Outage, CutOff, Panic,
		AckLost, Duplicated, Redelivered, Crash, Stall, ContextCancelled, HandlerFailed, Poisoned, EffectRequestLost, EffectReplyLost,
		ServerKilled, ServerPaused, ServerStopped, ConnectionsExhausted, ServerFailedOver,
		ClockSkewed, ClockFrozen, ClockJumped, PruneRuns, Reordered, PublishRefused,
	})
}

// AtRequest reports whether the proxy injects the fault at one request.
func (f Fault) AtRequest() bool {
	return f == BatchCut || f.IsError() || slices.Contains(RequestFaults(), f)
}

// IsError reports whether the request gets an error for an answer. Its connection lives on.
func (f Fault) IsError() bool { return f == ServerError || f == Conflict }

// OfCall reports whether the fault happens to a call, and not around it.
func (f Fault) OfCall() bool { return f.AtRequest() || f == Unseen || f.CrashesWorker() }

// OfHandler reports whether the handler returns an error. On a call that makes an effect, HandlerFailed fails the first try of the
// effect, and Poisoned also the retries within that call.
func (f Fault) OfHandler() bool { return f == HandlerFailed || f == Poisoned }

// MostEffectFailures is in how many calls the effect of one message may fail. A right store may give up at the third failure, and
// an inbox has no answer with which to say so.
const MostEffectFailures = 2

// CrashesWorker reports whether the worker crashes at the call.
func (f Fault) CrashesWorker() bool { return f == CrashBefore || f == CrashAfter || f == CrashWithin }

// OfNetwork reports whether the fault makes a network bad.
func (f Fault) OfNetwork() bool { return slices.Contains(NetworkFaults(), f) }

// OfServer reports whether the fault hits every user of the server.
func (f Fault) OfServer() bool {
	switch f {
	case ServerKilled, ServerPaused, ServerStopped, ConnectionsExhausted, ServerFailedOver:
		return true
	}
	return false
}

// Point is a place in the handling of one delivery.
type Point string

// The points, in order. The first call of the store comes after BeforeBegin, the second one after AfterEffect.
const (
	BeforeBegin   Point = "before-begin" // loop tier: Step.Request counts from the moment at which the consumer receives k1
	AfterBegin    Point = "after-begin"
	BeforeEffect  Point = "before-effect"
	AfterEffect   Point = "after-effect"
	AfterComplete Point = "after-complete"
	AfterCommit   Point = "after-commit" // loop tier: a commit has passed the message
	InJob         Point = "in-job"       // handler tier: Step.Request counts the requests and effects of the message's job
)

func allPoints() []Point {
	return []Point{BeforeBegin, AfterBegin, BeforeEffect, AfterEffect, AfterComplete, AfterCommit, InJob}
}

// When is a moment of one request or effect. The zero value is its beginning.
type When string

// The later moments.
const (
	During When = "during" // a provider has made the effect, and its response is on the way
	After  When = "after"  // the code has got the reply
)

func allMoments() []When { return []When{During, After} }

// DeliveryID identifies one delivery of one message, both counted from 1.
type DeliveryID struct{ Key, Delivery int }
