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

// AMQP cannot list names. So a Space on a lent server writes each name into a ledger before it declares it. The ledger is a durable
// queue that all Spaces share. An exclusive queue is a Space's sign of life, because the server deletes it with the connection.
//
// Another exclusive queue is a lock. Only its holder reads, creates or deletes the ledger. A Space writes its first entry under
// the lock; that entry keeps the ledger in place for the later ones.

const (
	ledgerName = "effectonce-ledger" // also of the exchange that leads there, which ends with the queue
	lockName   = "effectonce-ledger-lock"
	lockEvery  = 20 * time.Millisecond
	// lockWithin is above the time after which the server drops a holder that sends no heartbeats.
	lockWithin = 2 * answersWithin
)

// entry is a name on the server.
type entry struct{ kind, name string }

const queueEntry, exchangeEntry = "queue", "exchange"

// ledger is what a Space of [Borrow] knows of the ledger.
type ledger struct {
	log     func(string)
	written map[entry]bool // calling guards it
}

// signOfLife is no name under the prefix, so clients cannot reach it.
func signOfLife(prefix string) string { return strings.TrimSuffix(prefix, ".") }

// enter gives the sign of life, writes the first entry, and removes what killed runs left.
func (s *Space) enter() error {
	return s.withLock(func() error {
		err := s.call(func(ch *amqp.Channel) error {
			if _, err := ch.QueueDeclare(signOfLife(s.prefix), false, false, true, false, nil); err != nil {
				return err
			}
			arguments := amqp.Table{"x-queue-type": "classic", deadLetterExchange: ledgerName + nowhere}
			if _, err := ch.QueueDeclare(ledgerName, true, false, false, false, arguments); err != nil {
				return err
			}
			if err := ch.ExchangeDeclare(ledgerName, amqp.ExchangeFanout, true, true, false, false, amqp.Table{alternateExchange: ledgerName + nowhere}); err != nil {
				return err
			}
			return ch.QueueBind(ledgerName, "", ledgerName, false, nil)
		})
		if err == nil {
			err = s.record(entry{exchangeEntry, s.prefix})
		}
		if err != nil {
			return err
		}
		return s.sweep()
	})
}

// leave takes back the sign of life, so that the sweep takes the Space's own entries out of the ledger.
func (s *Space) leave() error {
	return s.withLock(func() error {
		return errors.Join(s.remove(entry{queueEntry, signOfLife(s.prefix)}), s.sweep())
	})
}

func (s *Space) withLock(do func() error) error {
	for until := time.Now().Add(lockWithin); ; time.Sleep(lockEvery) {
		err := s.call(func(ch *amqp.Channel) error {
			_, err := ch.QueueDeclare(lockName, false, false, true, false, nil)
			return err
		})
		if err == nil {
			return errors.Join(do(), s.remove(entry{queueEntry, lockName}))
		}
		// A queue that is being deleted can give either error.
		if isTaken := codeOf(err) == amqp.ResourceLocked || codeOf(err) == amqp.NotFound; !isTaken || time.Now().After(until) {
			return err
		}
	}
}

// record returns once the server has stored the entry.
func (s *Space) record(e entry) error {
	if s.ledger == nil {
		return nil
	}
	return s.call(func(ch *amqp.Channel) error {
		if s.ledger.written[e] {
			return nil
		}
		ctx, cancel := context.WithTimeout(context.Background(), answersWithin)
		defer cancel()
		confirm, err := ch.PublishWithDeferredConfirmWithContext(ctx, ledgerName, "", false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Type: e.kind, Body: []byte(e.name)})
		if err == nil {
			s.ledger.written[e], err = confirm.WaitContext(ctx)
		}
		if !s.ledger.written[e] {
			return errors.Join(fmt.Errorf("rabbit: the queue %s has not taken the name %q", ledgerName, e.name), err)
		}
		return nil
	})
}

// sweep deletes the names of all Spaces without a sign of life, and then the ledger if it is empty. The caller holds the lock.
func (s *Space) sweep() error {
	reader, err := s.client.Channel()
	if err != nil {
		return err
	}
	defer reader.Close() // it returns the entries that stay
	prefixOf := regexp.MustCompile(`^effectonce-[a-z2-7]{16}\.`).FindString
	isDead, removed, kept := map[string]bool{"": false}, 0, 0
	for {
		d, isRead, err := reader.Get(ledgerName, false)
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
		} else if err := s.remove(e); err != nil {
			s.ledger.log(fmt.Sprintf("the %s %q stays on the RabbitMQ until a later run can delete it: %v", e.kind, e.name, err))
			kept++
		} else if err := d.Ack(false); err != nil {
			return err
		} else if prefix != s.prefix {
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

func (s *Space) isDead(prefix string) bool {
	return amqp.NotFound == codeOf(s.call(func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclarePassive(signOfLife(prefix), false, false, true, false, nil)
		return err
	}))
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
		if _, err := ch.QueueDelete(e.name, false, false, false); codeOf(err) != amqp.ResourceLocked {
			return err
		}
		return nil // an exclusive queue ends with its connection
	})
}
