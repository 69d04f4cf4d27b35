// Package mailbox is a correct inbox in memory, and a consumer on top of it. One lock protects the mark of a message and its
// effect, so that both are written or neither.
package mailbox

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

var errNoKey = errors.New("mailbox: consumer and id must not be empty")

type message struct{ consumer, id string }

// Box keeps the marks of applied messages, and the effects. It is safe for concurrent use. Create it with New.
type Box struct {
	mu      sync.RWMutex
	marks   map[message]time.Time
	applied []model.Applied
}

// New returns an empty inbox.
func New() *Box { return &Box{marks: map[message]time.Time{}} }

// ApplyOnce applies a message that has no mark.
func (b *Box) ApplyOnce(ctx context.Context, consumer, id string, now time.Time, effect model.Effect) (bool, error) {
	if consumer == "" || id == "" {
		return false, errNoKey
	}
	if err := ctx.Err(); err != nil {
		return false, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.apply(consumer, id, now, effect), nil
}

// apply needs the lock.
func (b *Box) apply(consumer, id string, now time.Time, effect model.Effect) bool {
	key := message{consumer, id}
	if _, marked := b.marks[key]; marked {
		return false
	}
	b.marks[key] = now
	b.applied = append(b.applied, model.Applied{Consumer: consumer, MessageID: id, Effect: effect})
	return true
}

// Prune removes old marks.
func (b *Box) Prune(ctx context.Context, before time.Time) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	had := len(b.marks)
	for key, at := range b.marks {
		if at.Before(before) {
			delete(b.marks, key)
		}
	}
	return had - len(b.marks), nil
}

// Effects lists the effects of the applied messages.
func (b *Box) Effects() []model.Applied {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return append([]model.Applied(nil), b.applied...)
}

// Reading is a Box that can be read. It reports a missing mark as an error, which the contract allows.
type Reading struct{ *Box }

// Lookup reads a mark.
func (r Reading) Lookup(_ context.Context, consumer, id string) (model.Record, bool, error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	at, marked := r.marks[message{consumer, id}]
	if !marked {
		return model.Record{}, false, model.ErrNotFound
	}
	return model.Record{State: model.Done, Attempts: 1, UpdatedAt: at}, true, nil
}

// Reader delivers messages to an inbox. It never answers "in flight".
type Reader struct {
	Box *Box
	Now func() time.Time
}

// Deliver applies one message.
func (c *Reader) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	applied, err := c.Box.ApplyOnce(ctx, m.Consumer, m.ID, c.Now(), m.Effect)
	switch {
	case err != nil:
		return model.ResultInFlight, err
	case !applied:
		return model.ResultDuplicate, nil
	}
	return model.ResultApplied, nil
}

// DeliverBatch applies several messages under one lock. It begins with the last one, because a batch guarantees no order.
func (c *Reader) DeliverBatch(ctx context.Context, batch []model.Message) ([]model.Result, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	now, results := c.Now(), make([]model.Result, len(batch))
	c.Box.mu.Lock()
	defer c.Box.mu.Unlock()
	for i := len(batch) - 1; i >= 0; i-- {
		m := batch[i]
		results[i] = model.ResultDuplicate
		if c.Box.apply(m.Consumer, m.ID, now, m.Effect) {
			results[i] = model.ResultApplied
		}
	}
	return results, nil
}

// Prune removes old marks.
func (c *Reader) Prune(ctx context.Context, before time.Time) (int, error) {
	return c.Box.Prune(ctx, before)
}
