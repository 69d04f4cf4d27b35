package broker

import (
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Burst makes n more copies of a message ready at once, even while a consumer handles the message, and even after its
// acknowledgement. If the id was published twice, Burst copies the last message. Each copy is delivered and acknowledged
// separately.
//
// Copies have no order and block nothing, in partitions, too. They are like the messages that a consumer gets after a
// rebalance while the previous consumer still works on them.
func (b *Broker) Burst(key model.Key, n int, now time.Duration) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advance(now)
	published := b.messages[key]
	switch {
	case n < 1:
		return fmt.Errorf("broker: burst of %d copies of %v: at least one is needed", n, key)
	case len(published) == 0:
		return fmt.Errorf("broker: burst of %v, which was never published", key)
	}
	for range n {
		e := b.newCopy(published[len(published)-1])
		e.at = b.now
		b.makeReady(e)
	}
	return nil
}

// Redeliver schedules another delivery of an acknowledged message, as after a rebalance, a restored offset or a replayed
// topic. Use it to redeliver at the edge of the dedup window or after it. It can be called several times for one message.
//
// Until that instant the message blocks nothing. Then it takes its old place in its partition, before everything that
// was published later. Redeliver returns an error for a message without an acknowledgement, because that comes again
// anyway.
func (b *Broker) Redeliver(key model.Key, at time.Duration) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	published := b.messages[key]
	for i := len(published) - 1; i >= 0; i-- {
		if m := published[i]; m.acknowledged {
			e := b.newCopy(m)
			e.partition = b.partitionOf(key)
			e.position = m.position
			b.waitUntil(at, waiting, e)
			b.advance(b.now)
			return nil
		}
	}
	return fmt.Errorf("broker: redeliver %v, which was not acknowledged", key)
}

func (b *Broker) newCopy(m *message) *entry {
	m.copies++
	e := b.newEntry(m)
	e.copy = m.copies
	return e
}
