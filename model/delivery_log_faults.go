package model

// The steps that show a worker's requests, and how time passed.
const (
	Statement    DeliveryStep = "statement"      // Detail is the request without its values, and the reply
	WaitsForLock DeliveryStep = "waits-for-lock" // Detail is the request
	TimePasses   DeliveryStep = "time-passes"    // the kit waited, or aged the data; later events are that much later
	WindowOver   DeliveryStep = "window-over"    // the dedup window has passed, so the message may have its effect again
	RenewsClaims DeliveryStep = "renews-claims"  // the team says that a live worker keeps its claim
	SharesMemory DeliveryStep = "shares-memory"  // all workers run in one process, so what a panic leaves in memory outlives its worker
	InLoop       DeliveryStep = "in-loop"        // each worker is a consume loop with a broker to itself; a delivery may hold several tries

	// SurvivesPanics says that a panic in the effect does not end the worker.
	SurvivesPanics DeliveryStep = "survives-panics"
	// WorkRefused follows a fault at the request that writes the effect.
	WorkRefused DeliveryStep = "work-refused"
	// CheckFailed says that a fault has hit the delivery before it could know whether its message is new.
	CheckFailed DeliveryStep = "check-failed"
	// ReconnectOverdue says that the worker has had the time and the deliveries to replace the connections that a fault has ended.
	ReconnectOverdue DeliveryStep = "reconnect-overdue"

	// PoolExhausted says that a delivery has not returned, and each connection of its worker's pool is in use.
	PoolExhausted DeliveryStep = "pool-exhausted"

	// StatusWritten says that a webhook wrote its HTTP status, which Detail has. The log has it only if a request followed.
	StatusWritten DeliveryStep = "status-written"
)

// The steps of deferred work, and of several events about one thing.
const (
	JobBegins DeliveryStep = "job-begins" // like [Delivered], for all that one worker does for a message in the background
	// Unacknowledged says that the work of a message is done, and that its broker still holds it. Detail says where, and after what.
	Unacknowledged DeliveryStep = "unacknowledged"
	JobOverdue     DeliveryStep = "job-overdue" // the work was not done after a fault; Detail says how long the kit has waited
	OfKind         DeliveryStep = "of-kind"     // the message is the event that Detail names, and may have no effect
)

// Further faults that the kit injects.
const (
	ServerError   DeliveryStep = "server-error"   // the server failed the request that Detail names
	Retried       DeliveryStep = "retried"        // the broken request was sent again and worked
	NetworkBroken DeliveryStep = "network-broken" // between the worker and its servers; Detail says how
	EffectPanics  DeliveryStep = "effect-panics"  // nothing was done
	ServerCrashed DeliveryStep = "server-crashed" // it concerns all messages

	// TimesOut says that the code sees its next fault as a timeout: a lost request, a lost reply, or the end of its context.
	TimesOut DeliveryStep = "times-out"

	// ServerLostData says that the server lost data in its crash, so lost and repeated effects are no violation. If the data were
	// committed rows, the step has a Detail, and a pass is partial.
	ServerLostData DeliveryStep = "server-lost-data"
	// ServerDataUnseen says that the plan fails with a server crash and passes if only the connections end. The kit cannot read the
	// server's data to see whether some was lost, so a pass is partial.
	ServerDataUnseen DeliveryStep = "server-data-unseen"
)

// The steps of named and observed effects. Detail of an effect is its name.
const (
	EffectExpected DeliveryStep = "effect-expected" // a clean delivery has this effect
	KeyedEffect    DeliveryStep = "effect-with-key" // the provider executed it under a new idempotency key
	KeyMissing     DeliveryStep = "key-missing"     // the provider honours keys, and gets none; the effect follows
	EffectReplayed DeliveryStep = "effect-replayed" // the provider knew the key and did nothing
	CallRefused    DeliveryStep = "call-refused"    // the provider refused a call, because the kit took the caller for a crashed worker

	// The team's own data, compared with that of clean deliveries. Detail has both.
	ResultMatches DeliveryStep = "result-matches"
	ResultShort   DeliveryStep = "result-short"
	ResultHalf    DeliveryStep = "result-half" // the data is as in the middle of a clean delivery; [ResultShort] follows
	ResultBeyond  DeliveryStep = "result-beyond"
)

// These begin the detail of [ContextEnded] at a request, and the request's name follows. With AfterReply, [StandsAfter] is a pause
// between two requests.
const (
	DuringRequest = "during "
	AfterReply    = "after the reply to "
)

// AsTimeout ends the detail of a store's [Fault] that its client has seen as a timeout.
const AsTimeout = ", as a timeout"

// NoReply is the reply of a [Statement] whose connection ended before the server had answered.
const NoReply = "no reply"

// ResponseOfEffect is the detail of [LostReply] if an announced effect has happened, and has returned an error.
const ResponseOfEffect = "the response to the effect"

// ErrorOfCrash is what the kit returns to a worker that it has crashed, and that goes on in memory.
const ErrorOfCrash = "this worker has crashed (injected by effectonce)"

// ProviderUnavailable is the detail of [ServerError] if the request went to a provider and was not an effect.
const ProviderUnavailable = "status 503 from the provider"

func laterSteps() []DeliveryStep {
	return []DeliveryStep{
		Statement, WaitsForLock, TimePasses, WindowOver, RenewsClaims, SharesMemory, InLoop, StatusWritten, JobBegins, JobOverdue, OfKind,
		ServerError, Retried, NetworkBroken, EffectPanics, ServerCrashed, ServerLostData, ServerDataUnseen,
		EffectExpected, KeyedEffect, KeyMissing, EffectReplayed, CallRefused, ResultMatches, ResultShort, ResultHalf, ResultBeyond,
		SurvivesPanics, WorkRefused, ReconnectOverdue, WrapperReturned, UnusualKey, Unacknowledged, OfMiddleware, KeyReplaced, ReusedKey,
		CheckFailed, TimesOut, PoolExhausted,
	}
}

// IsFault reports whether the kit broke or held something in this step.
func (s DeliveryStep) IsFault() bool {
	switch s {
	case WorkerCrashed, ContextEnded, LostRequest, LostReply, LostLastReply, LateRequest, StandsBefore, StandsAfter, EffectFails,
		ServerError, NetworkBroken, EffectPanics, ServerCrashed,
		SessionOver, RefusedCommit, UnseenCommit, OffsetsReset, BrokerDisturbed, PublishHeld, PublishRefused, PublishUnseen:
		return true
	}
	return false
}
