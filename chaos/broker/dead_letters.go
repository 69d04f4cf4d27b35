package broker

import (
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Dead returns the dead letters, oldest first, each with the number of its deliveries.
func (b *Broker) Dead() []model.Message {
	b.mu.Lock()
	defer b.mu.Unlock()
	letters := make([]model.Message, len(b.deadLetters))
	for i, e := range b.deadLetters {
		letters[i] = e.message()
	}
	return letters
}

// Replay makes the dead letters of one id ready at once, behind everything that was published before. Their deliveries
// are counted from 1 again. Replay returns an error if the id has no dead letter.
func (b *Broker) Replay(id model.Key, now time.Duration) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advance(now)
	var replayed []*entry
	kept := b.deadLetters[:0:0]
	for _, e := range b.deadLetters {
		if e.of.key() == id {
			replayed = append(replayed, e)
		} else {
			kept = append(kept, e)
		}
	}
	if len(replayed) == 0 {
		return fmt.Errorf("broker: replay %v, which is no dead letter", id)
	}
	b.deadLetters = kept
	for _, e := range replayed {
		b.entries++
		e.number, e.position = b.entries, b.entries
		e.deliveries, e.at = 0, b.now
		b.makeReady(e)
	}
	return nil
}

func (b *Broker) isLastDelivery(e *entry) bool {
	return b.settings.DeadAfter > 0 && e.deliveries >= b.settings.DeadAfter
}

// makeDeadLetter expects an entry that waits for nothing any more.
func (b *Broker) makeDeadLetter(e *entry) {
	b.leavePartition(e)
	b.deadLetters = append(b.deadLetters, e)
}
