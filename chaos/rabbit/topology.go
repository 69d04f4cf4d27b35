package rabbit

import (
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// queue is what the Space knows of a queue that a client has declared.
type queue struct {
	name      string
	flushed   chan struct{} // see [Space.flush]; nil: it has no mirror yet
	bindings  []binding
	temporary bool // exclusive or auto-delete
	isRead    bool // by a client
	limits
	isSerial   bool // it has a single active consumer, or an exclusive one
	isQuorum   bool
	emptySince time.Time // see [Space.noteDropped]
}

type binding struct{ exchange, key, arguments string }

const (
	deadLetterExchange = "x-dead-letter-exchange"
	alternateExchange  = "alternate-exchange"
	// nowhere ends the name of an exchange that does not exist; see [Space.overrulePolicies].
	nowhere = "-nowhere"
	maxName = 255
)

// queue returns the entry of a name. The caller holds s.mu.
func (s *Space) queue(name string) *queue {
	if s.queues[name] == nil {
		s.queues[name] = &queue{name: name}
	}
	return s.queues[name]
}

func (s *Space) allQueues() (all []queue) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.queues)) {
		all = append(all, *s.queues[name])
	}
	return all
}

// hasTemporaryQueue reports whether a queue can vanish during a publish, which the server answers with a nack.
func (s *Space) hasTemporaryQueue() bool {
	return slices.ContainsFunc(s.allQueues(), func(q queue) bool { return q.temporary })
}

// Route returns a way into a queue: its first binding without arguments, or else the default exchange. word fills wildcards.
func (s *Space) Route(queue, word string) (exchange, key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range s.queue(queue).bindings {
		if b.exchange != "" && b.arguments == "" {
			if s.exchanges[b.exchange] == amqp.ExchangeTopic {
				b.key = strings.NewReplacer("*", word, "#", word).Replace(b.key)
			}
			return b.exchange, b.key
		}
	}
	return "", queue
}

