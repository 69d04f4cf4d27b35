// Package consume is a consumer loop that handles each message once, on top of any [model.Store]. Your broker delivers
// a message at least once; the loop claims it in the store, runs your handler, and marks the message as DONE.
// Duplicates are recognised and skipped.
//
//	loop, err := consume.New(store, "billing", consume.Options{})
//	...
//	result, err := loop.Deliver(ctx, message.ID, func(ctx context.Context, claim consume.Claim) error {
//		return charge(ctx, claim.EffectKey(), message)
//	})
//	if err == nil {
//		message.Ack()
//	} else {
//		message.Nack() // the broker redelivers the message
//	}
//
// # When to acknowledge
//
// If Deliver returns no error, acknowledge the message. If it returns an error, do not.
//
//   - SQS: to acknowledge, call DeleteMessage. Otherwise do nothing: the message comes back after its visibility
//     timeout.
//   - Kafka: to acknowledge, commit the offset. Kafka has no Nack, and a later commit covers this message too. So retry
//     the message, or send it to a retry topic, before you commit a higher offset of its partition.
//
// The result alone says the same: with an error it is ResultInFlight, which means "do not acknowledge". There is one
// exception. The delivery that gives a message up returns ResultBuried with [ErrBuried]; then you may do either.
//
// [model.ErrRefused] is not an outage: every redelivery of the same input is refused again. If the ID is empty, or if
// the store refuses it and Options.BuryAfter is off, move the message to your own dead-letter queue. Otherwise it
// blocks its partition.
//
// # Dead letters
//
// With Options.BuryAfter the loop buries a message after its last attempt. After the fix, call the store's Replay and
// deliver the message again. Replay keeps the count of attempts, so each replay gives one more attempt. If that attempt
// fails or never finishes, the message is buried again.
//
// The stores of this module tell the loop that a claim follows a replay. With any other store the loop cannot tell a
// replay from a crash. Beyond BuryAfter it then takes turns: one claim buries the message, and the next runs the
// handler. So a dead letter may need a second replay.
//
// A store may refuse an ID: Postgres refuses NUL, invalid UTF-8 and long IDs. With BuryAfter the loop buries such a
// message without running the handler, and the error is both [ErrBuried] and [model.ErrRefused]. The dead letter has
// the ID "refused:" followed by the hex SHA-256 of the real ID, and its reason quotes the start of the real ID. A replay
// cannot help: deliver the message under an ID that the store accepts, such as its hex encoding.
//
// # What the loop guarantees
//
//   - The handler runs only if this delivery holds the claim. It never runs for a message that is DONE, during the live
//     lease of another delivery, or if the store cannot be reached.
//   - DONE is written only after the handler succeeded. If the handler fails, panics or dies with its process, the
//     lease runs out and the next delivery takes over. A panic is not recovered: it reaches your code after the
//     heartbeat has stopped.
//   - A duplicate of a message that is still being handled is not acknowledged, because its owner may crash.
//   - The dedup window starts when the handler has finished, not when the message was claimed.
//   - A shutdown does not interrupt the completion. If ctx ends after the handler succeeded, the loop still has
//     [Options].FinishWithin to write DONE. Otherwise the effect would happen again.
//   - A heartbeat keeps the claim of a slow handler, and a failed completion is retried within FinishWithin.
//   - Leases run by the clock of the store's server, so a worker with a wrong clock takes over no live claim.
//   - The loop never runs the handler twice in one delivery. If the reply to Begin is lost, Deliver returns an error and
//     the next delivery finds out what happened. With [Again] the same delivery can ask at once, instead of waiting for
//     the end of a lease that may be its own.
//
// # Exactly one effect
//
// Deliver runs the handler and then writes DONE, in two steps. So an external effect, such as a charge or a mail, happens
// at least once, and [ErrUnrecorded] tells you when it may happen again. Pass [Claim.EffectKey] as the idempotency key, or
// commit effect and DONE in one transaction ([Loop.DeliverEffect], [Loop.DeliverCommitted]).
//
// adapters/README.md lists what no store can prevent.
//
// Call Deliver when you start to work on a message, not when you prefetch it, because the lease starts with the call.
//
// # Optional features of the store
//
// New checks once which optional interfaces the store implements. [Loop.Capabilities] lists them. Check that list if
// you wrap a store, because a wrapper can hide its methods.
//
//   - Fencer: the completion of a stale owner is refused ([ErrClaimLost]), and a failed completion is retried. Without it the
//     loop cannot recognise a stale owner, and Deliver returns ResultApplied.
//   - Rebeginner: after a lost reply to Begin, [Again] can continue at once.
//   - EffectCommitter: effect and DONE in one transaction ([Loop.DeliverEffect]).
//   - ResultKeeper: duplicates get the result of the first run ([Loop.DeliverResult]).
//   - Extender: a heartbeat extends the lease of a long handler (Options.Heartbeat).
//   - Releaser: a failed message can be retried before its lease ends (Options.RetryIn). The handler must mark the
//     error with [Unapplied].
//   - DeadLetterer: a poison message becomes a dead letter (Options.BuryAfter).
//   - [ServerClock]: all workers use the time of the server (Options.Now).
package consume
