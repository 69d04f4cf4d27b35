// Package upsert is a correct consumer without a dedup record: the business table has a unique key. It always answers
// "applied", because it does not know whether the row existed.
package upsert

import (
	"context"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

type order struct{ consumer, id string }

// Orders is the business table. It is safe for concurrent use. Create it with New.
type Orders struct {
	mu   sync.Mutex
	rows map[order]model.Effect
}

// New returns an empty table.
func New() *Orders { return &Orders{rows: map[order]model.Effect{}} }

// Deliver inserts the row if there is none.
func (o *Orders) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, conflict := o.rows[order{m.Consumer, m.ID}]; !conflict {
		o.rows[order{m.Consumer, m.ID}] = m.Effect
	}
	return model.ResultApplied, nil
}

// Effects lists the rows.
func (o *Orders) Effects() []model.Applied {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := make([]model.Applied, 0, len(o.rows))
	for k, e := range o.rows {
		all = append(all, model.Applied{Consumer: k.consumer, MessageID: k.id, Effect: e})
	}
	return all
}

// Marked is the same consumer with a dedup record in front of the table. It recognizes a duplicate within the window. After
// that, the unique key still prevents a second effect.
type Marked struct {
	Orders *Orders
	Marks  *sync.Map // the time of the first delivery, by order
	Now    func() time.Time
}

// Deliver inserts the row if there is neither a record nor a row.
func (m Marked) Deliver(ctx context.Context, msg model.Message) (model.Result, error) {
	key := order{msg.Consumer, msg.ID}
	if _, done := m.Marks.Load(key); done {
		return model.ResultDuplicate, nil
	}
	result, err := m.Orders.Deliver(ctx, msg)
	if err == nil { // a crash before this line is harmless, because the row has a unique key
		m.Marks.LoadOrStore(key, m.Now())
	}
	return result, err
}

// Prune removes old dedup records.
func (m Marked) Prune(_ context.Context, before time.Time) (n int, err error) {
	m.Marks.Range(func(key, at any) bool {
		if at.(time.Time).Before(before) && m.Marks.CompareAndDelete(key, at) {
			n++
		}
		return true
	})
	return n, nil
}
