package deliverylog

// The steps that show a worker's requests, and how time passed.
const (
	Statement    Step = "statement"      // Detail is the request without its values, and the reply
	WaitsForLock Step = "waits-for-lock" // Detail is the request
	TimePasses   Step = "time-passes"    // the kit waited, or aged the data; later events are that much later
	WindowOver   Step = "window-over"    // the dedup window has passed, so the message may have its effect again
	RenewsClaims Step = "renews-claims"  // the team says that a live worker keeps its claim
	SharesMemory Step = "shares-memory"  // all workers run in one process, so what a panic leaves in memory outlives its worker
	InLoop       Step = "in-loop"        // each worker is a consume loop with a broker to itself; a delivery may hold several tries

	// SurvivesPanics says that a panic in the effect does not end the worker.
	SurvivesPanics Step = "survives-panics"
	// WorkRefused follows a fault at the request that writes the effect.
	WorkRefused Step = "work-refused"
	// CheckFailed says that a fault has hit the delivery before it could know whether its message is new.
	CheckFailed Step = "check-failed"
	// ReconnectOverdue says that the worker has had the time and the deliveries to replace the connections that a fault has ended.
	ReconnectOverdue Step = "reconnect-overdue"

	// PoolExhausted says that a delivery has not returned, and each connection of its worker's pool is in use.
	PoolExhausted Step = "pool-exhausted"

	// StatusWritten says that a webhook wrote its HTTP status, which Detail has. The log has it only if a request followed.
	StatusWritten Step = "status-written"
)

// The steps of deferred work, and of several events about one thing.
const (
	JobBegins Step = "job-begins" // like [Delivered], for all that one worker does for a message in the background
	// Unacknowledged says that the work of a message is done, and that its broker still holds it. Detail says where, and after what.
	Unacknowledged Step = "unacknowledged"
	JobOverdue     Step = "job-overdue" // the work was not done after a fault; Detail says how long the kit has waited
	OfKind         Step = "of-kind"     // the message is the event that Detail names, and may have no effect
)

// Further faults that the kit injects.
const (
	ServerError   Step = "server-error"   // the server failed the request that Detail names
	Retried       Step = "retried"        // the broken request was sent again and worked
	NetworkBroken Step = "network-broken" // between the worker and its servers; Detail says how
	EffectPanics  Step = "effect-panics"  // nothing was done
	ServerCrashed Step = "server-crashed" // it concerns all messages

	// TimesOut says that the code sees its next fault as a timeout: a lost request, a lost reply, or the end of its context.
	TimesOut Step = "times-out"

	// ServerLostData says that the server lost data in its crash, so lost and repeated effects are no violation. If the data were
	// committed rows, the step has a Detail, and a pass is partial.
	ServerLostData Step = "server-lost-data"
	// ServerDataUnseen says that the plan fails with a server crash and passes if only the connections end. The kit cannot read the
	// server's data to see whether some was lost, so a pass is partial.
	ServerDataUnseen Step = "server-data-unseen"
)

// The steps of named and observed effects. Detail of an effect is its name.
const (
	EffectExpected Step = "effect-expected" // a clean delivery has this effect
	KeyedEffect    Step = "effect-with-key" // the provider executed it under a new idempotency key
	KeyMissing     Step = "key-missing"     // the provider honours keys, and gets none; the effect follows
	EffectReplayed Step = "effect-replayed" // the provider knew the key and did nothing
	CallRefused    Step = "call-refused"    // the provider refused a call, because the kit took the caller for a crashed worker

	// The team's own data, compared with that of clean deliveries. Detail has both.
	ResultMatches Step = "result-matches"
	ResultShort   Step = "result-short"
	ResultHalf    Step = "result-half" // the data is as in the middle of a clean delivery; [ResultShort] follows
	ResultBeyond  Step = "result-beyond"
)

// These begin the detail of [ContextEnded] at a request, and the request's name follows. With AfterReply, [StandsAfter] is a pause
// between two requests.
const (
	DuringRequest = "during "
	AfterReply    = "after the reply to "
)

// ResponseOfEffect is the detail of [LostReply] if an announced effect has happened, and has returned an error.
const ResponseOfEffect = "the response to the effect"

// ErrorOfCrash is what the kit returns to a worker that it has crashed, and that goes on in memory.
const ErrorOfCrash = "this worker has crashed (injected by effectonce)"

// ProviderUnavailable is the detail of [ServerError] if the request went to a provider and was not an effect.
const ProviderUnavailable = "status 503 from the provider"

func laterSteps() []Step {
	return []Step{
		Statement, WaitsForLock, TimePasses, WindowOver, RenewsClaims, SharesMemory, InLoop, StatusWritten, JobBegins, JobOverdue, OfKind,
		ServerError, Retried, NetworkBroken, EffectPanics, ServerCrashed, ServerLostData, ServerDataUnseen,
		EffectExpected, KeyedEffect, KeyMissing, EffectReplayed, CallRefused, ResultMatches, ResultShort, ResultHalf, ResultBeyond,
		SurvivesPanics, WorkRefused, ReconnectOverdue, WrapperReturned, UnusualKey, Unacknowledged, OfMiddleware, KeyReplaced, ReusedKey,
		CheckFailed, TimesOut, PoolExhausted,
	}
}

// IsFault reports whether the kit broke or held something in this step.
func (s Step) IsFault() bool {
	switch s {
	case WorkerCrashed, ContextEnded, LostRequest, LostReply, LostLastReply, LateRequest, StandsBefore, StandsAfter, EffectFails,
		ServerError, NetworkBroken, EffectPanics, ServerCrashed,
		SessionOver, RefusedCommit, UnseenCommit, OffsetsReset, BrokerDisturbed, PublishHeld, PublishRefused, PublishUnseen:
		return true
	}
	return false
}
