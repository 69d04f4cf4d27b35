package plan

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Plan is one test case. It is complete before anything runs, so that it can be printed, replayed and shrunk.
type Plan struct {
	Tier Tier
	// Zones are the workers' time zones in seconds east of UTC, one for each worker. A store must treat the same
	// instant alike in every zone.
	Zones []int
	Keys  []model.Key
	Steps []Step
	// Chaos is set in the chaos tier only.
	Chaos *ChaosSettings
}

// Tier is how a plan runs.
type Tier string

// The tiers.
const (
	// Handwritten are the plans that every run begins with. Each of them runs in one of the tiers below.
	Handwritten Tier = "handwritten"
	Stepped     Tier = "stepped"    // one operation at a time: exact, and the same in every run
	Concurrent  Tier = "concurrent" // all workers at once, in rounds that clock steps and crashes separate
	Chaos       Tier = "chaos"      // a broker delivers to concurrent workers while faults are injected
	Handler     Tier = "handler"    // deliveries to a team's own handler, in real time
	Loop        Tier = "loop"       // messages for a team's own consume loop, in real time
)

// Verb is what a step does: an operation of the store, or one of the verbs below.
type Verb = model.Kind

// The verbs that are no operations.
const (
	ClockStep Verb = "clock" // the time moves for all workers
	SkewStep  Verb = "skew"  // one worker's clock runs ahead or behind
	CrashStep Verb = "crash" // one worker loses its handle and returns with a new one

	ContinueStep Verb = "continue" // a worker that stands still goes on
	NextStep     Verb = "step"     // a stepwise call makes its next request or external effect, with Step.Fault or without

	FloodStep Verb = "flood" // a worker handles very many messages whose ids begin with that of the key, to find a cap

	PublishStep Verb = "publish" // loop tier: the message is appended to a partition of the topic

	ServerCrashStep Verb = model.ServerCrash // the server is killed and started again

	DeliveryFaultStep    Verb = "delivery-fault"    // chaos and loop tier: a fault of one delivery
	EnvironmentFaultStep Verb = "environment-fault" // chaos tier: a fault of the server, the network or a clock, for some rounds
)

// Step is one line of a plan. Fields that the verb does not use are zero.
type Step struct {
	Worker int // from 1; 0: the step belongs to no worker
	Verb   Verb
	Key    int // from 1; 0: none
	Lease  time.Duration
	// By is a duration relative to now: how far the clock moves, how far a worker's clock is off, where Prune's cut-off
	// lies, or when a released message becomes visible.
	By time.Duration
	// Batch joins adjacent deliveries of one worker into one call if they carry the same number, from 1.
	Batch int
	// Delivery counts the deliveries of a message, from 1. WithDeliveryNumbers fills it in.
	Delivery int
	Nonce    int // of BeginAs, from 1: equal numbers are equal nonces; handler tier: the event comes under another message id
	Claim    ClaimChoice
	Effect   int64       // the amount that an effect writes
	Reason   ReasonValue // why a claim is released or buried
	Result   ResultValue // what a completion stores
	// OtherPayload says that a Begin reuses the key for another request.
	OtherPayload bool
	Messages     int // of FloodStep
	Fault        Fault
	// Request is the request of the call at which the fault fires, from 1. For CrashWithin without a server it counts
	// how often the store asks whether its worker is alive.
	// A fault of the network that has a Request waits for the next request of each connection.
	Request int
	// Commands is how many pipelined commands the server receives before BatchCut ends the connection. Zero means one.
	// A NextStep without a fault sends only so many, and the next one sends the rest.
	Commands int
	// Statement is the one of that request, from 1, which a server error or a conflict hits. Zero means the first.
	Statement int
	// Held is the request of the call, from 1, that the proxy holds back until the other workers' next steps are done.
	// These steps therefore happen in the middle of the call.
	Held int
	// Sent names the request of Request or Held. Their number counts only if the code sends no request of that kind.
	// In a NextStep it names the request or effect at which the call moves.
	Sent RequestName
	// Stepwise says that the call begins, and then moves only at a NextStep of its worker. It runs to its end at a
	// ContinueStep, and after the last step of the plan.
	Stepwise bool
	// SkipsIncidental says that a stepwise call does not stop where its driver asks for the schema or the server's settings.
	SkipsIncidental bool
	// Lockstep says that two workers enter a store in the test's process at the same moment, see [Plan.Race]. The other calls of
	// such a plan follow each other.
	Lockstep bool
	// Shared says that the delivery runs in the process of worker 1, through the same handler and pool.
	Shared bool
	// Cancelled says that the call's context ended before the call.
	Cancelled bool
	// TimedOut says that the code sees a timeout, in place of a cancellation or a broken connection.
	TimedOut bool
	// InRealTime forbids a ClockStep to age the data, because it is there for the code's own timers.
	InRealTime bool

	// FailedEffect is the effect of a delivery, from 1, that fails before the step's own fault happens; 0: none fails.
	FailedEffect int
	// When moves the fault from the beginning of its request or effect to a later moment.
	When When
	// HitsRetries says that the fault also hits each retry of its request. HoldsNext holds the next other request back, as Held does.
	HitsRetries, HoldsNext bool
	// Renewal says what happens to the heartbeat of a worker that stands still.
	Renewal Renewal

	Point         Point // where in the handling of a delivery the fault happens
	Round, Rounds int   // in which round a fault begins, and how many rounds it lasts; loop tier: how many deliveries fail
	Partition     int   // of PublishStep, from 0
	// Guard protects an external effect from happening twice.
	Guard model.Guard
}

