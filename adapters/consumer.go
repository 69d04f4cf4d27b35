package adapters

import (
	"context"

	"github.com/effectonce/effectonce/model"
)

// Consumer is a whole message consumer, tested as a black box: the kit delivers messages, and checks the results and
// the effects.
//
// Deliver must write m.Effect unchanged as its business effect, where [Harness].Effects can read it. Every delivery
// carries an effect with a new ID, so the kit can tell a duplicate effect from the first one. Use [Env].Now as the
// clock. Let the handler return the error of m.Effect.Err(ctx), so that plans can fail it.
//
// The kit checks these rules:
//   - A message has at most one effect within the dedup window.
//   - After [model.ResultApplied] or [model.ResultDuplicate], the message has its effect.
//   - [model.ResultInFlight] is correct only while another delivery of the message runs, or after a delivery that did
//     not finish. It is wrong once the broker's longest redelivery (Contract.Redelivery) has passed since then, because
//     the broker would give up and lose the message.
//   - An error is correct wherever ResultInFlight is, and wherever a fault explains it.
//
// If the consumer also implements [BatchConsumer], the kit delivers batches too. If it has a Prune method like
// [model.Store], the kit calls it to clean up.
type Consumer interface {
	Deliver(ctx context.Context, m model.Message) (model.Result, error)
}

// BatchConsumer is a [Consumer] that handles all messages of one poll in one call. The same message may occur twice in
// a batch.
type BatchConsumer interface {
	// DeliverBatch returns one result per message, in the order of the batch. An error is correct for the whole batch if
	// it is correct for one of its messages. The kit then assumes that any of the messages may have been handled.
	DeliverBatch(ctx context.Context, batch []model.Message) ([]model.Result, error)
}
