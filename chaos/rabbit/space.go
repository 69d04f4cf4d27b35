// Package rabbit puts a fault proxy between AMQP 0-9-1 clients and a real RabbitMQ.
//
// A [Space] looks like an empty virtual host to its clients: the proxy adds a random prefix to each exchange and queue that they
// name, and removes it from replies. So many tests share one server, and need no right beyond their prefix. The default exchange
// becomes a direct exchange to which each queue is bound by its name.
//
// AMQP cannot look into a queue without changing it. Therefore each queue has a mirror with the same bindings, which the Space
// reads, and each message has a number in a header that clients never see.
package rabbit

import (
	"cmp"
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
	// answersWithin ends a wait for a server that hangs. A loaded machine may need seconds.
	answersWithin = 30 * time.Second
)

// Space is the exchanges and queues of one test. Its methods may be called from several goroutines.
type Space struct {
	uri    amqp.URI
	prefix string
	client *amqp.Connection
	ledger *ledger      // nil: the Space is not from Borrow
	own    atomic.Int64 // messages of Publish count up from 1
	others atomic.Int64 // those of clients count down from -1

	// declaring lets one client declare at a time. The server answers a second declaration of a quorum queue before the queue works.
	declaring sync.Mutex

	calling sync.Mutex // guards channel; take it before mu
	channel *amqp.Channel
	closed  chan *amqp.Error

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
	return open(url, &ledger{log, map[entry]bool{}})
}

func open(url string, l *ledger) (*Space, error) {
	uri, err := amqp.ParseURI(url)
	if err != nil || uri.Scheme != "amqp" {
		return nil, errors.New("rabbit: want a URL such as amqp://user:password@host:5672/vhost")
	}
	s := &Space{
		uri: uri, ledger: l, prefix: "effectonce-" + strings.ToLower(rand.Text()[:16]) + ".",
		exchanges: map[string]string{}, provided: map[string]bool{}, queues: map[string]*queue{}, copies: map[copyID]*stored{},
	}
	if s.client, err = amqp.Dial(url); err != nil {
		return nil, fmt.Errorf("rabbit: connect: %w", err)
	}
	if l != nil {
		if err := s.enter(); err != nil {
			return nil, errors.Join(fmt.Errorf("rabbit: write to the queue %s: %w", ledgerName, err), s.client.Close())
		}
	}
	if err := s.provide(""); err != nil {
		return nil, errors.Join(fmt.Errorf("rabbit: declare an exchange: %w", err), s.client.Close())
	}
	return s, nil
}

// call lends the Space's own channel. The server closes a channel at each error.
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
		s.channel, s.closed = ch, ch.NotifyClose(make(chan *amqp.Error, 1))
	}
	return do(s.channel)
}

// check keeps an error for [Space.Messages].
func (s *Space) check(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure = cmp.Or(s.failure, err)
}

// Publish sends a message, waits for the confirm, and returns the message's number.
func (s *Space) Publish(ctx context.Context, exchange, key string, m amqp.Publishing) (number int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, answersWithin)
	defer cancel()
	number = s.own.Add(1)
	headers := amqp.Table{numberHeader: strconv.FormatInt(number, 10)}
	maps.Copy(headers, m.Headers)
	m.Headers = headers
	return number, s.call(func(ch *amqp.Channel) error {
		confirm, err := ch.PublishWithDeferredConfirmWithContext(ctx, s.prefix+exchange, key, false, false, m)
		if err != nil {
			return err
		}
		switch taken, err := confirm.WaitContext(ctx); {
		case ch.IsClosed():
			return fmt.Errorf("rabbit: the server closed the channel: %s", strings.ReplaceAll(fmt.Sprint(<-s.closed), s.prefix, ""))
		case err != nil || taken || s.hasTemporaryQueue():
			return err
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
		err = errors.Join(err, s.leave())
	}
	if err = errors.Join(err, s.client.CloseDeadline(time.Now().Add(answersWithin))); err != nil {
		return fmt.Errorf("rabbit: delete the queues and exchanges %s*: %w", s.prefix, err)
	}
	return nil
}

func codeOf(err error) int {
	if e, is := errors.AsType[*amqp.Error](err); is {
		return e.Code
	}
	return 0
}
