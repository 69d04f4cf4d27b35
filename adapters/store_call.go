package adapters

import (
	"context"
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
	used         *usedArguments // nil: not needed
}

// usedArguments notes what a function has read of its Call.
type usedArguments struct{ consumer, id, now, lease atomic.Bool }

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

// ApplyTx makes the message's effect in the store's transaction, in Inbox.Once or ByClaim.Complete. See [Message.ApplyTx].
//
// Plans let it return an error, before or after its write, as a handler does. The transaction stays usable. Hand that error to the
// store. If the store's callback cannot fail, drop the error: the pass then lists handler faults as not checked.
func (c Call) ApplyTx(ctx context.Context, tx any) error { return c.effect.ApplyTx(ctx, tx) }

// SQL is that effect as a statement, for a transaction that ApplyTx does not know.
func (c Call) SQL() string { return c.effect.SQL() }

// Apply is ApplyTx for a store in memory. The effect counts at once, unless Apply returns an error.
func (c Call) Apply(ctx context.Context) error { return c.effect.Apply(ctx) }
