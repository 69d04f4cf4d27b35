// Package rabbit puts a fault proxy between AMQP 0-9-1 clients and a real RabbitMQ.
//
// A [Space] looks like an empty virtual host to its clients: the proxy adds a random prefix to each exchange and queue that they
// name, and removes it from replies. So many tests share one server, and need no right beyond their prefix. The default exchange
// becomes a direct exchange to which each queue is bound by its name.
//
// AMQP cannot look into a queue without changing it. Therefore each queue has a mirror with the same bindings, which the Space
// reads, and each message has a number in a header that clients never see.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package rabbit

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const (
	numberHeader = "effectonce-number"
	// replyTimeout ends a wait for a server that hangs. A loaded machine may need seconds.
	replyTimeout = 30 * time.Second
)

// Space is the exchanges and queues of one test. Its methods may be called from several goroutines.
type Space struct {
	uri    amqp.URI
	prefix string
	client *amqp.Connection
	ledger *ledger // nil: the Space is not from Borrow

	// The number that was given out last. Messages of Publish count up from 1, those of clients count down from -1.
	lastOwnNumber    atomic.Int64
	lastClientNumber atomic.Int64

	// declaring lets one client declare at a time. The server answers a second declaration of a quorum queue before the queue works.
	declaring sync.Mutex

	calling sync.Mutex // guards channel; take it before mu
	channel *amqp.Channel
	closed  chan *amqp.Error // says why the server has closed channel

	mu        sync.Mutex        // also guards the connections with their links
	exchanges map[string]string // that may exist, with their types
	provided  map[string]bool   // see [Space.provide]
	queues    map[string]*queue
	copies    map[copyID]*stored
	arrived   []*stored
	failure   error // of a request that the Space made for a client
}

// Open makes a Space on the server of an amqp:// URL. Close it.
func Open(url string) (*Space, error) { return open(url, nil) }

// Borrow is [Open] for a server that outlives the process. If the process is killed, the next Space of Borrow on that virtual host
// deletes what it left. log gets a line about that.
func Borrow(url string, log func(line string)) (*Space, error) {
	if log == nil {
		log = func(string) {}
	}
	return open(url, &ledger{log: log, written: map[entry]bool{}})
}

func open(url string, l *ledger) (*Space, error) {
	uri, err := amqp.ParseURI(url)
	if err != nil || uri.Scheme != "amqp" {
		return nil, errors.New("rabbit: want a URL such as amqp://user:password@host:5672/vhost")
	}
	s := &Space{
		uri:       uri,
		ledger:    l,
		prefix:    "effectonce-" + strings.ToLower(rand.Text()[:16]) + ".",
		exchanges: map[string]string{},
		provided:  map[string]bool{},
		queues:    map[string]*queue{},
		copies:    map[copyID]*stored{},
	}
	s.client, err = amqp.Dial(url)
	if err != nil {
		return nil, fmt.Errorf("rabbit: connect: %w", err)
	}
	if l != nil {
		if err := s.joinLedger(); err != nil {
			return nil, errors.Join(fmt.Errorf("rabbit: write to the queue %s: %w", ledgerName, err), s.client.Close())
		}
	}
	if err := s.provide(""); err != nil {
		return nil, errors.Join(fmt.Errorf("rabbit: declare an exchange: %w", err), s.client.Close())
	}
	return s, nil
}

// call runs do with the Space's own channel. The server closes a channel at each error, so call opens a new one if needed.
func (s *Space) call(do func(*amqp.Channel) error) error {
	s.calling.Lock()
	defer s.calling.Unlock()
	if s.channel == nil || s.channel.IsClosed() {
		ch, err := s.client.Channel()
		if err == nil {
			err = ch.Confirm(false)
		}
		if err != nil {
			return err
		}
		s.channel = ch
		s.closed = ch.NotifyClose(make(chan *amqp.Error, 1))
	}
	return do(s.channel)
}

// noteFailure keeps the first error for [Space.Messages]. err may be nil.
func (s *Space) noteFailure(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure == nil {
		s.failure = err
	}
}

// Publish sends a message, waits for the confirm, and returns the message's number.
func (s *Space) Publish(ctx context.Context, exchange, key string, m amqp.Publishing) (number int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	number = s.lastOwnNumber.Add(1)
	headers := amqp.Table{numberHeader: strconv.FormatInt(number, 10)}
	maps.Copy(headers, m.Headers)
	m.Headers = headers
	return number, s.call(func(ch *amqp.Channel) error {
		confirm, err := ch.PublishWithDeferredConfirmWithContext(ctx, s.prefix+exchange, key, false, false, m)
		if err != nil {
			return err
		}
		acked, err := confirm.WaitContext(ctx)
		if ch.IsClosed() {
			reason := strings.ReplaceAll(fmt.Sprint(<-s.closed), s.prefix, "")
			return fmt.Errorf("rabbit: the server closed the channel: %s", reason)
		}
		if err != nil {
			return err
		}
		if acked || s.hasTemporaryQueue() {
			return nil
		}
		return errors.New("rabbit: the server nacked the message; is the queue at its x-max-length?")
	})
}

// Close deletes the exchanges and queues. Close the connections first.
func (s *Space) Close() (err error) {
	for _, q := range s.allQueues() {
		err = errors.Join(err, s.remove(entry{queueEntry, s.prefix + q.name}))
	}
	s.mu.Lock()
	exchanges := maps.Clone(s.exchanges)
	s.mu.Unlock()
	for name := range exchanges {
		err = errors.Join(err, s.remove(entry{exchangeEntry, s.prefix + name}))
	}
	if s.ledger != nil {
		err = errors.Join(err, s.leaveLedger())
	}
	err = errors.Join(err, s.client.CloseDeadline(time.Now().Add(replyTimeout)))
	if err != nil {
		return fmt.Errorf("rabbit: delete the queues and exchanges %s*: %w", s.prefix, err)
	}
	return nil
}

// codeOf returns the reply code of an AMQP error, or 0.
func codeOf(err error) int {
	if e, ok := errors.AsType[*amqp.Error](err); ok {
		return e.Code
	}
	return 0
}
