package rabbit

import (
	"cmp"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// limits are the arguments of a queue that end a message, and say where it goes then.
type limits struct {
	deliveries int // 0: no limit is declared
	hasTTL     bool
	ttl        time.Duration

	deadLetters bool
	exchange    string // the dead-letter exchange
	key         string // the dead-letter routing key; empty: the message keeps its own
}

func limitsOf(arguments table) (l limits) {
	if at := arguments.index(deadLetterExchange); at >= 0 {
		l.deadLetters = true
		l.exchange = string(arguments[at].value)
	}
	values := arguments.scalars()
	deliveries, _ := values["x-delivery-limit"].(int64)
	l.deliveries = int(deliveries)
	l.key, _ = values["x-dead-letter-routing-key"].(string)
	l.hasTTL = arguments.index("x-message-ttl") >= 0
	if milliseconds, isSet := values["x-message-ttl"].(int64); isSet {
		l.ttl = ttlOf(milliseconds)
	}
	return l
}

// ttlOf turns a TTL of 0 into 1 ms, because a zero duration stands for no TTL.
func ttlOf(milliseconds int64) time.Duration {
	return time.Duration(max(milliseconds, 1)) * time.Millisecond
}

// dropsAfter returns [Message.ExpiresAfter]. own is the message's own TTL; zero: it has none.
func (l limits) dropsAfter(own time.Duration) time.Duration {
	switch {
	case l.deadLetters:
		return 0
	case own > 0 && l.ttl > 0:
		return min(own, l.ttl)
	}
	return max(own, l.ttl) // at most one of them is set
}

// DeliveryLimit returns the highest x-delivery-limit of all queues; 0: none has one.
func (s *Space) DeliveryLimit() (limit int) {
	for _, q := range s.allQueues() {
		limit = max(limit, q.deliveries)
	}
	return limit
}

// expiresToReader reports whether a message that expires in a queue can reach a queue that a client reads. In doubt the
// answer is yes, because the Space compares routing keys only for a direct exchange. The caller holds s.mu.
func (s *Space) expiresToReader(from *queue, key string, seen map[*queue]bool) bool {
	if !from.deadLetters || seen[from] {
		return false
	}
	seen[from] = true
	key = cmp.Or(from.key, key)
	isDirect := from.exchange == "" || s.exchanges[from.exchange] == amqp.ExchangeDirect
	matches := func(b binding) bool { return b.exchange == from.exchange && (!isDirect || b.key == key) }
	isRouted := false
	for _, q := range s.queues {
		if !slices.ContainsFunc(q.bindings, matches) {
			continue
		}
		if q.isRead || (q.hasTTL && s.expiresToReader(q, key, seen)) {
			return true
		}
		isRouted = true
	}
	return !isRouted // it passes through another exchange, or the server will drop it
}
