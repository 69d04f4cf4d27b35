// Package broker is a message broker in memory for tests. It delivers every message at least once, and on request it does
// to consumers what real brokers do:
//
//	an acknowledgement is lost                                  LoseAck
//	nothing acknowledges a message in time                      time passes Settings.AckTimeout
//	a consumer gives a message back                             Nack
//	a producer publishes one id twice                           Publish twice: two messages
//	copies arrive at once, while the message is being handled   Burst
//	messages arrive in another order                            Reorder
//	a message comes again long after its acknowledgement        Redeliver
//	a poison message blocks the messages behind it              Settings.Partitions without DeadAfter
//	a poison message becomes a dead letter, and is replayed     Settings.DeadAfter, Dead, Replay
//
// Its clock is the plan's. Every call says what time it is, so 30 days take no time, and Next says when something
// happens next.
//
// Three things are harder for consumers than with some real brokers: an acknowledgement with an old receipt never
// counts, Message.Delivery starts at 1 again for copies and for redeliveries after an acknowledgement, and a burst ignores
// the order of partitions. One thing is easier: a partition delivers one message at a time, so a batch holds several
// messages of one partition only as copies.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package broker

import (
	"bytes"
	"fmt"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Settings choose the kind of broker.
type Settings struct {
	// AckTimeout is how long a delivery may stay unacknowledged before the message comes again. SQS calls it the
	// visibility timeout.
	AckTimeout time.Duration
	// DeadAfter is how many deliveries without an acknowledgement make a message a dead letter. 0: it comes again for
	// ever.
	DeadAfter int
	// Partitions is 0 for a queue: each message that is ready may come, whatever the others do. From 1 on, messages are
	// spread over this many partitions by a hash of their keys, as with Kafka. A partition delivers in the order of
	// publishing, one message at a time. A message that is being handled or waits to come again blocks those behind it.
	Partitions int
	_          struct{}
}

// Broker delivers each message at least once. An instant is an offset from the plan's epoch, and nothing happens between
// two calls. Time never goes back: an earlier instant counts as the latest one that the broker has seen. The broker makes
// no random choice; random plans decide.
//
// All methods may be called from several goroutines. The broker starts no goroutine and needs no Close.
type Broker struct {
	settings Settings

	mu          sync.Mutex
	now         time.Duration
	pick        func(int) int // of Reorder
	messages    map[model.Key][]*message
	entries     int // the number of the last entry
	receipts    int // the last receipt
	ready       orderedEntries
	waiting     orderedEntries
	partitions  map[int]*partition
	current     map[int]*entry // by receipt
	deadLetters []*entry

	published      int // the sequence number of the last message
	unacknowledged int // entries, including dead letters
}

// New returns an empty broker.
func New(s Settings) (*Broker, error) {
	switch {
	case s.AckTimeout <= 0:
		return nil, fmt.Errorf("broker: AckTimeout %v is not positive: every delivery would time out at once", s.AckTimeout)
	case s.DeadAfter < 0:
		return nil, fmt.Errorf("broker: DeadAfter %d is negative; 0 means never", s.DeadAfter)
	case s.Partitions < 0:
		return nil, fmt.Errorf("broker: Partitions %d is negative; 0 means a queue without order", s.Partitions)
	}
	return &Broker{
		settings: s, ready: orderedEntries{compare: byReadyTime}, waiting: orderedEntries{compare: byReadyTime},
		messages: map[model.Key][]*message{}, partitions: map[int]*partition{}, current: map[int]*entry{},
	}, nil
}

// Delivery is one delivery of a message to a consumer.
type Delivery struct {
	// Message.Delivery counts the deliveries of this copy without an acknowledgement, from 1. It starts at 1 again for a
	// copy, for a redelivery after an acknowledgement and for a replayed dead letter. So 1 does not prove that no
	// consumer has seen the message before; the same is true for real brokers.
	model.Message
	// Receipt identifies this delivery.
	Receipt int
	// Sequence numbers the published messages, from 1.
	Sequence int
	// Copy is 0 for the message as published, and counts from 1 the copies that Burst and Redeliver made of it.
	Copy int
	_    struct{}
}

// Publish adds a message that is ready at once. Publishing one id twice makes two messages, as a producer does that
// repeats a publish after a lost answer. Publish ignores m.Delivery.
func (b *Broker) Publish(m model.Message, now time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advance(now)
	b.published++
	key := model.Key{Consumer: m.Consumer, ID: m.ID}
	m.Body = bytes.Clone(m.Body)
	published := &message{content: m, sequence: b.published}
	b.messages[key] = append(b.messages[key], published)
	e := b.newEntry(published)
	published.position = e.position
	e.at, e.partition = b.now, b.partitionOf(key)
	b.makeReady(e)
}

// Poll returns at most so many messages that are ready. The message that has been ready for longest comes first, unless
// [Broker.Reorder] changes the order. A partition gives one message per batch at most. If nothing is ready, Poll returns
// nothing at once.
func (b *Broker) Poll(now time.Duration, most int) []Delivery {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advance(now)
	var batch []Delivery
	for len(batch) < most && b.ready.len() > 0 {
		batch = append(batch, b.deliver(b.ready.removeAt(b.choose(b.ready.len()))))
	}
	return batch
}

func (b *Broker) deliver(e *entry) Delivery {
	if e.partition != nil {
		e.partition.offered = nil
	}
	delete(b.current, e.receipt)
	b.receipts++
	e.receipt = b.receipts
	b.current[e.receipt] = e
	e.deliveries++
	b.waitUntil(addWithoutOverflow(b.now, b.settings.AckTimeout), delivered, e)
	m := e.message()
	m.Body = bytes.Clone(m.Body)
	return Delivery{Message: m, Receipt: e.receipt, Sequence: e.of.sequence, Copy: e.copy}
}

// Outstanding returns how many messages are neither acknowledged nor dead letters. It includes copies and scheduled
// redeliveries.
func (b *Broker) Outstanding() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.unacknowledged - len(b.deadLetters)
}
