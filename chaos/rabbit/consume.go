package rabbit

import (
	"cmp"
	"crypto/rand"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos"
)

type consumer struct {
	queue             string
	autoAck           bool
	cancelledByClient bool
	cancelledByProxy  bool // see [Connection.CancelConsumers]
}

// The bits of the methods of the class basic.
const (
	getNoAck         = 1 << 0
	consumeNoAck     = 1 << 1
	consumeExclusive = 1 << 2
	cancelNoWait     = 1 << 0
	redelivered      = 1 << 0 // of deliver and get-ok
	multiple         = 1 << 0 // of ack and nack
	rejectRequeue    = 1 << 0
	nackRequeue      = 1 << 1
)

// subscribe notes a basic.consume or a basic.get. The caller holds l.mu.
func (l *link) subscribe(ch *channel, c *command) {
	autoAck := c.bits&getNoAck != 0
	if c.method == basicConsume {
		autoAck = c.bits&consumeNoAck != 0
		if c.text == "" { // the proxy chooses the consumer tag in place of the server
			c.text = "amq.ctag-" + rand.Text()
		}
	}
	q := l.queue(c.queue)
	if !q.hasMirror() {
		return // no client has declared the queue, so the server will answer NOT_FOUND
	}
	ch.consumers[c.text] = &consumer{queue: c.queue, autoAck: autoAck}
	q.isRead = true
	if c.method == basicConsume && c.bits&consumeExclusive != 0 {
		q.isSerial = true
	}
	seen := &l.process.seen
	if !slices.Contains(seen.Read, c.queue) {
		seen.Read = append(seen.Read, c.queue)
	}
}

// deliver removes the number from a message's headers, and notes which channel holds the message.
func (l *link) deliver(c *command) {
	defer l.noteTag(c)
	headers := c.properties.headers
	at := headers.index(numberHeader)
	if at < 0 {
		return
	}
	number := string(headers[at].value)
	c.properties.headers = slices.Delete(headers, at, at+1)
	l.mu.Lock()
	ch := l.channels[c.channel]
	if ch == nil || c.method == basicReturn || ch.consumers[c.text] == nil {
		l.mu.Unlock()
		return
	}
	receiver := ch.consumers[c.text]
	m := l.copyOf(number, receiver.queue)
	if l.process.redelivers && m.Number > 0 {
		l.markRedelivered(c, l.queue(receiver.queue))
	}
	m.Deliveries++
	m.holders++
	ch.unacked[c.tag] = m
	if m.ReadAt.IsZero() {
		m.ReadAt = time.Now()
	}
	l.process.seen.First = cmp.Or(l.process.seen.First, m.Number)
	l.mu.Unlock()
	if receiver.autoAck {
		l.finish(ch, []settlement{{tag: c.tag, message: m, how: "autoAck"}})
	}
}

func (l *link) noteTag(c *command) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if ch := l.channels[c.channel]; ch != nil && c.method != basicReturn {
		ch.delivered = c.tag
	}
}

// voidEarlyTag is for a client that sends a tag of its old channel on a new one. If the server has that delivery on its way, it would
// settle a message which the proxy has not seen. So the server gets a tag that it does not know, as if it had been slower.
func (l *link) voidEarlyTag(ch *channel, c *command) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.tag > ch.delivered {
		c.tag = math.MaxInt64
	}
}

// settlement is what an ack, a nack or a reject does to one message.
type settlement struct {
	tag     uint64
	message *stored
	requeue bool
	how     string // see [Ack.How]
}

func (s settlement) ack() Ack {
	return Ack{Queue: s.message.Queue, Number: s.message.Number, How: s.how}
}

func (l *link) settlements(ch *channel, c *command) (settlements []settlement) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.tag > ch.delivered { // the server refuses it, also with multiple
		return nil
	}
	for _, tag := range coveredTags(c, ch.unacked) {
		s := settlement{tag: tag, message: ch.unacked[tag]}
		switch {
		case c.method == basicReject:
			s.requeue = c.bits&rejectRequeue != 0
			s.how = "a reject without requeue"
		case c.method == basicNack:
			s.requeue = c.bits&nackRequeue != 0
			s.how = "a nack without requeue"
		case tag != c.tag:
			s.how = "a later ack with multiple=true"
		}
		settlements = append(settlements, s)
	}
	return settlements
}

