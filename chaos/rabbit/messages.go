package rabbit

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// Message is a message that has reached a queue.
type Message struct {
	Number     int64 // from [Space.Publish]; negative if a client has published it
	Queue, Key string
	Body       []byte
	Headers    map[string]string // with the properties message-id and correlation-id

	Deliveries int
	Settled    bool      // it was acknowledged, rejected or dead-lettered at least once
	Waits      bool      // it is ready or unacknowledged; it may have come back through a dead-letter exchange
	Dropped    bool      // by the server: after its delivery limit or its TTL, or with its queue
	MovesOn    bool      // a client reads its queue, or it expires into another one
	HasReader  bool      // a client reads its queue
	ComesBack  bool      // it expires into a queue that a client reads
	ReadAt     time.Time // its first delivery; zero: it has had none
	// ExpiresAfter is its TTL in a queue without a dead-letter exchange; zero: it has none there.
	ExpiresAfter time.Duration

	IsTransient      bool // it is not persistent, and its queue is a classic one; the others store each message
	InTransientQueue bool // its queue is not durable
	InTemporaryQueue bool // its queue is exclusive or auto-delete
}

// copyID identifies the copy of a message in one queue.
type copyID struct {
	number int64
	queue  string
}

// stored is the copy of a message in one queue. It counts arrivals and departures instead of keeping a state, because a
// mirror may report an arrival after the client's ack.
type stored struct {
	Message
	arrivals, departures int
	holders              int           // channels on which it is unacknowledged
	expires              bool          // it has a TTL of its own
	ttl                  time.Duration // that TTL
}

func (m *stored) waits() bool { return m.arrivals > m.departures && !m.Dropped }

// copyOf returns the entry of a message that has just moved. The caller holds s.mu.
func (s *Space) copyOf(number, queue string) *stored {
	n, _ := strconv.ParseInt(number, 10, 64) // the proxy has written it
	id := copyID{n, queue}
	if s.copies[id] == nil {
		s.copies[id] = &stored{Message: Message{Number: n, Queue: queue}}
	}
	s.queue(queue).emptySince = time.Time{}
	s.copies[id].Dropped = false
	return s.copies[id]
}

func (s *Space) mirrorOf(q *queue) string { return s.prefix + "mirror-of." + q.name }

// openMirror declares an exclusive queue, which ends with the Space, and consumes it.
func (s *Space) openMirror(q *queue) error {
	ch, err := s.client.Channel()
	if err != nil {
		return err
	}
	name := s.mirrorOf(q)
	if err := declareExclusive(ch, name, amqp.Table{deadLetterExchange: s.nowhere()}); err != nil {
		return err
	}
	arrivals, err := ch.Consume(name, "", true /* autoAck */, false, false, false, nil)
	if err != nil {
		return err
	}
	flushed := make(chan struct{}, 1)
	go func() {
		defer close(flushed)
		for d := range arrivals {
			if number, has := d.Headers[numberHeader].(string); has {
				s.noteArrival(q, number, d)
			} else { // the empty message of flush
				flushed <- struct{}{}
			}
		}
	}()
	s.mu.Lock()
	q.flushed = flushed
	s.mu.Unlock()
	return ch.QueueBind(name, name, s.prefix, false, nil)
}

// noteArrival records a message that the mirror of q has delivered.
func (s *Space) noteArrival(q *queue, number string, d amqp.Delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.copyOf(number, q.name)
	s.noteDeadLettered(m.Number, d.Headers)
	m.arrivals++
	if m.arrivals > 1 {
		return
	}
	m.Key = d.RoutingKey
	m.Body = d.Body
	m.IsTransient = d.DeliveryMode != amqp.Persistent && !q.isQuorum && !q.isStream
	m.expires = d.Expiration != ""
	if milliseconds, err := strconv.ParseInt(d.Expiration, 10, 64); err == nil {
		m.ttl = ttlOf(milliseconds)
	}
	m.Headers = headersOf(d)
	s.arrived = append(s.arrived, m)
}

