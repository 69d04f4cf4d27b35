package scenarios

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// Call has the arguments for one function of a [Store]. Pass on those that your method takes.
type Call struct {
	args storefuncs.Call
}

// Key identifies the message, for a store with one key. It joins Consumer and ID with a colon, and escapes the consumer, so that
// different messages have different keys.
func (c Call) Key() string {
	return storefuncs.Call{Consumer: c.Consumer(), ID: c.ID()}.Key()
}

// Consumer is the first half of a key in two parts: a consumer's name, a tenant or a route.
func (c Call) Consumer() string {
	if c.args.Used != nil {
		c.args.Used.Consumer.Store(true)
	}
	return c.args.Consumer
}

// ID is the second half. Two consumers may have messages with the same ID.
func (c Call) ID() string {
	if c.args.Used != nil {
		c.args.Used.ID.Store(true)
	}
	return c.args.ID
}

// Now is the worker's time. If the store goes by it, plans skip ahead. Otherwise they age the server's data, or wait.
func (c Call) Now() time.Time {
	if c.args.Used != nil {
		c.args.Used.Now.Store(true)
	}
	return c.args.Now
}

// Lease is how long the claim of a Begin or an Extend lasts.
func (c Call) Lease() time.Duration {
	if c.args.Used != nil {
		c.args.Used.Lease.Store(true)
	}
	return c.args.Lease
}

// Fingerprint is a hash of the payload in 64 hex digits, for a store that refuses a key which comes again with another payload. A
// store that hashes by itself can take it as the payload. Set ErrMismatch, too.
func (c Call) Fingerprint() string {
	if c.args.Used != nil {
		c.args.Used.Fingerprint.Store(true)
	}
	if c.args.OtherPayload {
		return "d9298a10d1b0735837dc4bd85dac641b0f3cef27a47e5d53a54f2f3f5b2fcffa"
	}
	return "a7937b64b8caa58f03721bb6bacf5c78cb235febe0e70b1b84cd99541461a08e"
}

// Result is the handler's response, for a Complete that stores it. It is a small JSON object. One plan also tries an empty, a
// binary and a large one, unless the store returns an error for it.
func (c Call) Result() []byte {
	if c.args.Used != nil {
		c.args.Used.Result.Store(true)
	}
	if c.args.Result == nil {
		return []byte(`{"claim":0}`)
	}
	return slices.Clone(c.args.Result)
}

// Replay takes the stored response that Begin has found for a DONE message. The spaces of JSON may differ. For any other message,
// Begin may pass nil.
func (c Call) Replay(result []byte) {
	if c.args.Used != nil {
		c.args.Used.Replay.Store(true)
	}
	if c.args.Replayed != nil {
		*c.args.Replayed = storefuncs.Replayed{Result: slices.Clone(result), IsSet: true}
	}
}

// ApplyTx makes the message's effect in the store's transaction, in Inbox.Once or in a completion. See [Message.ApplyTx].
//
// Except in a completion by key, plans let it return an error, before or after its write. The transaction stays usable. Hand that
// error to the store, or drop it if the store's callback cannot fail.
func (c Call) ApplyTx(ctx context.Context, tx any) error { return c.effect().ApplyTx(ctx, tx) }

// SQL is that effect as a statement, for a transaction that ApplyTx does not know.
func (c Call) SQL() string { return c.effect().SQL() }

// Apply is ApplyTx for a store in memory. The effect counts at once, unless Apply returns an error. A completion by key
// cannot make it atomic, so the kit ignores it there, and the pass says so.
func (c Call) Apply(ctx context.Context) error { return c.effect().Apply(ctx) }

func (c Call) effect() Message { return adapters.NewMessage("", nil, c.args.Effect) }