// coveredTags returns the open tags that an ack, a nack or a reject is for.
func coveredTags[T any](c *command, open map[uint64]T) []uint64 {
	isMultiple := c.method != basicReject && c.bits&multiple != 0
	covers := func(tag uint64) bool {
		if !isMultiple {
			return tag == c.tag
		}
		return tag <= c.tag || c.tag == 0 // with multiple, the tag 0 stands for all open tags
	}
	tags := slices.Sorted(maps.Keys(open))
	return slices.DeleteFunc(tags, func(tag uint64) bool { return !covers(tag) })
}

// settle handles an ack, a nack or a reject of the client.
func (l *link) settle(ch *channel, c *command) {
	l.voidEarlyTag(ch, c)
	settlements := l.settlements(ch, c)
	if ch.transactional {
		ch.uncommitted = append(ch.uncommitted, settlements...)
		l.send(c)
		return
	}
	if l.endAtRequeue(ch, c, settlements) {
		return
	}
	l.decide(ch, settlements, func() bool { return l.execute(ch, c) })
}

// endAtRequeue applies [Connection.EndAtRequeue], and reports whether it has sent acks in place of the command.
func (l *link) endAtRequeue(ch *channel, c *command, settlements []settlement) bool {
	l.mu.Lock()
	tell := l.process.onRequeue
	l.mu.Unlock()
	if tell == nil || len(settlements) == 0 || !settlements[0].requeue {
		return false
	}
	for _, s := range settlements {
		if l.execute(ch, &command{channel: c.channel, method: basicAck, tag: s.tag}) {
			l.mu.Lock()
			l.release(ch, s.tag)
			s.message.departures++
			l.mu.Unlock()
			tell(s.ack())
		}
	}
	return true
}

func (l *link) commit(ch *channel, c *command) {
	var reply *command
	l.decide(ch, ch.uncommitted, func() bool {
		reply = l.ask(ch, c)
		return reply != nil
	})
	ch.uncommitted = nil
	if reply != nil {
		l.sendToClient(reply)
	}
}

// decide asks OnAck, and acts on its answer. forward sends the settlements, and reports whether the server has accepted
// them.
func (l *link) decide(ch *channel, settlements []settlement, forward func() bool) {
	answer := l.askOnAck(settlements)
	if answer != chaos.Refuse && forward() {
		l.finish(ch, settlements)
	}
	if answer != chaos.Pass {
		l.end()
	}
}

// askOnAck asks about each message that ends for good, and returns the first answer that is a fault.
func (l *link) askOnAck(settlements []settlement) chaos.Answer {
	onAck := l.process.options.OnAck
	if onAck == nil {
		return chaos.Pass
	}
	for _, s := range settlements {
		if s.requeue {
			continue
		}
		if answer := onAck(s.ack()); answer != chaos.Pass {
			return answer
		}
	}
	return chaos.Pass
}

// finish notes the settlements that the server has accepted.
func (l *link) finish(ch *channel, settlements []settlement) {
	for _, s := range settlements {
		l.mu.Lock()
		l.release(ch, s.tag)
		if !s.requeue {
			s.message.departures++
		}
		l.mu.Unlock()
		if acked := l.process.options.Acked; acked != nil && !s.requeue {
			acked(s.ack())
		}
	}
}

// releaseAll notes that the server takes back all messages of a channel. The caller holds l.mu.
func (l *link) releaseAll(ch *channel) {
	for tag := range ch.unacked {
		l.release(ch, tag)
	}
}

// release notes that a channel no longer holds a message. The caller holds l.mu.
func (l *link) release(ch *channel, tag uint64) {
	if m := ch.unacked[tag]; m != nil {
		m.holders--
		l.queue(m.Queue).emptySince = time.Time{}
		delete(ch.unacked, tag)
	}
}