// noteDeadLettered counts a message's departure from the queue that has dead-lettered it last, if there is one. The
// caller holds s.mu.
func (s *Space) noteDeadLettered(number int64, headers amqp.Table) {
	deaths, _ := headers["x-death"].([]any)
	if len(deaths) == 0 {
		return
	}
	last, _ := deaths[0].(amqp.Table)
	if last["reason"] == "rejected" {
		return // the proxy counts a reject when it passes
	}
	queue := strings.TrimPrefix(fmt.Sprint(last["queue"]), s.prefix)
	from := s.copies[copyID{number, queue}]
	if from != nil && from.arrivals > from.departures {
		from.departures++
	}
}

// headersOf returns [Message.Headers].
func headersOf(d amqp.Delivery) map[string]string {
	headers := map[string]string{"message-id": d.MessageId, "correlation-id": d.CorrelationId}
	for name, value := range d.Headers {
		if raw, ok := value.([]byte); ok {
			value = string(raw)
		}
		headers[name] = fmt.Sprint(value)
	}
	delete(headers, numberHeader)
	return headers
}

// Messages returns all messages that have ever reached a queue, in the order of each queue. It changes no queue.
func (s *Space) Messages(ctx context.Context) (messages []Message, err error) {
	queues := s.allQueues()
	// A queue answers after it has dead-lettered the earlier rejects, so the mirrors come second.
	err = s.eachMirrored(queues, s.noteDropped)
	if err == nil {
		err = s.eachMirrored(queues, func(ch *amqp.Channel, q *queue) error { return s.flush(ctx, ch, q) })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure != nil {
		err = s.failure
	}
	if err != nil {
		return nil, fmt.Errorf("rabbit: follow the queues: %w", err)
	}
	for _, m := range s.arrived {
		q := s.queues[m.Queue]
		expires := q.hasTTL || m.expires
		m.Settled = m.departures > 0
		m.Waits = m.waits()
		m.MovesOn = q.isRead || (q.deadLetters && expires)
		m.HasReader = q.isRead
		m.InTransientQueue = q.transient
		m.InTemporaryQueue = q.temporary
		m.ExpiresAfter = q.dropsAfter(m.ttl)
		m.ComesBack = expires && s.expiresToReader(q, m.Key, map[*queue]bool{})
		messages = append(messages, m.Message)
	}
	return messages, nil
}

// eachMirrored calls do with the Space's own channel for each queue that has a mirror, until the first error.
func (s *Space) eachMirrored(queues []queue, do func(*amqp.Channel, *queue) error) error {
	for _, q := range queues {
		if !q.hasMirror() {
			continue
		}
		if err := s.call(func(ch *amqp.Channel) error { return do(ch, &q) }); err != nil {
			return err
		}
	}
	return nil
}

// flush sends an empty message through a mirror and waits for it, so that all earlier arrivals are recorded.
func (s *Space) flush(ctx context.Context, ch *amqp.Channel, q *queue) error {
	if err := ch.PublishWithContext(ctx, s.prefix, s.mirrorOf(q), false, false, amqp.Publishing{}); err != nil {
		return err
	}
	select {
	case _, open := <-q.flushed:
		if open {
			return nil
		}
		return amqp.ErrClosed
	case <-time.After(replyTimeout):
		return errors.New("the server delivers nothing; does it have a memory or disk alarm?")
	}
}

// dropTimeout is far above the time that a message needs from a queue to the proxy, or back from a closed channel.
const dropTimeout = 2 * time.Second

// noteDropped finds messages that are neither in their queue nor at a client. The server tells nobody when it drops a
// message, so one counts as dropped when its queue has been empty for dropTimeout.
func (s *Space) noteDropped(ch *amqp.Channel, snapshot *queue) error {
	asked := time.Now()
	state, err := ch.QueueDeclarePassive(s.prefix+snapshot.name, false, false, false, false, nil)
	if err != nil && codeOf(err) != amqp.NotFound && codeOf(err) != amqp.ResourceLocked {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queues[snapshot.name]
	switch {
	case state.Messages > 0 || codeOf(err) == amqp.ResourceLocked:
		q.emptySince = time.Time{}
	case q.emptySince.IsZero():
		q.emptySince = time.Now()
	case asked.Sub(q.emptySince) > dropTimeout:
		for _, m := range s.arrived {
			if m.Queue == q.name && m.waits() && m.holders == 0 {
				m.Dropped = true
			}
		}
	}
	return nil
}
