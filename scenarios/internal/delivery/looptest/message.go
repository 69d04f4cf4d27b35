package looptest

import (
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// message is one message of a plan. The mutex of the execution guards what changes.
type message struct {
	adapters.Outgoing
	number    int
	suite     *suite
	batch     *observe.Messages // that it was made with
	inBatch   int               // from 1
	resent    adapters.Outgoing // the same event under a new id, with the option ResendsEvents
	names     envelope.Forms    // by which a text refers to it: its id, and whatever the team derives from the id
	bodyForms envelope.Forms    // of its body
	onWire    [][]byte          // its id as a driver may send it
	defect    string            // why no loop can handle it; empty: it is good
	faults    []*fault
	madeAt    time.Duration // when it was made and seeded
	idle      time.Duration // see [observe.Timeline.Idle]

	statements map[string]deliverylog.Event // from Message.SQL, with the event for their execution
	copies     []position
	attempts   attempts
	workers    []int    // the worker of each of its deliveries
	repeats    int      // the highest of its deliveries, see [delivery.repeats]
	applied    []string // the names of its effects outside the loop's database
	owed       []string // see [observe.Request.WasDroppedFor]
	isPutAside bool     // the loop has said that it is a dead letter
	// As of the last [execution.look]:
	stored    []observe.Row     // its committed effects
	result    deliverylog.Event // of the watching queries; zero: unknown
	isHalf    bool              // as between two requests of a clean delivery
	isRetried bool              // it waits in another topic that the loop reads
}

// position is where a copy of a message lies.
type position struct {
	partition int
	offset    int64
}

// outgoing builds a message in the team's format.
func outgoing(l *adapters.Loop, m adapters.Message, key string) adapters.Outgoing {
	out := adapters.Outgoing{ID: m.ID, Key: []byte(key), Body: m.Body}
	if l.Key != nil {
		out.Key = l.Key(m.Event)
	}
	if l.Headers != nil {
		out.Headers = l.Headers(m.ID)
	}
	return out
}

// newMessage adds a message to the plan. Until it is published, nobody waits for it. It returns nil if the plan's batch is used up.
func (x *execution) newMessage(key string, faults ...*fault) *message {
	s := x.suite
	x.Mu.Lock()
	defer x.Mu.Unlock()
	m := &message{suite: s, number: len(x.messages) + 1, batch: x.batch, faults: faults, statements: map[string]deliverylog.Event{}}
	m.inBatch = m.number
	if m.batch == nil {
		m.batch = s.Sender.New(1)
		m.inBatch = 1
		m.madeAt = x.At(time.Now())
	} else if m.inBatch > len(m.batch.All) {
		s.NotChecked("in some plans, that the loop goes on after the last fault, because all seeded messages were used up")
		return nil
	}
	if s.watch != nil {
		key = "customer" // the loop may store it, and results have to be comparable
	}
	m.Outgoing = outgoing(s.Loop, m.batch.All[m.inBatch-1], key)
	for _, f := range faults {
		if f.corrupt != nil {
			f.corrupt(m)
		}
	}
	m.bodyForms = envelope.Of(m.Body)
	m.onWire = [][]byte{[]byte(observe.RowID(m.ID))}
	m.recognizeBy(m.Outgoing)
	if s.Config.ResendsEvents && m.number <= len(x.Plan.Keys) {
		m.resent = outgoing(s.Loop, m.batch.Resend(m.inBatch), key)
		m.recognizeBy(m.resent)
	}
	x.messages = append(x.messages, m)
	return m
}

// recognizeBy lets the kit recognise the message by a copy's id, and by its body if that hides the id.
func (m *message) recognizeBy(sent adapters.Outgoing) {
	m.onWire = append(m.onWire, envelope.OnWire(sent.ID)...)
	m.names = slices.Concat(m.names, envelope.Of([]byte(sent.ID)), envelope.OnWire(sent.ID))
	if m.suite.bodyHasID && !m.names.IsIn(sent.Body) {
		m.names = append(m.names, envelope.Of(sent.Body)...)
	}
}

// publishNew publishes a message that the plan does not list.
func (x *execution) publishNew(ctx context.Context, key string, partition int, faults ...*fault) {
	if m := x.newMessage(key, faults...); m != nil {
		x.Check("seed one more message", x.seed(ctx, m))
		x.Check("publish one more message", x.publish(ctx, m, m.Outgoing, partition))
	}
}

func (x *execution) seed(ctx context.Context, m *message) error {
	if x.batch != nil {
		return nil
	}
	x.server.RLock()
	defer x.server.RUnlock()
	return x.Lane.Data.Seed(ctx, m.batch)
}

// published returns the messages that the broker has got. The caller holds x.Mu.
func (x *execution) published() []*message {
	return slices.DeleteFunc(slices.Clone(x.messages), func(m *message) bool { return len(m.copies) == 0 })
}

func (x *execution) publish(ctx context.Context, m *message, out adapters.Outgoing, partition int) error {
	x.publishing.Lock()
	defer x.publishing.Unlock()
	if x.suite.hasOneKey && x.mayRace() {
		partition = 0
	}
	out.Partition = partition
	offset, err := x.Broker.Send(ctx, out)
	if err != nil {
		return x.suite.Errorf("publish a message: %w", err)
	}
	x.Mu.Lock()
	defer x.Mu.Unlock()
	if slices.Contains(m.copies, position{partition, offset}) {
		x.suite.NotChecked("a message that is published twice, because the broker drops the second copy")
		return nil
	}
	m.copies = append(m.copies, position{partition, offset})
	x.Add(deliverylog.Event{Message: m.number, What: deliverylog.Published, Partition: partition, Offset: offset, Detail: string(m.Key)})
	if m.defect != "" {
		x.Add(deliverylog.Event{Message: m.number, What: deliverylog.NeverWorks, Detail: m.defect})
	}
	if x.committed[partition].Has(offset) {
		x.Add(deliverylog.Event{Message: m.number, What: deliverylog.CommittedEarly, Partition: partition, Offset: offset})
	}
	return nil
}

// mayRace reports whether a second partition would let two messages overlap. If it would not, a plan may use one, to test
// how the loop keeps the partitions apart.
func (x *execution) mayRace() bool {
	if x.suite.watchesTotal() || len(x.Plan.Zones) > 1 {
		return true
	}
	return slices.ContainsFunc(x.Plan.Steps, func(s plan.Step) bool { return x.suite.kinds[s.Fault].rebalances })
}

// find returns the message that a value belongs to; nil: there is none. The caller holds x.Mu.
func (x *execution) find(value []byte) *message {
	at := slices.IndexFunc(x.messages, func(m *message) bool { return m.names.IsIn(value) })
	if at < 0 { // a loop that ignores the error of its decoder is left with nothing
		at = slices.IndexFunc(x.messages, func(m *message) bool { return len(value) == 0 && m.defect != "" })
	}
	if at < 0 || len(x.messages[at].copies) == 0 {
		return nil
	}
	return x.messages[at]
}

// isPassedIn reports whether every copy of the message is committed. A shorter plan may publish no copy.
func (m *message) isPassedIn(committed []adapters.Progress) bool {
	return !slices.ContainsFunc(m.copies, func(at position) bool { return !committed[at.partition].Has(at.offset) })
}

// effects returns the names of the effects that the loop has announced or sent, each once.
func (m *message) effects() []string {
	names := slices.Clone(m.applied)
	for _, row := range m.stored {
		names = append(names, row.Name)
	}
	return playscenes.AppendNew(nil, m.suite.Names.All(names)...)
}

// hasEffect reports whether the message has all effects of an undisturbed one.
func (m *message) hasEffect() bool {
	had := m.effects()
	if len(observe.Without(slices.Concat(m.suite.effects, m.suite.Names.All(m.owed)), had)) > 0 {
		return false
	}
	if m.suite.watch != nil {
		return m.result.What == deliverylog.ResultMatches || m.result.What == deliverylog.ResultBeyond
	}
	return len(had) > 0
}

// isOpen reports whether the loop still owes the message its effect.
func (m *message) isOpen() bool { return len(m.copies) > 0 && !m.hasEffect() && !m.isPutAside }
