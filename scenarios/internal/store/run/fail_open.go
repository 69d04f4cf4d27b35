package run

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// A store that fails open reports success if its server fails. If the test accepts that, such an answer says nothing about the
// record. So the history has an unknown outcome in its place, and the worker gets no claim. The model then judges all other
// calls as if the store had returned its error.

// fallback is the fault of such a call if no other one names it.
const fallback = "fallback"

// shortestTimeout is the least time for which a store waits for its server. A faster call has not given up, but writes in the background.
const shortestTimeout = 10 * time.Millisecond

// fallbacks is the state of one run. Workers use it concurrently.
type fallbacks struct {
	mu      sync.Mutex
	answers map[int]history.Answer // see [Result.Unjudged]
	granted map[handleAndKey]bool

	outages     int // that last now
	repairedAt  time.Time
	reconnected map[int]bool // by worker: its server has answered since the repair
	failures    map[int]int  // by worker: its other calls since then
}

type handleAndKey struct {
	handle int
	key    model.Key
}

// BeginOutage notes that any call may fail from now on.
func (x *Execution) BeginOutage() {
	x.fallbacks.mu.Lock()
	defer x.fallbacks.mu.Unlock()
	x.fallbacks.outages++
}

// EndOutage notes a repair. A worker may still have dead connections after it.
func (x *Execution) EndOutage() {
	f := &x.fallbacks
	f.mu.Lock()
	defer f.mu.Unlock()
	f.outages--
	f.repairedAt = time.Now()
	f.reconnected = map[int]bool{}
	f.failures = map[int]int{}
}

// MayBeReconnecting reports whether the store fails open, and the worker has yet to show that it reaches the repaired server.
func (x *Execution) MayBeReconnecting(worker int) bool {
	f := &x.fallbacks
	f.mu.Lock()
	defer f.mu.Unlock()
	return x.Sandbox.Target.FailsOpen() && f.outages == 0 && f.isReconnecting(worker)
}

func (f *fallbacks) isReconnecting(worker int) bool {
	if f.repairedAt.IsZero() || f.reconnected[worker] {
		return false
	}
	return f.failures[worker] < RecoveryCalls || time.Since(f.repairedAt) < RecoveryTime
}

// MayBeFallback reports whether a store that fails open could give this answer without its server. A refusal or a confirmed effect
// is none, because it would lose the message.
func MayBeFallback(o *history.Operation) bool {
	if o.Answer.Outcome != model.OK || o.Effect.ID != "" {
		return false
	}
	return o.Kind != model.ServerCrash && (o.Answer.Yes || !o.Kind.Claims())
}

// exposure is what may have failed a call, whatever the store has answered.
type exposure struct {
	outage              bool
	mayHaveWaited       bool // for long enough to give a request up
	timeout             bool // the call has returned without the reply to a request
	requestMayBeDelayed bool // it may still reach the server
}

func (x *Execution) exposureOf(c *call, took time.Duration) (met exposure) {
	met.mayHaveWaited = c.server != nil && took >= shortestTimeout
	met.timeout = met.mayHaveWaited && (c.leftRequest || c.server.Unanswered() > 0)

	x.fallbacks.mu.Lock()
	defer x.fallbacks.mu.Unlock()
	met.outage = x.fallbacks.outages > 0 || x.fallbacks.repairedAt.After(c.started)
	met.requestMayBeDelayed = met.timeout || (met.mayHaveWaited && met.outage)
	return met
}

// setFallbackAside takes an answer out of the history if the store's fallback may have given it.
func (x *Execution) setFallbackAside(c *call, took time.Duration, isOffline bool) {
	met := x.exposureOf(c, took)
	f, o := &x.fallbacks, &c.ops[0]
	f.mu.Lock()
	defer f.mu.Unlock()
	wasBroken := c.fired.fired || c.steps[0].Cancelled
	metFault := wasBroken || met.timeout || met.outage
	isReconnecting := f.isReconnecting(o.Worker)

	// A fallback may keep its own claims in memory, and refuse their duplicates.
	holder := handleAndKey{o.Handle, o.Key}
	mayBeFromMemory := f.granted[holder] && (metFault || isOffline)
	isAnswered := o.Answer.Outcome == model.OK
	isFallback := MayBeFallback(o) && (metFault || isReconnecting)
	if isAnswered && o.Kind.Claims() && !o.Answer.Yes {
		isFallback = mayBeFromMemory
	}
	if isReconnecting && !met.outage {
		f.failures[o.Worker]++
		f.reconnected[o.Worker] = isAnswered && !isFallback && !isOffline
	}
	if !isFallback {
		return
	}
	f.setAside(o)
	switch {
	case met.requestMayBeDelayed:
		o.Answer.Refusal = history.TimedOut
	case isOffline && !met.mayHaveWaited && !c.fired.fired:
		o.Answer.Outcome = model.NotApplied
	}
}

func (f *fallbacks) setAside(o *history.Operation) {
	if f.answers == nil {
		f.answers = map[int]history.Answer{}
		f.granted = map[handleAndKey]bool{}
	}
	f.answers[o.ID] = o.Answer
	if o.Granted() {
		f.granted[handleAndKey{o.Handle, o.Key}] = true
	}
	o.Answer = history.Answer{Outcome: model.Unknown, Refusal: history.Failed, Error: "none, but the store may have failed open"}
}

// unjudgedAnswers ends the run's list. It gives each of those calls a fault, because an unknown outcome without one is a violation.
func (x *Execution) unjudgedAnswers() map[int]history.Answer {
	x.fallbacks.mu.Lock()
	defer x.fallbacks.mu.Unlock()
	answers := x.fallbacks.answers
	x.fallbacks.answers = nil
	for _, id := range slices.Sorted(maps.Keys(answers)) {
		if o := &x.Log.history.Operations[id-1]; o.Fault == 0 {
			x.Log.addFault(fallback, 0, "", o)
		}
	}
	return answers
}
