package rabbit

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// AMQP cannot list names. So a Space on a lent server writes each name into a ledger before it declares it. The ledger
// is a durable queue that all Spaces share. Each Space also has a liveness queue, which shows that its process runs:
// that queue is exclusive, so the server deletes it with the connection.
//
// Another exclusive queue is a lock. Only its holder reads, creates or deletes the ledger. A Space writes its first entry under
// the lock; that entry keeps the ledger in place for the later ones.

const (
	ledgerName        = "effectonce-ledger" // also of the exchange that leads there, which ends with the queue
	lockName          = "effectonce-ledger-lock"
	lockRetryInterval = 20 * time.Millisecond // AMQP cannot wait for an exclusive queue
	// lockTimeout is above the time after which the server drops a holder that sends no heartbeats.
	lockTimeout = 2 * replyTimeout
)

// entry is a name on the server.
type entry struct{ kind, name string }

const queueEntry, exchangeEntry = "queue", "exchange"

// ledger is what a Space of [Borrow] knows of the ledger.
type ledger struct {
	log     func(string)
	written map[entry]bool // calling guards it
}

// livenessQueue returns a name outside the prefix, so that clients cannot reach the queue.
func livenessQueue(prefix string) string { return strings.TrimSuffix(prefix, ".") }

// joinLedger declares the liveness queue, writes the first entry, and removes what killed runs left.
func (s *Space) joinLedger() error {
	return s.withLock(func() error {
		if err := s.call(s.declareLedger); err != nil {
			return err
		}
		if err := s.record(entry{exchangeEntry, s.prefix}); err != nil {
			return err
		}
		return s.sweep()
	})
}

// declareLedger declares the Space's liveness queue, and the ledger with its exchange.
func (s *Space) declareLedger(ch *amqp.Channel) error {
	if err := declareExclusive(ch, livenessQueue(s.prefix), nil); err != nil {
		return err
	}
	arguments := amqp.Table{"x-queue-type": "classic", deadLetterExchange: ledgerName + nowhere}
	if _, err := ch.QueueDeclare(ledgerName, true /* durable */, false, false, false, arguments); err != nil {
		return err
	}
	arguments = amqp.Table{alternateExchange: ledgerName + nowhere}
	err := ch.ExchangeDeclare(ledgerName, amqp.ExchangeFanout, true /* durable */, true /* autoDelete */, false, false, arguments)
	if err != nil {
		return err
	}
	return ch.QueueBind(ledgerName, "", ledgerName, false, nil)
}

// declareExclusive declares a queue that the server deletes with the connection.
func declareExclusive(ch *amqp.Channel, name string, arguments amqp.Table) error {
	_, err := ch.QueueDeclare(name, false, false, true /* exclusive */, false, arguments)
	return err
}

// leaveLedger deletes the liveness queue, so that the sweep takes the Space's own entries out of the ledger.
func (s *Space) leaveLedger() error {
	return s.withLock(func() error {
		return errors.Join(s.remove(entry{queueEntry, livenessQueue(s.prefix)}), s.sweep())
	})
}

func (s *Space) withLock(do func() error) error {
	deadline := time.Now().Add(lockTimeout)
	for {
		err := s.call(func(ch *amqp.Channel) error { return declareExclusive(ch, lockName, nil) })
		if err == nil {
			return errors.Join(do(), s.remove(entry{queueEntry, lockName}))
		}
		// A queue that is being deleted can give either error.
		isTaken := codeOf(err) == amqp.ResourceLocked || codeOf(err) == amqp.NotFound
		if !isTaken || time.Now().After(deadline) {
			return err
		}
		time.Sleep(lockRetryInterval)
	}
}

// record writes an entry to the ledger, and returns once the server has stored it.
func (s *Space) record(e entry) error {
	if s.ledger == nil {
		return nil
	}
	return s.call(func(ch *amqp.Channel) error {
		if s.ledger.written[e] {
			return nil
		}
		ctx, cancel := context.WithTimeout(context.Background(), replyTimeout)
		defer cancel()
		message := amqp.Publishing{DeliveryMode: amqp.Persistent, Type: e.kind, Body: []byte(e.name)}
		confirm, err := ch.PublishWithDeferredConfirmWithContext(ctx, ledgerName, "", false, false, message)
		if err == nil {
			s.ledger.written[e], err = confirm.WaitContext(ctx)
		}
		if !s.ledger.written[e] {
			return errors.Join(fmt.Errorf("rabbit: the queue %s has not taken the name %q", ledgerName, e.name), err)
		}
		return nil
	})
}

// sweep deletes the names of all Spaces without a liveness queue, and then the ledger if it is empty. The caller holds
// the lock.
func (s *Space) sweep() error {
	reader, err := s.client.Channel()
	if err != nil {
		return err
	}
	defer reader.Close() // requeues the entries that got no ack
	prefixOf := regexp.MustCompile(`^effectonce-[a-z2-7]{16}\.`).FindString
	isDead := map[string]bool{"": false} // by prefix; a name without one is never deleted
	var removed, kept int
	for {
		d, isRead, err := reader.Get(ledgerName, false /* autoAck */)
		if err != nil {
			return err
		}
		if !isRead {
			break
		}
		e := entry{d.Type, string(d.Body)}
		prefix := prefixOf(e.name)
		if _, isKnown := isDead[prefix]; !isKnown {
			isDead[prefix] = s.isDead(prefix)
		}
		if !isDead[prefix] {
			kept++
			continue
		}
		if err := s.remove(e); err != nil {
			s.ledger.log(fmt.Sprintf("the %s %q stays on the RabbitMQ until a later run can delete it: %v", e.kind, e.name, err))
			kept++
			continue
		}
		if err := d.Ack(false); err != nil {
			return err
		}
		if prefix != s.prefix {
			removed++
		}
	}
	if removed > 0 {
		s.ledger.log(fmt.Sprintf("removed %d queues and exchanges of killed runs from the RabbitMQ", removed))
	}
	if kept > 0 {
		return nil
	}
	return s.remove(entry{queueEntry, ledgerName})
}

// isDead reports whether the liveness queue of the Space with this prefix is gone.
func (s *Space) isDead(prefix string) bool {
	err := s.call(func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclarePassive(livenessQueue(prefix), false, false, true /* exclusive */, false, nil)
		return err
	})
	return codeOf(err) == amqp.NotFound
}

// remove deletes a queue or an exchange, if it exists.
func (s *Space) remove(e entry) error {
	if len(e.name) > maxName {
		return nil // the proxy has refused it
	}
	return s.call(func(ch *amqp.Channel) error {
		if e.kind == exchangeEntry {
			return ch.ExchangeDelete(e.name, false, false)
		}
		err := deleteQueue(ch, e.name)
		if codeOf(err) == amqp.ResourceLocked {
			return nil // an exclusive queue ends with its connection
		}
		return err
	})
}
