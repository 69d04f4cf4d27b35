package adapters

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Call has the arguments for one function of a [Store]. Pass on those that your method takes.
type Call struct {
	consumer, id string
	now          time.Time
	lease        time.Duration
	effect       Message
	extraArguments
	replayed *replayed      // nil: the call is no Begin
	used     *usedArguments // nil: only the observer needs it
}

// usedArguments notes what a function has read of its Call.
type usedArguments struct{ consumer, id, now, lease, fingerprint, result, replay atomic.Bool }

// extraArguments travel in the context, because the interfaces of the model have no parameter for them.
type extraArguments struct {
	otherPayload bool   // the key comes with a payload that differs from the usual one
	result       []byte // nil: Call.Result returns a default
}

// replayed is what a Begin has handed to [Call.Replay].
type replayed struct {
	result []byte
	isSet  bool
}

// Key identifies the message, for a store with one key. It joins Consumer and ID so that different messages have different keys:
// with a colon, and with a backslash in front of each colon or backslash of the consumer.
func (c Call) Key() string {
	consumer := c.Consumer()
	if strings.ContainsAny(consumer, `:\`) {
		consumer = strings.NewReplacer(`\`, `\\`, `:`, `\:`).Replace(consumer)
	}
	return consumer + ":" + c.ID()
}

// Consumer is the first half of a key in two parts: a consumer's name, a tenant or a route.
func (c Call) Consumer() string {
	if c.used != nil {
		c.used.consumer.Store(true)
	}
	return c.consumer
}

// ID is the second half. Two consumers may have messages with the same ID.
func (c Call) ID() string {
	if c.used != nil {
		c.used.id.Store(true)
	}
	return c.id
}

// Now is the worker's time. If the store goes by it, plans skip ahead. Otherwise they age the server's data, or wait.
func (c Call) Now() time.Time {
	if c.used != nil {
		c.used.now.Store(true)
	}
	return c.now
}

// Lease is how long the claim of a Begin or an Extend lasts.
func (c Call) Lease() time.Duration {
	if c.used != nil {
		c.used.lease.Store(true)
	}
	return c.lease
}

// Fingerprint is a hash of the payload in 64 hex digits, for a store that refuses a key which comes again with another payload. A
// store that hashes by itself can take it as the payload. Set ErrMismatch, too.
func (c Call) Fingerprint() string {
	if c.used != nil {
		c.used.fingerprint.Store(true)
	}
	if c.otherPayload {
		return "d9298a10d1b0735837dc4bd85dac641b0f3cef27a47e5d53a54f2f3f5b2fcffa"
	}
	return "a7937b64b8caa58f03721bb6bacf5c78cb235febe0e70b1b84cd99541461a08e"
}

// Result is the handler's response, for a Complete that stores it. It is a small JSON object. One plan also tries an empty, a
// binary and a large one, unless the store returns an error for it.
func (c Call) Result() []byte {
	if c.used != nil {
		c.used.result.Store(true)
	}
	if c.result == nil {
		return []byte(`{"claim":0}`)
	}
	return slices.Clone(c.result)
}

// Replay takes the stored response that Begin has found for a DONE message. The spaces of JSON may differ.
func (c Call) Replay(result []byte) {
	if c.used != nil {
		c.used.replay.Store(true)
	}
	if c.replayed != nil {
		*c.replayed = replayed{result: slices.Clone(result), isSet: true}
	}
}

// ApplyTx makes the message's effect in the store's transaction, in Inbox.Once or in a completion. See [Message.ApplyTx].
//
// Except in a completion by key, plans let it return an error, before or after its write, as a handler does. The transaction stays
// usable. Hand that error to the store. If the store's callback cannot fail, drop the error: the pass then lists handler faults
// as not checked.
func (c Call) ApplyTx(ctx context.Context, tx any) error { return c.effect.ApplyTx(ctx, tx) }

// SQL is that effect as a statement, for a transaction that ApplyTx does not know.
func (c Call) SQL() string { return c.effect.SQL() }

// Apply is ApplyTx for a store in memory. The effect counts at once, unless Apply returns an error. A completion by key
// cannot make it atomic, so the kit ignores it there, and the pass says so.
func (c Call) Apply(ctx context.Context) error { return c.effect.Apply(ctx) }
