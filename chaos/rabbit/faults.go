package rabbit

import (
	"math"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// CloseConnections closes the connections as a node does that shuts down. It reports whether there was one.
func (c *Connection) CloseConnections() bool {
	const reason = "CONNECTION_FORCED - broker forced connection closure (injected by effectonce)"
	links := c.allLinks()
	for _, l := range links {
		l.sendToClient(closeCommand(amqp.ConnectionForced, reason))
		l.end()
	}
	return len(links) > 0
}

// CloseChannels makes the server close each channel that consumes, as after the consumer timeout. It reports whether there was one.
func (c *Connection) CloseChannels() bool {
	return c.injectOnChannels(func(number uint16, ch *channel) []*command {
		if len(ch.consumers) == 0 && len(ch.unacked) == 0 {
			return nil
		}
		ch.reason = "PRECONDITION_FAILED - delivery acknowledgement timed out (injected by effectonce)"
		// An ack of an unknown tag makes the server close the channel, with the same error code as the timeout.
		return []*command{{channel: number, method: basicAck, tag: math.MaxInt64}}
	})
}

// CancelConsumers cancels the consumers, as the server does when the node of their queue fails. It reports whether there was one.
func (c *Connection) CancelConsumers() bool {
	return c.injectOnChannels(func(number uint16, ch *channel) (cancels []*command) {
		for tag, consumer := range ch.consumers {
			if tag != "" && !consumer.cancelledByClient && !consumer.cancelledByProxy {
				consumer.cancelledByProxy = true
				cancels = append(cancels, &command{channel: number, method: basicCancel, text: tag})
			}
		}
		return cancels
	})
}

// injectOnChannels sends commands in the client's name, and reports whether there were any. It waits for the server's
// answers, because a message that is published next must not overtake the fault.
func (c *Connection) injectOnChannels(commandsFor func(uint16, *channel) []*command) (injected bool) {
	for _, l := range c.allLinks() {
		if l.inject(commandsFor) {
			injected = true
		}
		deadline := time.Now().Add(replyTimeout)
		for l.hasPendingFault() && time.Now().Before(deadline) {
			time.Sleep(time.Millisecond)
		}
	}
	return injected
}

// inject holds l.sending throughout, so that the client cannot close a channel before its commands are sent.
func (l *link) inject(commandsFor func(uint16, *channel) []*command) (injected bool) {
	var frames []byte
	l.sending.Lock()
	l.mu.Lock()
	for number, ch := range l.channels {
		if l.closing || ch.closing {
			continue
		}
		for _, c := range commandsFor(number, ch) {
			frames = append(frames, c.encode()...)
			injected = true
		}
	}
	l.mu.Unlock()
	_, _ = l.upstream.Write(frames) // fromServer notices a server that is gone
	l.sending.Unlock()
	return injected
}

// hasPendingFault reports whether the server has yet to answer an injected command.
func (l *link) hasPendingFault() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, ch := range l.channels {
		if ch.reason != "" {
			return true
		}
		for _, consumer := range ch.consumers {
			if consumer.cancelledByProxy {
				return true
			}
		}
	}
	return false
}
