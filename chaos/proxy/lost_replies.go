package proxy

import (
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/internal/wire"
)

// fromServer takes bytes of the server. It returns what to pass to the client now, and whether the client's connection
// ends with it. If the reply is lost, the connection ends when the server has sent the whole reply.
func (c *connection) fromServer(b []byte, at time.Time) (out []byte, last bool) {
	c.proxy.mu.Lock()
	defer c.proxy.mu.Unlock()
	if c.conversation == nil { // the server speaks first
		if c.finished {
			return nil, false // requestsDone ends the client's side
		}
		return c.greet(b), false
	}
	anonymous := c.backend() == 0
	b, ends := c.readReplies(b)
	c.noteHead()
	if pool := c.proxy.pool; pool != nil && anonymous && c.backend() != 0 {
		pool.postgres.Store(c.upstream, true)
	}
	if len(b) == 0 {
		return nil, false
	}
	if !c.counted && !c.finished {
		return b, false // no reply to a request: a handshake, a push, or the rest of a reply of an unknown protocol
	}
	status := c.conversation.Status()
	complete := c.counted && status.Answered
	out, last = c.breakReply(b, ends, status, at)
	c.clientEnded = c.clientEnded || last
	if complete {
		c.endGated(true)
		if a := c.fault; a != nil && !c.finished && (!a.state.Fired || a.state.Kind.raisesError()) {
			if a != c.postponed {
				a.unarm() // the connection outlives the fault
			}
			c.fault = nil
		}
		if !last {
			c.answerBegin()
		}
	}
	return out, last
}

// breakReply returns what the fault leaves of bytes of a reply, and whether the client's connection ends with it.
func (c *connection) breakReply(b []byte, ends []int, status wire.Status, at time.Time) (out []byte, last bool) {
	a, complete := c.fault, c.counted && status.Answered
	if complete {
		c.counted = false
		raises := a != nil && a.state.Fired && a.state.Kind.raisesError()
		if raises && !status.Raised && c.protocol != UnknownProtocol {
			a.missError()
		}
		if a != nil && (a.state.Forwarded == ForwardedAll || raises && a.state.Forwarded == ForwardedPart) {
			a.state.ReplySeen, a.state.Answer = at, status.Answer
		}
	}
	switch {
	case c.finished:
		return nil, false // requestsDone ends the client's side
	case a == nil || a.disarmed && !a.state.Fired, !a.state.Kind.breaksReply():
		return b, false
	case !a.state.Fired && !complete && status.WantsRest:
		return b, false // without this message the client would wait for ever
	case a.state.Kind == ReplyLost:
		a.fire()
		return nil, complete
	}
	a.fire()
	return c.halfOfReply(b, ends, complete)
}

// readReplies reads bytes of the server. It returns those that are meant for the client, and the positions in them where
// messages end.
func (c *connection) readReplies(b []byte) (out []byte, ends []int) {
	out = make([]byte, 0, len(b))
	for len(b) > 0 && !c.answersUnlock() {
		n, end, err := c.conversation.ReadReply(b)
		if err != nil {
			c.follow(UnknownProtocol, err)
			continue
		}
		message, status := b[:n], c.conversation.Status()
		if status.TimeZone != "" {
			c.proxy.timeZone = status.TimeZone
		}
		if b = b[n:]; c.partial != nil {
			message, c.partial = append(c.partial, message...), nil
		}
		r := c.gated
		if end && r != nil && status.Message == wire.LockWait {
			c.gateCalls = append(c.gateCalls, func() { r.gate.Waits(r) })
		}
		mayHide := !c.passing && c.protocol != UnknownProtocol && (r != nil || c.fault != nil && c.fault.state.Kind.raisesError())
		switch {
		case mayHide && !end && len(message) < maxReply:
			c.partial = message
		case mayHide && end && status.Message != wire.ForClient:
		case mayHide && end && status.Replacement != "":
			out = append(out, status.Replacement...)
			ends = append(ends, len(out))
		default:
			out, c.passing = append(out, message...), !end
			if end {
				ends = append(ends, len(out))
			}
		}
	}
	return out, ends
}

// answersUnlock reports whether the server's next bytes answer the command of unlock, which the conversation has not read.
func (c *connection) answersUnlock() bool {
	return c.unlocking && (!c.counted || c.conversation.Status().Answered || c.fault != nil && c.fault.state.Outcome() == NotExecuted)
}

// halfOfReply keeps the reply until it is complete or longer than maxReply. Then it returns the first half, cut inside a
// message.
func (c *connection) halfOfReply(b []byte, ends []int, complete bool) (out []byte, last bool) {
	if c.halfSent {
		return nil, complete
	}
	for _, end := range ends {
		c.messageEnds = append(c.messageEnds, len(c.reply)+end)
	}
	c.reply = append(c.reply, b...)
	if !complete && len(c.reply) < maxReply {
		return nil, false
	}
	c.halfSent = true
	cut := max(1, len(c.reply)/2)
	if slices.Contains(c.messageEnds, cut) {
		cut-- // still inside a message, because none is one byte long
	}
	out, c.reply, c.messageEnds = c.reply[:cut], nil, nil
	return out, complete
}
