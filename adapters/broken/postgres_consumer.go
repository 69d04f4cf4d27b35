package broken

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/model"
)

// AllOnError is a flaw of a [PostgresConsumer]: after an error in a batch, the whole batch is acknowledged.
const AllOnError Flaw = "batch-done-on-error"

// PostgresConsumer is a whole consumer on a [PostgresInbox].
type PostgresConsumer struct {
	PostgresInbox
	Now func() time.Time
}

// Deliver handles one message.
func (c PostgresConsumer) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	if c.flaw == NeverReconnects && c.circuit.open.Load() {
		return model.ResultInFlight, errCircuitOpen
	}
	applied, err := c.ApplyOnce(ctx, m.Consumer, m.ID, c.Now(), m.Effect)
	switch {
	case refused(err):
		return c.withoutServer(err)
	case err != nil:
		return model.ResultInFlight, err
	case !applied:
		return model.ResultDuplicate, nil
	}
	return model.ResultApplied, nil
}

// DeliverBatch handles the messages of one poll, one after the other.
func (c PostgresConsumer) DeliverBatch(ctx context.Context, batch []model.Message) ([]model.Result, error) {
	results := make([]model.Result, len(batch))
	for i, m := range batch {
		var err error
		results[i], err = c.Deliver(ctx, m)
		switch {
		case err != nil && c.flaw == AllOnError: // the consumer acknowledges the whole batch
			return make([]model.Result, len(batch)), nil
		case err != nil:
			results[i] = model.ResultInFlight
		}
	}
	return results, nil
}
