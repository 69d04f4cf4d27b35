package looptest

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters"
)

// memoryBroker is a broker with one partition and at most one consumer. It shows that the engine needs no Kafka.
type memoryBroker struct {
	mu        sync.Mutex
	bodies    [][]byte
	elsewhere []adapters.Elsewhere
	committed int64
}

func (b *memoryBroker) Send(_ context.Context, m adapters.Outgoing) (int64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bodies = append(b.bodies, m.Body)
	return int64(len(b.bodies) - 1), nil
}

func (b *memoryBroker) Committed(context.Context) ([]adapters.Progress, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return []adapters.Progress{{Next: b.committed}}, nil
}

func (b *memoryBroker) Elsewhere(context.Context) ([]adapters.Elsewhere, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.elsewhere, nil
}

func (b *memoryBroker) Published(context.Context) ([]adapters.Publication, error) {
	return nil, errors.ErrUnsupported
}

func (b *memoryBroker) Lease(context.Context) string { return "the session with the broker" }

// ownFaults are those that the kit injects without a broker's help.
func ownFaults() (faults []adapters.BrokerFault) {
	for _, name := range []adapters.Disturbance{
		adapters.CommitRefused, adapters.CommitReplyLost, adapters.SessionOver, adapters.TakenOver, adapters.OffsetsReset,
	} {
		faults = append(faults, adapters.BrokerFault{Name: name, Title: "the broker had the fault " + string(name)})
	}
	return faults
}

func (b *memoryBroker) Rewind(_ context.Context, _ int, offset int64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.committed = offset
	return nil
}

func (b *memoryBroker) Close() error { return nil }

func (b *memoryBroker) Connect(_ context.Context, hooks adapters.CommitHooks) (adapters.BrokerProxy, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return &memoryConsumer{broker: b, hooks: hooks, next: b.committed}, nil
}

// memoryConsumer is what a loop reads from.
type memoryConsumer struct {
	broker *memoryBroker
	hooks  adapters.CommitHooks

	mu      sync.Mutex
	cut     bool
	next    int64
	hasRead bool
}

var errCut = errors.New("the connection is cut")

// read waits for the next message.
func (c *memoryConsumer) read(ctx context.Context) (offset int64, body []byte, err error) {
	for {
		c.mu.Lock()
		cut := c.cut
		c.mu.Unlock()
		c.broker.mu.Lock()
		if !cut && c.next < int64(len(c.broker.bodies)) {
			defer c.broker.mu.Unlock()
			c.next++
			c.mu.Lock()
			c.hasRead = true
			c.mu.Unlock()
			return c.next - 1, c.broker.bodies[c.next-1], nil
		}
		c.broker.mu.Unlock()
		if cut {
			return 0, nil, errCut
		}
		select {
		case <-ctx.Done():
			return 0, nil, ctx.Err()
		case <-time.After(time.Millisecond):
		}
	}
}

func (c *memoryConsumer) commit(offset int64) error {
	commit := adapters.Commit{Next: offset + 1}
	if c.hooks.Before(commit) == adapters.RefuseCommit {
		return errors.New("refused")
	}
	c.broker.mu.Lock()
	c.broker.committed = commit.Next
	c.broker.mu.Unlock()
	c.hooks.After(commit)
	return nil
}

func (c *memoryConsumer) Cut(context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut = true
}

func (c *memoryConsumer) Expire(context.Context) error { return nil }
func (c *memoryConsumer) Trouble() string              { return "" }
func (c *memoryConsumer) Close() error                 { return nil }

func (c *memoryConsumer) IsConsuming() bool                         { return true }
func (c *memoryConsumer) Seen() string                              { return "a member" }
func (c *memoryConsumer) OnRequest(func(string, bool) (bool, bool)) {}
func (c *memoryConsumer) OnPublish(adapters.PublishHook)            {}
func (c *memoryConsumer) PublishTrouble() string                    { return "" }

func (c *memoryConsumer) Received() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.hasRead {
		return ""
	}
	return "a message"
}
