package rabbit

import (
	"cmp"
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
	transient bool // not durable
	isRead    bool // by a client
	limits
	isSerial   bool // it has a single active consumer, or an exclusive one
	isQuorum   bool
	isStream   bool
	emptySince time.Time // see [Space.noteDropped]
}

func (q *queue) hasMirror() bool { return q.flushed != nil }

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

// allQueues returns a snapshot of each queue, sorted by name.
func (s *Space) allQueues() (queues []queue) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.queues)) {
		queues = append(queues, *s.queues[name])
	}
	return queues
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

// predeclaredType returns the type of an exchange that every virtual host has, and "" for any other name.
func predeclaredType(exchange string) string {
	switch exchange {
	case "", "amq.direct":
		return amqp.ExchangeDirect
	case "amq.fanout":
		return amqp.ExchangeFanout
	case "amq.topic":
		return amqp.ExchangeTopic
	case "amq.headers", "amq.match":
		return amqp.ExchangeHeaders
	}
	return ""
}

// provide declares the Space's own copy of an exchange that every virtual host has. It ignores other names.
func (s *Space) provide(exchange string) error {
	kind := predeclaredType(exchange)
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
		durable := exchange != ""
		arguments := amqp.Table{alternateExchange: s.nowhere()}
		return ch.ExchangeDeclare(s.prefix+exchange, kind, durable, false, false, false, arguments)
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.exchanges[exchange] = kind
	s.provided[exchange] = err == nil
	return err
}

// toServer returns a command with the server's names. After an error the server must not get it.
func (s *Space) toServer(c command) (_ []byte, err error) {
	for _, letter := range c.method.layout() {
		name := c.stringArgument(letter)
		switch letter {
		case 'e', 'd': // an exchange
			err = errors.Join(err, checkLength(*name, s.prefix), s.provide(*name))
			*name = s.prefix + *name
		case 'q': // a queue, whose mirror has a longer name
			mirrorPrefix := s.mirrorOf(&queue{})
			err = errors.Join(err, checkLength(*name, mirrorPrefix))
			*name = s.prefix + *name
		}
	}
	c.arguments = slices.Clone(c.arguments)
	for i, f := range c.arguments {
		isString := f.kind == textKind || f.kind == bytesKind
		namesExchange := f.name == deadLetterExchange || f.name == alternateExchange
		if isString && namesExchange {
			err = errors.Join(err, s.provide(string(f.value)))
			c.arguments[i].value = append([]byte(s.prefix), f.value...)
		}
	}
	switch {
	case err != nil || c.bits&passive != 0: // nothing will be created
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

func checkLength(name, prefix string) error {
	if room := maxName - len(prefix); len(name) > room {
		return fmt.Errorf("the name %q leaves no room for the prefix of this test; use at most %d bytes", name, room)
	}
	return nil
}

// nowhere returns the name of an exchange that does not exist, and that no client can declare.
func (s *Space) nowhere() string { return livenessQueue(s.prefix) + nowhere }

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
	c.queue = strings.TrimPrefix(c.queue, s.prefix)
	c.exchange = strings.TrimPrefix(c.exchange, s.prefix)
	c.text = strings.ReplaceAll(c.text, s.prefix, "")
	if c.properties != nil {
		c.properties.headers.trim(s.prefix)
	}
}

// The bits of the declarations.
const (
	passive       = 1 << 0
	durableQueue  = 1 << 1
	exclusive     = 1 << 2
	autoDelete    = 1 << 3
	declareNoWait = 1 << 4

	bindNoWait = 1 << 0
)

// declare passes on a change of the topology. The client gets its reply once the mirrors have followed.
func (l *link) declare(ch *channel, c *command) {
	noWait := c.bits & declareNoWait
	if c.method == queueBind {
		noWait = c.bits & bindNoWait
	}
	c.bits &^= noWait // the proxy needs the reply, even if the client does not
	createsQueue := c.method == queueDeclare && c.bits&passive == 0
	l.mu.Lock() // before the request, because the client may die before the reply
	if c.method == exchangeDeclare && c.bits&passive == 0 {
		l.exchanges[c.exchange] = c.text
	} else if createsQueue {
		l.queue(c.queue).noteDeclaration(c)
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
	case createsQueue: // the Space's default exchange is a direct one, so each queue needs a binding by its name
		l.declare(ch, &command{channel: c.channel, method: queueBind, queue: c.queue, key: c.queue, bits: bindNoWait})
	case c.method == queueBind || c.method == queueUnbind:
		err := l.call(func(own *amqp.Channel) error { return l.mirror(own, c) })
		l.noteFailure(err)
	}
	if noWait == 0 {
		l.sendToClient(reply)
	}
}

// noteDeclaration takes the properties of a queue from its declaration. The caller holds the mutex of the Space.
func (q *queue) noteDeclaration(c *command) {
	q.temporary = c.bits&(exclusive|autoDelete) != 0
	q.transient = c.bits&durableQueue == 0
	q.limits = limitsOf(c.arguments)
	at := c.arguments.index("x-single-active-consumer")
	if at >= 0 && slices.Equal(c.arguments[at].value, []byte{1}) {
		q.isSerial = true
	}
	q.isQuorum = c.arguments.queueType() == amqp.QueueTypeQuorum
	q.isStream = c.arguments.queueType() == amqp.QueueTypeStream
}

// mirror repeats a bind or an unbind for the mirror of its queue.
func (s *Space) mirror(ch *amqp.Channel, c *command) (err error) {
	b := binding{exchange: c.exchange, key: c.key, arguments: string(c.arguments.encode(true))}
	s.mu.Lock()
	q := s.queue(c.queue)
	hasMirror := q.hasMirror()
	isBound := slices.Contains(q.bindings, b)
	s.mu.Unlock()
	if !hasMirror {
		if err := s.openMirror(q); err != nil {
			return err
		}
	}
	binds := c.method == queueBind
	if isBound == binds {
		return nil // the command changes nothing
	}
	if binds {
		err = ch.QueueBind(s.mirrorOf(q), c.key, s.prefix+c.exchange, false, c.arguments.scalars())
	} else {
		err = ch.QueueUnbind(s.mirrorOf(q), c.key, s.prefix+c.exchange, c.arguments.scalars())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q.bindings = slices.DeleteFunc(q.bindings, func(other binding) bool { return other == b })
	if binds {
		q.bindings = append(q.bindings, b)
	}
	return err
}

// scalars returns the values that a headers exchange can match.
func (t table) scalars() amqp.Table {
	values := amqp.Table{}
	for _, f := range t {
		width := uint64(len(f.value))
		d := decoder{rest: f.value}
		number := d.number(width)
		switch f.kind {
		case textKind:
			values[f.name] = string(f.value)
		case boolKind:
			values[f.name] = number != 0
		case uint8Kind, uint16Kind, uint32Kind:
			values[f.name] = int64(number)
		case int8Kind, int16Kind, int32Kind, int64Kind, otherInt64Kind:
			unusedBits := 64 - 8*width
			values[f.name] = int64(number) << unusedBits >> unusedBits // extends the sign
		default:
			values[f.name] = nil // matches any value
		}
	}
	return values
}

// nameQueue fills in an empty name, as the server does: with a new one, or with that of the channel's last declaration.
func (ch *channel) nameQueue(c *command) {
	if c.method == queueDeclare {
		c.queue = cmp.Or(c.queue, "amq.gen-"+rand.Text())
		ch.declared = c.queue
		return
	}
	takesQueue := strings.Contains(c.method.layout(), "q")
	if takesQueue && c.queue == "" {
		c.queue = ch.declared
	}
}
