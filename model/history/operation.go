package history

import (
	"time"

	"github.com/effectonce/effectonce/model"
)

// Shape lists the inputs and the answer of a kind, so that the printer, the parser and Validate agree. To record a
// new method of a store, add its kind to shapes.
type Shape struct {
	Delivery, Nonce, Claim, Now, Lease, Before, VisibleAt, Reason, Result, Guard, Effect bool

	Record    bool   // the answer has a Record
	Yes       string // Yes and No are the words for the answer's bool; empty if it has none
	No        string
	Count     bool
	Delivered bool // the answer has a Result
}

var shapes = map[model.Kind]Shape{
	model.Begin:          {Now: true, Lease: true, Record: true, Yes: "claimed", No: "not-claimed"},
	model.BeginAs:        {Nonce: true, Now: true, Lease: true, Record: true, Yes: "claimed", No: "not-claimed"},
	model.Complete:       {Now: true},
	model.CompleteClaim:  {Claim: true, Now: true},
	model.CommitEffect:   {Claim: true, Now: true, Effect: true},
	model.CompleteResult: {Claim: true, Now: true, Result: true},
	model.Release:        {Claim: true, Now: true, VisibleAt: true, Reason: true},
	model.Extend:         {Claim: true, Now: true, Lease: true, Record: true},
	model.Bury:           {Claim: true, Now: true, Reason: true},
	model.Replay:         {Now: true},
	model.ApplyOnce:      {Now: true, Effect: true, Yes: "applied", No: "not-applied-again"},
	model.Deliver:        {Delivery: true, Now: true, Effect: true, Delivered: true},
	model.External:       {Claim: true, Now: true, Guard: true, Effect: true, Yes: "written", No: "held-back"},
	model.Prune:          {Before: true, Count: true},
	model.Lookup:         {Record: true, Yes: "found", No: "not-found"},
	model.ServerCrash:    {},
}

// ShapeOf returns the zero Shape for an unknown kind.
func ShapeOf(k model.Kind) Shape { return shapes[k] }

// Refusal classifies an error that a store returned.
type Refusal string

// The refusals. Fenced, NotFound and Refused stand for the package's errors, Failed for any other error.
const (
	NoError  Refusal = ""
	Fenced   Refusal = "fenced"
	NotFound Refusal = "not-found"
	Refused  Refusal = "refused"
	Failed   Refusal = "failed"
	// TimedOut means that the store itself gave up waiting for its server. The call may still take effect. The
	// checker counts the time that the store waited.
	TimedOut Refusal = "timed-out"
)

// Answer is what a call returned.
type Answer struct {
	Outcome model.Outcome
	Refusal Refusal
	Error   string // the text of the error, for people
	// Yes is the bool that the method returned: claimed, found, applied.
	Yes            bool
	DeliveryResult model.Result // what a consumer answered to a delivery
	Count          int
	State          model.State
	Attempts       int
	LeaseUntil     model.Instant // NoInstant if the store did not return it
	UpdatedAt      model.Instant
	Token          string
	Reason         string
	Result         string
	HasResult      bool // distinguishes an empty result from none

}

// SetRecord copies a record into the answer.
func (a *Answer) SetRecord(r model.Record) {
	a.State, a.Attempts, a.Token, a.Reason = r.State, r.Attempts, r.Token, r.Reason
	a.LeaseUntil, a.UpdatedAt = model.InstantOf(r.LeaseUntil), model.InstantOf(r.UpdatedAt)
	a.Result, a.HasResult = string(r.Result), r.Result != nil
}

// Record returns the record of the answer.
func (a *Answer) Record() model.Record {
	r := model.Record{
		State: a.State, Attempts: a.Attempts, Token: a.Token, Reason: a.Reason,
		LeaseUntil: a.LeaseUntil.Time(), UpdatedAt: a.UpdatedAt.Time(),
	}
	if a.HasResult {
		r.Result = []byte(a.Result)
	}
	return r
}

// Names of faults, in histories, plans and reports.
const (
	UnseenAnswer     = "unseen"            // it sets Operation.Unseen
	ContextCancelled = "context-cancelled" // before the call, or at its request Fault.Request
)

// Operation records one call of one worker: its inputs, its answer, and when it was called and returned.
type Operation struct {
	// ID is the number of the operation in its history. It starts at 1, in the order of the calls.
	ID     int
	Worker int // from 1
	// Handle is the number of the opened store that was called, from 1. After a crash the worker gets a new one.
	Handle int
	Kind   model.Kind
	Key    model.Key

	// Delivery is 1 at the first delivery of the message and one more at each redelivery.
	Delivery int
	Nonce    string
	// Claim is the ID of the operation whose answer was presented as the claim.
	Claim     int
	Now       model.Instant
	Lease     time.Duration
	Before    model.Instant
	VisibleAt model.Instant
	Reason    string
	Result    string
	// HasResult says that a completion of another kind than CompleteResult stores Result, too.
	HasResult bool
	// Payload numbers the payloads of a message from 1, for a store that keeps a fingerprint.
	Payload int
	// Others counts the messages that came since the last call for this one, if the history leaves them out.
	Others int
	// Guard is what keeps an external effect from happening twice.
	Guard  model.Guard
	Effect model.Effect

	// Call, Return and Closed are moments: numbers from one atomic counter that starts at 1. Return is zero if the
	// call never returned. For an unknown outcome, Closed is the moment from which on the call can no longer take
	// effect, or zero if there is no such moment.
	Call, Return, Closed int64
	// CalledAt and ReturnedAt are the server's time before and after the call. They are NoInstant if the caller's
	// clock decides.
	CalledAt, ReturnedAt model.Instant

	Answer Answer
	// Unseen is true if the kit hid the answer from the worker. The answer is checked, but the worker went on
	// without it.
	Unseen bool
	// Applied is true if the outcome is unknown to the worker, but the proxy saw the server's whole reply. So the
	// call took effect.
	Applied bool
	// FoundRecord is true if the server's replies show that a completion has found a record. See [HarmlessCall].
	FoundRecord bool
	// Blocked marks the last delivery of a message that has had no effect. It was refused because of a claim that lasts for the
	// whole dedup window, and whose worker has gone. That is a violation unless the contract accepts [model.CrashBlocksMessage].
	Blocked bool
	// EffectFailed is true if the effect returned an error to the store, see [model.Effect.Err].
	EffectFailed bool
	// Hung is true if the call hung: it had not returned in time, although control operations went on.
	Hung bool
	// Fault is the ID of the fault that hit the call, or zero. An error without a fault is the store's own.
	Fault int
	// Unreachable is the ID of the fault that kept the worker from its server during the whole call, or zero. The store
	// answered all the same, so the answer did not come from the server.
	Unreachable int
}

// Known reports whether the call returned with a known outcome. Only then is its answer checked.
func (o *Operation) Known() bool { return o.Return > 0 && o.Answer.Outcome != model.Unknown }

// Granted reports whether the call returned a claim.
func (o *Operation) Granted() bool {
	return o.Kind.Claims() && o.Answer.Outcome == model.OK && o.Answer.Yes && o.Return > 0
}

// End returns the last moment at which the call could take effect. Zero means that this is unknown.
func (o *Operation) End() int64 {
	if o.Known() {
		return o.Return
	}
	return o.Closed
}
