// Package tickets is a correct consumer that claims a message under a lease, does its work, and writes the effect
// together with DONE if the claim is still its own. Its options are the habits of real teams.
package tickets

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Style lists the differences between correct consumers.
type Style struct {
	Lease        time.Duration // 0: 30s
	LoudInFlight bool          // "in flight" comes with an error
	SwallowsAll  bool          // every error is answered as "in flight", without an error
	GivesBack    bool          // a failed handler releases its claim at once
	BuryAfter    int           // after so many claims the message is buried; 0: never
	Window       time.Duration // each delivery removes records that are older, by its own clock; 0: only Prune does
	Unsteady     bool          // the reply to every other write is lost once, and the consumer writes again
}

var (
	errInFlight  = errors.New("tickets: another worker handles the message")
	errTakenOver = errors.New("tickets: the claim was taken over")
	errNoReply   = errors.New("tickets: no reply")
)

type message struct{ consumer, id string }

type record struct {
	claim      int64 // unique among all claims
	attempts   int
	leaseUntil time.Time
	finished   time.Time // zero: not yet
	buried     bool
}

// Desk is the database that all consumers of a namespace share. It is safe for concurrent use. Create it with NewDesk.
type Desk struct {
	options   Style
	mu        sync.Mutex
	lastClaim int64
	records   map[message]*record
	applied   []model.Applied
}

// NewDesk returns an empty database.
func NewDesk(options Style) *Desk {
	if options.Lease == 0 {
		options.Lease = 30 * time.Second
	}
	return &Desk{options: options, records: map[message]*record{}}
}

// Effects lists the effects of the applied messages.
func (d *Desk) Effects() []model.Applied {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.applied)
}

// begin returns the number of a new claim, or 0 and the answer to the broker.
func (d *Desk) begin(k message, now time.Time) (claim int64, answer model.Result) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if window := d.options.Window; window > 0 {
		d.pruneLocked(now.Add(-window))
	}
	r := d.records[k]
	switch {
	case r == nil:
		r = &record{}
		d.records[k] = r
	case r.buried:
		return 0, model.ResultBuried
	case !r.finished.IsZero():
		return 0, model.ResultDuplicate
	case now.Before(r.leaseUntil):
		return 0, model.ResultInFlight
	}
	if n := d.options.BuryAfter; n > 0 && r.attempts >= n {
		r.buried = true
		return 0, model.ResultBuried
	}
	d.lastClaim++
	r.claim = d.lastClaim
	r.attempts++
	r.leaseUntil = now.Add(d.options.Lease)
	return r.claim, model.ResultApplied
}

// finish writes the effect and DONE. If the same claim asks again, it succeeds again and changes nothing.
func (d *Desk) finish(k message, claim int64, now time.Time, e model.Effect) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.records[k]
	if r == nil || r.claim != claim || r.buried {
		return errTakenOver
	}
	if !r.finished.IsZero() {
		return nil
	}
	r.finished = now
	d.applied = append(d.applied, model.Applied{Consumer: k.consumer, MessageID: k.id, Effect: e})
	if d.options.Unsteady && len(d.applied)%2 == 0 {
		return errNoReply
	}
	return nil
}

func (d *Desk) release(k message, claim int64, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := d.records[k]; r != nil && r.claim == claim && r.finished.IsZero() {
		r.leaseUntil = now
	}
}

func (d *Desk) pruneLocked(before time.Time) (n int) {
	for k, r := range d.records {
		if !r.finished.IsZero() && r.finished.Before(before) {
			delete(d.records, k)
			n++
		}
	}
	return n
}

// Clerk is one worker on a Desk.
type Clerk struct {
	Desk *Desk
	Now  func() time.Time
}

// Deliver handles one message.
func (c *Clerk) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	result, err := c.deliver(ctx, m)
	switch {
	case err != nil && c.Desk.options.SwallowsAll:
		return model.ResultInFlight, nil
	case err == nil && result == model.ResultInFlight && c.Desk.options.LoudInFlight:
		return result, errInFlight
	}
	return result, err
}

func (c *Clerk) deliver(ctx context.Context, m model.Message) (model.Result, error) {
	k := message{m.Consumer, m.ID}
	claim, answer := c.Desk.begin(k, c.Now())
	if claim == 0 {
		return answer, nil
	}
	if err := ctx.Err(); err != nil { // the handler fails if its context has ended
		if c.Desk.options.GivesBack {
			c.Desk.release(k, claim, c.Now())
		}
		return model.ResultInFlight, err
	}
	err := c.Desk.finish(k, claim, c.Now(), m.Effect)
	if errors.Is(err, errNoReply) {
		err = c.Desk.finish(k, claim, c.Now(), m.Effect)
	}
	if err != nil {
		return model.ResultInFlight, err
	}
	return model.ResultApplied, nil
}

// Polling is a Clerk that also takes batches and offers Prune.
type Polling struct{ *Clerk }

// DeliverBatch handles one message after the other. A message that fails waits for its redelivery.
func (c Polling) DeliverBatch(ctx context.Context, batch []model.Message) ([]model.Result, error) {
	results := make([]model.Result, len(batch))
	for i, m := range batch {
		result, err := c.Deliver(ctx, m)
		if err != nil {
			result = model.ResultInFlight
		}
		results[i] = result
	}
	return results, nil
}

// Prune removes old DONE records.
func (c Polling) Prune(_ context.Context, before time.Time) (int, error) {
	c.Desk.mu.Lock()
	defer c.Desk.mu.Unlock()
	return c.Desk.pruneLocked(before), nil
}
