package nats

import (
	"bytes"
	"fmt"
	"strings"
)

// OnPublish lets a function decide about each message that the process publishes. content is its subject, headers and payload.
//
// A refused message gets an error of JetStream, if the client waits for an ack. If loseAck is not nil, the server gets the message,
// loseAck runs, and the connection ends in place of the ack.
func (c *Connection) OnPublish(decide func(content []byte) (refuse bool, loseAck func())) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onPublish = decide
}

// LastSubject returns the subject of the last message that the process has published; empty: there is none.
func (c *Connection) LastSubject() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.subject
}

const refusal = `{"error":{"code":503,"err_code":10023,"description":"insufficient resources (injected by effectonce)"}}`

// forward sends a frame that is no ack, and reports whether the connection goes on.
func (l *link) forward(f frame) bool {
	refuse, loseAck := l.decide(f)
	return l.send(f, refuse, loseAck)
}

// send writes a frame to the server, with the faults of [Connection.OnPublish]. It reports whether the connection goes on.
func (l *link) send(f frame, refuse bool, loseAck func()) bool {
	if refuse {
		// The refusal is published through the client's own connection, so that it cannot overtake the client's
		// subscription to the reply subject.
		f.raw = nil
		if f.reply != "" {
			f.raw = fmt.Appendf(nil, "PUB %s %d\r\n%s\r\n", f.reply, len(refusal), refusal)
		}
	} else if loseAck != nil {
		f.raw = bytes.Replace(f.raw, []byte(f.reply), nil, 1) // without a reply subject the server sends no ack
		defer loseAck()
	}
	_, err := l.upstream.Write(f.raw)
	return err == nil && loseAck == nil
}

// decide notes the subject of a published message, and asks the function of [Connection.OnPublish] about it.
func (l *link) decide(f frame) (refuse bool, loseAck func()) {
	if f.subject == "" || strings.HasPrefix(f.subject, "$") {
		return false, nil
	}
	l.mu.Lock()
	decide := l.onPublish
	l.subject = f.subject
	l.mu.Unlock()
	if decide == nil {
		return false, nil
	}
	return decide(f.raw)
}
