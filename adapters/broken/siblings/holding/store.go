// Package holding is a correct store whose handles remember their claims. Complete therefore knows whose call it is, although
// it gets no claim.
package holding

import (
	"context"
	"errors"
	"sync"
	"time"
)

// The two values of Record.State.
const (
	StateProcessing = "PROCESSING"
	StateDone       = "DONE"
)

var (
	// ErrUnknownMessage is returned by Complete when the table has no record of the message.
	ErrUnknownMessage = errors.New("holding: unknown message")
	// ErrNotHeld is returned by Complete when the message's current claim was not made through this handle.
	ErrNotHeld = errors.New("holding: claim not held by this handle")
)

// Record is the state of one message for one consumer.
type Record struct {
	State      string
	Attempts   int
	LeaseUntil time.Time
	UpdatedAt  time.Time
}

type key struct{ consumer, messageID string }

// entry is a record with the number of its current claim.
type entry struct {
	rec   Record
	claim uint64
}

// Table is the backing store shared by all handles; it is safe for concurrent use.
type Table struct {
	mu        sync.Mutex // also guards the fields of every Holding of the table
	entries   map[key]entry
	lastClaim uint64 // never reused, so a claim from before a prune cannot match a later one
	prunes    uint64 // prunes that removed something
}

// NewTable returns an empty table.
func NewTable() *Table {
	return &Table{entries: make(map[key]entry)}
}

// Open returns a new handle. Each worker needs its own, because all calls on one handle share its claims.
func (t *Table) Open() *Holding {
	return &Holding{table: t, claims: make(map[key]uint64)}
}

// Holding is one worker's access to a Table. It remembers the claims made through it. It is safe for concurrent use.
type Holding struct {
	table  *Table
	claims map[key]uint64
	swept  uint64 // value of table.prunes when claims was last swept
}

// Begin claims the message if it is new or its lease has expired.
func (h *Holding) Begin(ctx context.Context, consumer, messageID string, now time.Time, lease time.Duration) (Record, bool, error) {
	if err := ctx.Err(); err != nil {
		return Record{}, false, err
	}
	t, k := h.table, key{consumer, messageID}
	t.mu.Lock()
	defer t.mu.Unlock()
	h.sweep()

	e, ok := t.entries[k]
	if ok && (e.rec.State == StateDone || now.Before(e.rec.LeaseUntil)) {
		return e.rec, false, nil
	}
	t.lastClaim++
	e.claim = t.lastClaim
	e.rec = Record{
		State:      StateProcessing,
		Attempts:   e.rec.Attempts + 1,
		LeaseUntil: now.Add(lease),
		UpdatedAt:  now,
	}
	t.entries[k] = e
	h.claims[k] = e.claim
	return e.rec, true, nil
}

// Complete makes the message DONE if this handle has its current claim, even after the lease has expired. A second call
// changes nothing.
func (h *Holding) Complete(ctx context.Context, consumer, messageID string, now time.Time) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	t, k := h.table, key{consumer, messageID}
	t.mu.Lock()
	defer t.mu.Unlock()

	e, ok := t.entries[k]
	if !ok {
		return ErrUnknownMessage
	}
	if claim, held := h.claims[k]; !held || claim != e.claim {
		return ErrNotHeld
	}
	if e.rec.State == StateDone {
		return nil
	}
	e.rec.State = StateDone
	e.rec.LeaseUntil = time.Time{}
	e.rec.UpdatedAt = now
	t.entries[k] = e
	return nil
}

// Prune removes old DONE records.
func (h *Holding) Prune(ctx context.Context, before time.Time) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	t := h.table
	t.mu.Lock()
	defer t.mu.Unlock()

	removed := 0
	for k, e := range t.entries {
		if e.rec.State == StateDone && e.rec.UpdatedAt.Before(before) {
			delete(t.entries, k)
			removed++
		}
	}
	if removed > 0 {
		t.prunes++
	}
	h.sweep()
	return removed, nil
}

// sweep forgets stale claims once after each prune. A handle that lives long would otherwise outgrow its table. The table
// must be locked.
func (h *Holding) sweep() {
	if h.swept == h.table.prunes {
		return
	}
	for k, claim := range h.claims {
		if e, ok := h.table.entries[k]; !ok || e.claim != claim {
			delete(h.claims, k)
		}
	}
	h.swept = h.table.prunes
}
