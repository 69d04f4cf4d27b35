package broken

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Flaws of a [Consumer]. KeysJoined is one of them, too.
const (
	AcksFirst      Flaw = "acknowledged-first"    // the record says DONE before the effect is written
	EffectFirst    Flaw = "effect-first"          // the effect is written before the record, which may then fail
	SeenOnly       Flaw = "seen-set"              // there is no claim, so that concurrent duplicates are all applied
	HandleOnly     Flaw = "dedup-in-the-handle"   // the records are in the worker's memory: unknown to other workers, lost in a crash
	StuckInFlight  Flaw = "stuck-in-flight"       // a claim never expires
	LeaseOfMinutes Flaw = "minutes-for-seconds"   // the lease is so long that the broker gives up before it ends
	ErrorIsDone    Flaw = "error-is-acknowledged" // a failed message is logged and acknowledged
	ShortWindow    Flaw = "window-too-short"      // records are forgotten before the broker's last redelivery
	PruneAtArrival Flaw = "prune-by-arrival"      // the dedup window begins at the first delivery instead of the completion
)

// Flaws of the dedup key of a [Consumer].
const (
	KeyOfTheTime  Flaw = "timestamp-key"     // contains the date of the delivery
	KeyIsTheTime  Flaw = "timestamp-as-key"  // is the consumer's time, which can be the same for two messages
	KeyOfDelivery Flaw = "consumer-made-key" // contains the number of the delivery
)

// Flaws of DeliverBatch.
const (
	BatchLooksFirst Flaw = "batch-looks-first" // reads all records before it writes, so that a duplicate within the batch is applied twice
	BatchOfOneKind  Flaw = "batch-of-one-kind" // after one duplicate, the rest of the batch counts as duplicates
	batchStops      Flaw = "batch-stops"       // the messages after one in flight are acknowledged, because the zero result means "applied"
	BatchByID       Flaw = "batch-by-id"       // duplicates within a batch are found by message id, without the consumer
)

// Table is the database that all consumers of a namespace share.
type Table struct {
	flaw      Flaw
	mu        sync.Mutex
	rows      map[string]*delivery
	lastClaim int
	applied   []model.Applied
}

type delivery struct {
	claim    int
	done     bool
	arrived  time.Time
	until    time.Time // the end of the lease
	finished time.Time
}

// NewTable returns an empty table for consumers with one flaw, or with None.
func NewTable(flaw Flaw) *Table { return &Table{flaw: flaw, rows: map[string]*delivery{}} }

// Effects lists the effects of the applied messages.
func (t *Table) Effects() []model.Applied {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.applied)
}

func (t *Table) write(m model.Message) {
	t.applied = append(t.applied, model.Applied{Consumer: m.Consumer, MessageID: m.ID, Effect: m.Effect})
}

// Consumer is a whole consumer in process. It is safe for concurrent use. Create it with NewConsumer.
type Consumer struct {
	*Table
	rows map[string]*delivery
	now  func() time.Time
}

// NewConsumer returns a worker on a table.
func NewConsumer(t *Table, now func() time.Time) *Consumer {
	if t.flaw == HandleOnly {
		return &Consumer{t, map[string]*delivery{}, now}
	}
	return &Consumer{t, t.rows, now}
}

func (c *Consumer) key(m model.Message) string {
	key := joinedKey(c.flaw, m.Consumer, m.ID)
	switch c.flaw {
	case KeyOfTheTime:
		key += c.now().Format(time.DateOnly)
	case KeyIsTheTime:
		key = c.now().Format(time.RFC3339Nano)
	case KeyOfDelivery:
		key += fmt.Sprint(m.Delivery)
	}
	return key
}

var errTakenOver = errors.New("the claim was taken over")

// Deliver claims a message, does its work, and writes the effect together with DONE.
func (c *Consumer) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	if c.flaw == ShortWindow {
		c.forget(now.Add(-time.Hour))
	}
	key := c.key(m)
	r := c.rows[key]
	switch {
	case r == nil:
		r = &delivery{arrived: now}
		if c.flaw != SeenOnly {
			c.rows[key] = r
		}
	case r.done:
		return model.ResultDuplicate, nil
	case c.flaw == StuckInFlight, now.Before(r.until):
		return model.ResultInFlight, nil
	}
	c.lastClaim++
	claim := c.lastClaim
	r.claim, r.until, r.done = claim, now.Add(c.lease()), c.flaw == AcksFirst
	if c.flaw == AcksFirst {
		r.finished = now
	}
	c.mu.Unlock() // other deliveries run during the work
	runtime.Gosched()
	err := ctx.Err()
	c.mu.Lock()
	if c.flaw == EffectFirst || c.flaw == SeenOnly && err == nil {
		c.write(m)
	}
	if err != nil {
		if c.flaw == ErrorIsDone {
			r.done, r.finished = true, c.now()
			return model.ResultApplied, nil
		}
		return model.ResultInFlight, err
	}
	if r.claim != claim {
		return model.ResultInFlight, errTakenOver
	}
	r.done, r.finished = true, c.now()
	switch c.flaw {
	case EffectFirst:
	case SeenOnly:
		c.rows[key] = r
	default:
		c.write(m)
	}
	return model.ResultApplied, nil
}

func (c *Consumer) lease() time.Duration {
	if c.flaw == LeaseOfMinutes {
		return 30 * time.Hour
	}
	return 30 * time.Second
}

// DeliverBatch handles the messages of one poll.
func (c *Consumer) DeliverBatch(ctx context.Context, batch []model.Message) ([]model.Result, error) {
	results := make([]model.Result, len(batch))
	switch c.flaw {
	case BatchLooksFirst:
		return c.readThenWrite(ctx, batch)
	case BatchOfOneKind:
		for i, m := range batch {
			if r, err := c.Deliver(ctx, m); err != nil || r == model.ResultDuplicate {
				for ; i < len(results); i++ {
					results[i] = model.ResultDuplicate
				}
				break
			}
		}
		return results, nil
	}
	seen := map[string]bool{}
	for i, m := range batch {
		if c.flaw == BatchByID && seen[m.ID] {
			results[i] = model.ResultDuplicate
			continue
		}
		seen[m.ID] = true
		var err error
		if results[i], err = c.Deliver(ctx, m); err != nil {
			results[i] = model.ResultInFlight
		}
		if c.flaw == batchStops && results[i] == model.ResultInFlight {
			break
		}
	}
	return results, nil
}

// readThenWrite reads all records of a batch first, and then applies all messages without a record.
func (c *Consumer) readThenWrite(ctx context.Context, batch []model.Message) ([]model.Result, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now, results := c.now(), make([]model.Result, len(batch))
	for i, m := range batch {
		switch r := c.rows[c.key(m)]; {
		case r != nil && r.done:
			results[i] = model.ResultDuplicate
		case r != nil && now.Before(r.until):
			results[i] = model.ResultInFlight
		}
	}
	for i, m := range batch {
		if results[i] == model.ResultApplied {
			c.lastClaim++
			c.rows[c.key(m)] = &delivery{claim: c.lastClaim, done: true, arrived: now, finished: now}
			c.write(m)
		}
	}
	return results, nil
}

// Prune removes old DONE records.
func (c *Consumer) Prune(_ context.Context, before time.Time) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.forget(before), nil
}

func (c *Consumer) forget(before time.Time) (n int) {
	for key, r := range c.rows {
		at := r.finished
		if c.flaw == PruneAtArrival {
			at = r.arrived
		}
		if r.done && at.Before(before) {
			delete(c.rows, key)
			n++
		}
	}
	return n
}
