package broker

import "time"

// Ack acknowledges a delivery, so the message does not come again. Ack returns false and changes nothing if the receipt
// is old: the delivery was acknowledged, the message became a dead letter, or it timed out and was delivered again. SQS
// may delete a message for an old receipt. Here it never does, which is harder for consumers, because more messages come
// again.
//
// A delivery that has timed out can still be acknowledged until the next delivery.
func (b *Broker) Ack(receipt int, now time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advance(now)
	e, ok := b.current[receipt]
	if !ok {
		return false
	}
	delete(b.current, e.receipt)
	b.stopWaiting(e)
	b.leavePartition(e)
	e.of.acknowledged = true
	b.unacknowledged--
	return true
}

// LoseAck stands for an acknowledgement that the consumer sent and the broker never got. The message comes again after
// AckTimeout. LoseAck returns false if the receipt is old.
func (b *Broker) LoseAck(receipt int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, ok := b.current[receipt]
	return ok
}

// Nack gives a delivery back. The message is ready again at visibleAt, or at once if that is past. After its last allowed
// delivery it becomes a dead letter at once. Nack returns false and changes nothing if the receipt is old.
func (b *Broker) Nack(receipt int, visibleAt time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	e, ok := b.current[receipt]
	if !ok {
		return false
	}
	delete(b.current, receipt)
	b.stopWaiting(e)
	if b.isLastDelivery(e) {
		b.makeDeadLetter(e)
		return true
	}
	b.waitUntil(max(visibleAt, b.now), waiting, e)
	b.advance(b.now)
	return true
}

// Next returns the next instant, later than now, at which something happens without a call: a message is ready, or
// becomes a dead letter and may unblock those behind it. A test can move its clock there. Next returns false if nothing
// is going to happen.
func (b *Broker) Next(now time.Duration) (time.Duration, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advance(now)
	if b.waiting.len() == 0 || b.waiting.first().at == never {
		return 0, false
	}
	return b.waiting.first().at, true
}

// advance moves the clock. Each entry whose time has come is ready. A delivery that timed out is delivered again or
// becomes a dead letter.
func (b *Broker) advance(now time.Duration) {
	b.now = max(b.now, now)
	for b.waiting.len() > 0 && b.waiting.first().at <= b.now {
		e := b.waiting.removeAt(0)
		if e.state == delivered && b.isLastDelivery(e) {
			delete(b.current, e.receipt)
			b.makeDeadLetter(e)
			continue
		}
		b.makeReady(e)
	}
}

// waitUntil lets an entry wait for an instant, in the broker or with a consumer. It keeps its place in its partition.
func (b *Broker) waitUntil(at time.Duration, state entryState, e *entry) {
	e.state, e.at = state, at
	b.waiting.add(e)
}

// stopWaiting removes an entry from those that wait for an instant, or from those that Poll chooses from.
func (b *Broker) stopWaiting(e *entry) {
	switch {
	case e.state != ready:
		b.waiting.remove(e)
	case e.partition == nil:
		b.ready.remove(e)
	case e.partition.offered == e:
		b.ready.remove(e)
		e.partition.offered = nil
	}
}
