package target

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Call is one call of a handle. A kind uses only some of the fields.
type Call struct {
	Kind          model.Kind
	Key           model.Key
	Now           time.Time
	Lease         time.Duration
	Nonce, Reason string
	Claim         model.Record // that the worker presents
	Result        []byte
	OtherPayload  bool
	Effect        model.Effect
	Delivery      int
	Before        time.Time // the cut-off of a Prune
	VisibleAt     time.Time // of a Release

	// The answer.
	Record    model.Record
	Yes       bool // claimed, found, applied
	Count     int
	Delivered model.Result
}

// Caller makes a call and fills in its answer. The error is the store's.
type Caller func(ctx context.Context, c *Call) error

// Make calls the method of the handle. A panic of the store is not recovered.
func (found *Capabilities) Make(ctx context.Context, c *Call) (err error) {
	consumer, id := c.Key.Consumer, c.Key.ID
	if found.Replays || found.Fingerprints {
		ctx = found.Plug.Carrying(ctx, c.OtherPayload, c.Result)
	}
	switch c.Kind {
	case model.Begin:
		c.Record, c.Yes, err = found.Store.Begin(ctx, consumer, id, c.Now, c.Lease)
	case model.BeginAs:
		c.Record, c.Yes, err = found.Rebeginner.BeginAs(ctx, consumer, id, c.Nonce, c.Now, c.Lease)
	case model.Complete:
		if c.Effect.ID != "" {
			return found.Plug.CommitByKey(ctx, consumer, id, c.Now, c.Effect)
		}
		err = found.Store.Complete(ctx, consumer, id, c.Now)
	case model.CompleteClaim:
		err = found.Fencer.CompleteClaim(ctx, consumer, id, c.Claim, c.Now)
	case model.CommitEffect:
		err = found.Committer.CommitEffect(ctx, consumer, id, c.Claim, c.Now, c.Effect)
	case model.CompleteResult:
		err = found.Keeper.CompleteResult(ctx, consumer, id, c.Claim, c.Now, c.Result)
	case model.Release:
		err = found.Releaser.Release(ctx, consumer, id, c.Claim, c.Now, c.VisibleAt, c.Reason)
	case model.Extend:
		c.Record, err = found.Extender.Extend(ctx, consumer, id, c.Claim, c.Now, c.Lease)
	case model.Bury:
		err = found.DeadLetterer.Bury(ctx, consumer, id, c.Claim, c.Now, c.Reason)
	case model.Replay:
		err = found.DeadLetterer.Replay(ctx, consumer, id, c.Now)
	case model.ApplyOnce:
		c.Yes, err = found.Inbox.ApplyOnce(ctx, consumer, id, c.Now, c.Effect)
	case model.Deliver:
		c.Delivered, err = found.Consumer.Deliver(ctx, Message(c.Key, c.Delivery, c.Effect))
		if err == nil && !c.Delivered.Known() {
			err = fmt.Errorf("the consumer answered %v, which is not a result", c.Delivered)
		}
	case model.Prune:
		c.Count, err = found.Pruner.Prune(ctx, c.Before)
	case model.Lookup:
		c.Record, c.Yes, err = found.Reader.Lookup(ctx, consumer, id)
	}
	return err
}

// Message returns the message of one delivery.
func Message(key model.Key, delivery int, e model.Effect) model.Message {
	return model.Message{
		Consumer: key.Consumer, ID: key.ID, Body: fmt.Appendf(nil, `{"amount": %d}`, e.Amount), Delivery: delivery, Effect: e,
	}
}
