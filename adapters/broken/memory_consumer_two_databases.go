package broken

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/model"
)

// SendsInDoubt is a flaw of a [TwoDatabaseConsumer], like AcksFirst and EffectFirst. It records PROCESSING before the effect, and repeats the
// effect of every message that it finds in this state.
const SendsInDoubt Flaw = "sends-in-doubt"

// TwoDatabases are a database with the dedup records and one with the effects. No transaction spans both. They survive a
// crash of the consumers.
type TwoDatabases struct {
	flaw    Flaw
	mu      sync.Mutex
	records map[model.Key]model.State
	rows    map[model.Key]bool // the business table with its unique key
	applied []model.Applied
	inDoubt int
}

// NewTwoDatabases returns empty databases for consumers with one flaw, or with None.
func NewTwoDatabases(flaw Flaw) *TwoDatabases {
	return &TwoDatabases{flaw: flaw, records: map[model.Key]model.State{}, rows: map[model.Key]bool{}}
}

// Effects lists the effects of the applied messages.
func (d *TwoDatabases) Effects() []model.Applied {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.applied)
}

// Doubts counts the deliveries that found their message in the state PROCESSING. Each may have repeated an effect.
func (d *TwoDatabases) Doubts() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.inDoubt
}

// Apart writes the effect to one database and the dedup record to another. It can crash between two writes.
// It handles one delivery at a time.
//
// With None, the business table has a unique key. A repeated effect then changes nothing, so that the effect can safely be
// written first.
type TwoDatabaseConsumer struct {
	*TwoDatabases
	alive context.Context
}

// NewApart returns a worker that crashes when the context alive ends.
func NewTwoDatabaseConsumer(d *TwoDatabases, alive context.Context) *TwoDatabaseConsumer {
	return &TwoDatabaseConsumer{d, alive}
}

var errCrashed = errors.New("the consumer crashed")

// Deliver handles one message.
func (c *TwoDatabaseConsumer) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	if err := ctx.Err(); err != nil {
		return model.ResultInFlight, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	key := model.Key{Consumer: m.Consumer, ID: m.ID}
	switch c.records[key] {
	case model.Done:
		return model.ResultDuplicate, nil
	case model.Processing:
		c.inDoubt++
	}
	effect := func() { c.write(key, m) }
	record := func(s model.State) func() { return func() { c.records[key] = s } }
	steps := []func(){effect, record(model.Done)}
	switch c.flaw {
	case AcksFirst:
		slices.Reverse(steps)
	case SendsInDoubt:
		steps = append([]func(){record(model.Processing)}, steps...)
	}
	for _, step := range steps {
		if c.alive.Err() != nil {
			return model.ResultInFlight, errCrashed
		}
		step()
	}
	if c.alive.Err() != nil {
		return model.ResultInFlight, errCrashed
	}
	return model.ResultApplied, nil
}

func (c *TwoDatabaseConsumer) write(key model.Key, m model.Message) {
	if c.flaw == None && c.rows[key] {
		return // the unique key refuses the second row
	}
	c.rows[key] = true
	c.applied = append(c.applied, model.Applied{Consumer: m.Consumer, MessageID: m.ID, Effect: m.Effect})
}
