package rabbit

import (
	"math"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// CloseConnections closes the connections as a node does that shuts down. It reports whether there was one.
func (c *Connection) CloseConnections() bool {
	links := c.allLinks()
	for _, l := range links {
		l.tell(closeCommand(amqp.ConnectionForced, "CONNECTION_FORCED - broker forced connection closure (injected by effectonce)"))
		l.end()
	}
	return len(links) > 0
}

// CloseChannels makes the server close each channel that consumes, as after the consumer timeout. It reports whether there was one.
func (c *Connection) CloseChannels() bool {
	return c.onChannels(func(number uint16, ch *channel) []*command {
		if len(ch.consumers)+len(ch.unacked) == 0 {
			return nil
		}
		ch.reason = "PRECONDITION_FAILED - delivery acknowledgement timed out (injected by effectonce)"
		return []*command{{channel: number, method: basicAck, tag: math.MaxInt64}} // an unknown tag has the same error code
	})
}

// CancelConsumers cancels the consumers, as the server does when the node of their queue fails. It reports whether there was one.
func (c *Connection) CancelConsumers() bool {
	return c.onChannels(func(number uint16, ch *channel) (all []*command) {
		for tag, consumer := range ch.consumers {
			if tag != "" && !consumer.leaves && !consumer.cancelled {
				consumer.cancelled = true
				all = append(all, &command{channel: number, method: basicCancel, text: tag})
			}
		}
		return all
	})
}

// onChannels sends commands in the client's name, before the client can close their channel. It waits for the server's answers,
// because a message that is published next must not overtake the fault.
func (c *Connection) onChannels(commandsFor func(uint16, *channel) []*command) (some bool) {
	for _, l := range c.allLinks() {
		var frames []byte
		l.sending.Lock()
		l.mu.Lock()
		for number, ch := range l.channels {
			if l.closing || ch.closing {
				continue
			}
			for _, one := range commandsFor(number, ch) {
				frames, some = append(frames, one.encode()...), true
			}
		}
		l.mu.Unlock()
		_, _ = l.upstream.Write(frames) // fromServer notices a server that is gone
		l.sending.Unlock()
		for until := time.Now().Add(answersWithin); l.hasPendingFault() && time.Now().Before(until); {
			time.Sleep(time.Millisecond)
		}
	}
	return some
}

func (l *link) hasPendingFault() (pending bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, ch := range l.channels {
		pending = pending || ch.reason != ""
		for _, consumer := range ch.consumers {
			pending = pending || consumer.cancelled
		}
	}
	return pending
}