// provide declares an exchange if every virtual host has one of this name.
func (s *Space) provide(exchange string) error {
	kind := map[string]string{"": "direct", "amq.direct": "direct", "amq.fanout": "fanout", "amq.topic": "topic", "amq.headers": "headers", "amq.match": "headers"}[exchange]
	s.mu.Lock()
	exists := s.provided[exchange]
	s.mu.Unlock()
	if kind == "" || exists {
		return nil
	}
	if err := s.record(entry{exchangeEntry, s.prefix + exchange}); err != nil {
		return err
	}
	err := s.call(func(ch *amqp.Channel) error {
		return ch.ExchangeDeclare(s.prefix+exchange, kind, exchange != "", false, false, false, amqp.Table{alternateExchange: s.nowhere()})
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.exchanges[exchange], s.provided[exchange] = kind, err == nil
	return err
}

// toServer returns a command with the server's names. After an error the server must not get it.
func (s *Space) toServer(c command) (_ []byte, err error) {
	for _, letter := range c.method.layout() {
		switch name := c.name(letter); letter {
		case 'e', 'd':
			err = errors.Join(err, fits(*name, s.prefix), s.provide(*name))
			*name = s.prefix + *name
		case 'q':
			err = errors.Join(err, fits(*name, s.mirrorOf(&queue{})))
			*name = s.prefix + *name
		}
	}
	c.arguments = slices.Clone(c.arguments)
	for i, f := range c.arguments {
		if (f.kind == textKind || f.kind == bytesKind) && (f.name == deadLetterExchange || f.name == alternateExchange) {
			err = errors.Join(err, s.provide(string(f.value)))
			c.arguments[i].value = append([]byte(s.prefix), f.value...)
		}
	}
	switch {
	case err != nil || c.bits&passive != 0:
	case c.method == exchangeDeclare:
		s.overrulePolicies(&c, alternateExchange)
		err = s.record(entry{exchangeEntry, c.exchange})
	case c.method == queueDeclare:
		if c.arguments.canDeadLetter() {
			s.overrulePolicies(&c, deadLetterExchange)
		}
		err = s.record(entry{queueEntry, c.queue})
	}
	return c.encode(), err
}

func fits(name, prefix string) error {
	if room := maxName - len(prefix); len(name) > room {
		return fmt.Errorf("the name %q leaves no room for the prefix of this test; use at most %d bytes", name, room)
	}
	return nil
}

func (s *Space) nowhere() string { return signOfLife(s.prefix) + nowhere }

// overrulePolicies gives a declaration an argument that it lacks. A policy for all names would otherwise send the test's rejected
// or unroutable messages to a real exchange.
func (s *Space) overrulePolicies(c *command, argument string) {
	if c.arguments.index(argument) < 0 {
		c.arguments = append(c.arguments, field{name: argument, kind: textKind, value: []byte(s.nowhere())})
	}
}

// canDeadLetter reports whether a dead-letter exchange leaves a declaration as valid as it is. A stream takes none, and the server
// refuses a dead-letter routing key without one.
func (t table) canDeadLetter() bool {
	return t.queueType() != amqp.QueueTypeStream && t.index("x-dead-letter-routing-key") < 0
}

// queueType is empty if a declaration leaves the type to the server.
func (t table) queueType() string {
	at := t.index(amqp.QueueTypeArg)
	if at < 0 {
		return ""
	}
	return string(t[at].value)
}

// toClient gives a command the client's names.
func (s *Space) toClient(c *command) {
	c.queue, c.exchange = strings.TrimPrefix(c.queue, s.prefix), strings.TrimPrefix(c.exchange, s.prefix)
	c.text = strings.ReplaceAll(c.text, s.prefix, "")
	if c.properties != nil {
		c.properties.headers.trim(s.prefix)
	}
}

// The bits of the declarations.
const (
	passive, exclusive, autoDelete, declareNoWait = 1, 4, 8, 16

	bindNoWait = 1
)

// declare passes on a change of the topology. The client gets its reply once the mirrors have followed.
func (l *link) declare(ch *channel, c *command) {
	noWait := c.bits & declareNoWait
	if c.method == queueBind {
		noWait = c.bits & bindNoWait
	}
	c.bits &^= noWait
	createsQueue := c.method == queueDeclare && c.bits&passive == 0
	l.mu.Lock() // before the request, because the client may die before the reply
	if c.method == exchangeDeclare && c.bits&passive == 0 {
		l.exchanges[c.exchange] = c.text
	} else if createsQueue {
		q := l.queue(c.queue)
		q.temporary, q.limits = c.bits&(exclusive|autoDelete) != 0, limitsOf(c.arguments)
		at := c.arguments.index("x-single-active-consumer")
		q.isSerial = q.isSerial || at >= 0 && slices.Equal(c.arguments[at].value, []byte{1})
		q.isQuorum = c.arguments.queueType() == amqp.QueueTypeQuorum
	}
	l.mu.Unlock()
	l.declaring.Lock()
	reply := l.ask(ch, c)
	if createsQueue && reply != nil && c.arguments.queueType() == amqp.QueueTypeQuorum {
		l.learnCounters()
	}
	l.declaring.Unlock()
	switch {
	case reply == nil:
		return
	case createsQueue:
		l.declare(ch, &command{channel: c.channel, method: queueBind, queue: c.queue, key: c.queue, bits: bindNoWait})
	case c.method == queueBind || c.method == queueUnbind:
		l.check(l.call(func(own *amqp.Channel) error { return l.mirror(own, c) }))
	}
	if noWait == 0 {
		l.tell(reply)
	}
}

// mirror repeats a bind or an unbind for the mirror of its queue.
func (s *Space) mirror(ch *amqp.Channel, c *command) (err error) {
	b := binding{c.exchange, c.key, string(c.arguments.encode(true))}
	s.mu.Lock()
	q := s.queue(c.queue)
	exists, isBound := q.flushed != nil, slices.Contains(q.bindings, b)
	s.mu.Unlock()
	if !exists {
		err = s.openMirror(q)
	}
	switch {
	case err != nil || isBound == (c.method == queueBind):
		return err
	case c.method == queueBind:
		err = ch.QueueBind(s.mirrorOf(q), c.key, s.prefix+c.exchange, false, c.arguments.scalars())
	default:
		err = ch.QueueUnbind(s.mirrorOf(q), c.key, s.prefix+c.exchange, c.arguments.scalars())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if q.bindings = slices.DeleteFunc(q.bindings, func(other binding) bool { return other == b }); c.method == queueBind {
		q.bindings = append(q.bindings, b)
	}
	return err
}

// scalars returns the values that a headers exchange can match.
func (t table) scalars() amqp.Table {
	values := amqp.Table{}
	for _, f := range t {
		width := uint64(len(f.value))
		switch number := (&decoder{rest: f.value}).number(width); f.kind {
		case textKind:
			values[f.name] = string(f.value)
		case 't':
			values[f.name] = number != 0
		case 'b', 's', 'I', 'l':
			values[f.name] = int64(number) << (64 - 8*width) >> (64 - 8*width)
		default:
			values[f.name] = nil // matches any value
		}
	}
	return values
}

// nameQueue fills in an empty name, as the server does: with a new one, or with that of the channel's last declaration.
func (ch *channel) nameQueue(c *command) {
	switch {
	case c.queue != "" || !strings.Contains(c.method.layout(), "q"):
	case c.method == queueDeclare:
		c.queue = "amq.gen-" + rand.Text()
	default:
		c.queue = ch.declared
	}
	if c.method == queueDeclare {
		ch.declared = c.queue
	}
}