// Renewal is a fault of a heartbeat. With the zero value, each renewal passes.
type Renewal string

// The faults of a heartbeat.
const (
	RenewalFails Renewal = "failed" // the server fails the first renewal
	RenewalWaits Renewal = "held"   // each renewal waits until its worker goes on
	// RenewalMeetsShutdown ends the context of the call at the first renewal.
	RenewalMeetsShutdown Renewal = "shutdown"
)

func allRenewals() []Renewal { return []Renewal{RenewalFails, RenewalWaits, RenewalMeetsShutdown} }

// ClaimChoice selects the claim that a step presents, among those that workers received for the key.
type ClaimChoice string

// The choices.
const (
	Latest   ClaimChoice = ""         // the worker's latest claim
	Previous ClaimChoice = "previous" // the worker's claim before its latest one
	First    ClaimChoice = "first"    // the worker's first claim on this key
	Handed   ClaimChoice = "handed"   // the latest claim that any worker received: a claim is valid whoever presents it
	NoClaim  ClaimChoice = "none"     // the zero record
)

func allClaims() []ClaimChoice { return []ClaimChoice{Previous, First, Handed, NoClaim} }

// EndsContextInCall reports whether the context of a store's call ends at its request Step.Request.
func (s *Step) EndsContextInCall() bool {
	return s.IsCall() && s.Fault == ContextCancelled && s.Request > 0
}

// RequestTimesOut reports whether the client sees a timeout for its lost request or reply.
func (s *Step) RequestTimesOut() bool {
	return s.TimedOut && (s.Fault == RequestLost || s.Fault == ReplyLost)
}

// StatementTimesOut reports whether the server's error is the one for a statement that takes too long.
func (s *Step) StatementTimesOut() bool { return s.TimedOut && s.Fault == ServerError }

// ContextTimesOut reports whether the step's fault ends the context as a deadline does.
func (s *Step) ContextTimesOut() bool { return s.TimedOut && s.Fault == ContextCancelled }

func (s *Step) hasTimeout() bool {
	if s.TimedOut && s.Cancelled { // the deadline has passed before the call
		return true
	}
	return s.RequestTimesOut() || s.StatementTimesOut() || s.ContextTimesOut()
}

// IsCall reports whether the step calls the store.
func (s *Step) IsCall() bool {
	switch s.Verb {
	case ClockStep, SkewStep, CrashStep, ContinueStep, NextStep, FloodStep, PublishStep, ServerCrashStep, DeliveryFaultStep, EnvironmentFaultStep, WriteStep, FinishStep, CatchUpStep:
		return false
	}
	return true
}

func (s *Step) hasKey() bool {
	return s.Verb == DeliveryFaultStep || s.Verb == FloodStep || s.Verb == PublishStep || s.Verb == WriteStep || s.Verb == FinishStep || s.IsCall() && s.Verb.Keyed()
}

func hasNoWorker(v Verb) bool {
	switch v {
	case ClockStep, ServerCrashStep, PublishStep, DeliveryFaultStep, EnvironmentFaultStep, WriteStep, FinishStep, CatchUpStep:
		return true
	}
	return false
}

// BatchSize is how many steps, from the given one on, make one call.
func (p *Plan) BatchSize(at int) int {
	s, n := &p.Steps[at], 1
	for s.Batch > 0 && at+n < len(p.Steps) {
		if next := &p.Steps[at+n]; next.Batch != s.Batch || next.Worker != s.Worker || next.Verb != model.Deliver {
			break
		}
		n++
	}
	return n
}

// WithDeliveryNumbers counts the deliveries of each message.
func (p *Plan) WithDeliveryNumbers() *Plan {
	if !slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Verb == model.Deliver }) {
		return p
	}
	q, deliveries := With(p, slices.Clone(p.Steps)), make([]int, len(p.Keys)+1)
	for i := range q.Steps {
		if s := &q.Steps[i]; s.Verb == model.Deliver {
			deliveries[s.Key]++
			s.Delivery = deliveries[s.Key]
		}
	}
	return q
}
