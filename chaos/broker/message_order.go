package broker

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Reorder lets polls choose among the ready messages with pick, which gets their number n and returns 0 to n-1. With
// partitions, it chooses among the first message of each. nil restores the normal order.
//
// pick must not call the broker, or it deadlocks. If pick returns a number out of range, Poll panics.
func (b *Broker) Reorder(pick func(n int) int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.pick = pick
}

func (b *Broker) choose(n int) int {
	if b.pick == nil {
		return 0
	}
	i := b.pick(n)
	if i < 0 || i >= n {
		panic(fmt.Sprintf("broker: pick(%d) returned %d", n, i))
	}
	return i
}

// never is an instant that does not come.
const never = time.Duration(math.MaxInt64)

func addWithoutOverflow(now, d time.Duration) time.Duration {
	if now > 0 && d > never-now {
		return never
	}
	return now + d
}

// message is one published message. The broker never forgets it, because it may have to come again at any time.
type message struct {
	content            model.Message
	sequence, position int
	copies             int
	acknowledged       bool
}

func (m *message) key() model.Key {
	return model.Key{Consumer: m.content.Consumer, ID: m.content.ID}
}

type entryState int

const (
	waiting   entryState = iota // for its instant
	ready                       // its instant has come, but others may block it in its partition
	delivered                   // with a consumer, before its timeout
)

// entry is a message or a copy of one. Each entry is delivered and acknowledged separately.
type entry struct {
	of         *message
	copy       int
	number     int // in the order in which entries were made
	position   int // in its partition
	partition  *partition
	deliveries int
	receipt    int // of its last delivery
	state      entryState
	at         time.Duration // ready since, or waiting or delivered until
}

func (e *entry) message() model.Message {
	m := e.of.content
	m.Delivery = e.deliveries
	return m
}

func (b *Broker) newEntry(m *message) *entry {
	b.entries++
	b.unacknowledged++
	return &entry{of: m, number: b.entries, position: b.entries}
}

// partition holds its unfinished messages in order. Polls only ever see the first one.
type partition struct {
	orderedEntries
	offered *entry // the one that polls can see
}

// partitionOf returns the partition of a key, and nil in a queue.
func (b *Broker) partitionOf(key model.Key) *partition {
	if b.settings.Partitions == 0 {
		return nil
	}
	h := fnv.New64a()
	// Without the length, ("a", "bc") and ("ab", "c") would be the same text.
	h.Write([]byte(strconv.Itoa(len(key.Consumer)) + ":" + key.Consumer + key.ID))
	n := int(h.Sum64() % uint64(b.settings.Partitions))
	if b.partitions[n] == nil {
		b.partitions[n] = &partition{orderedEntries: orderedEntries{compare: byPosition}}
	}
	return b.partitions[n]
}

// makeReady expects an entry whose instant has come.
func (b *Broker) makeReady(e *entry) {
	e.state = ready
	if e.partition == nil {
		b.ready.add(e)
		return
	}
	e.partition.add(e)
	b.offerFirst(e.partition)
}

// offerFirst shows polls the first message of a partition if it is ready, and no other one of that partition.
func (b *Broker) offerFirst(p *partition) {
	var first *entry
	if p.len() > 0 && p.first().state == ready {
		first = p.first()
	}
	if p.offered == first {
		return
	}
	if p.offered != nil {
		b.ready.remove(p.offered)
	}
	if p.offered = first; first != nil {
		b.ready.add(first)
	}
}

// leavePartition unblocks the messages behind an entry.
func (b *Broker) leavePartition(e *entry) {
	if e.partition != nil {
		e.partition.remove(e)
		b.offerFirst(e.partition)
	}
}

// orderedEntries are sorted by compare. Polls and partitions mostly add at the end and remove the first one, which moves
// no other entry.
type orderedEntries struct {
	entries []*entry
	compare func(a, b *entry) int
}

func byReadyTime(a, b *entry) int {
	return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.position, b.position), cmp.Compare(a.number, b.number))
}

func byPosition(a, b *entry) int {
	return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(a.number, b.number))
}

func (o *orderedEntries) len() int      { return len(o.entries) }
func (o *orderedEntries) first() *entry { return o.entries[0] }

// add does nothing if the entry is there already.
func (o *orderedEntries) add(e *entry) {
	if i, found := slices.BinarySearchFunc(o.entries, e, o.compare); !found {
		o.entries = slices.Insert(o.entries, i, e)
	}
}

func (o *orderedEntries) remove(e *entry) {
	if i, found := slices.BinarySearchFunc(o.entries, e, o.compare); found {
		o.removeAt(i)
	}
}

func (o *orderedEntries) removeAt(i int) *entry {
	e := o.entries[i]
	if i == 0 {
		o.entries[0] = nil
		o.entries = o.entries[1:]
	} else {
		o.entries = slices.Delete(o.entries, i, i+1)
	}
	return e
}
