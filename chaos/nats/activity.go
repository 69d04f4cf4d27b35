package nats

import (
	"context"
	"slices"
	"time"
)

// Activity is what the server has seen of a consumer.
type Activity struct {
	IsConnected bool
	Pull        time.Time // its last request for messages; zero: none, as with a push consumer
	Unacked     int       // messages that it has received and not acknowledged
	_           struct{}
}

const pullPrefix = "$JS.API.CONSUMER.MSG.NEXT."

// Activity returns what the consumer is doing.
func (c *Connection) Activity() Activity {
	c.mu.Lock()
	a := Activity{Pull: c.pulled}
	for _, l := range c.links {
		select {
		case <-l.drained:
		default:
			a.IsConnected = true
		}
	}
	c.mu.Unlock()
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	for _, d := range c.server.held {
		if d.to == c {
			a.Unacked++
		}
	}
	return a
}

// Flush waits until the consumer has closed its connections, and the server has every ack that was sent on them.
func (c *Connection) Flush(ctx context.Context) {
	c.mu.Lock()
	links := slices.Clone(c.links)
	c.mu.Unlock()
	for _, l := range links {
		select {
		case <-l.drained:
		case <-ctx.Done():
		}
	}
}
