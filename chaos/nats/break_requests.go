package nats

import (
	"bytes"
	"context"
	"fmt"
	"strings"
)

// OnRequest lets a function decide about each publish, reply to a delivery, and request for a stream or bucket. A name reads
// as "publish to ORDERS", "ack for ORDERS/billing" or "request DIRECT.GET".
//
// A stream answers a refused publish with an error of JetStream. Any other refused request has no responders. A refused
// reply to a delivery is lost; after an ack, AckWait then runs out at once. A lost reply ends the connection.
func (c *Connection) OnRequest(decide func(name string, hasReply bool) (refuse, loseReply bool)) {
	c.onRequest.Store(&decide)
}

const (
	apiPrefix = "$JS.API."
	// unusedSubject has no subscriber, so the server answers a request to it with "no responders".
	unusedSubject = "$EFFECTONCE.NOBODY"
)

// The beginnings of two names that [Connection.OnRequest] sees.
const (
	publishToPrefix = "publish to "
	ackForPrefix    = "ack for "
)

// breakRequest applies the fault that the function of [Connection.OnRequest] chooses for a frame. It reports whether
// there was a fault, in which case the frame is dealt with, and whether the connection goes on.
func (l *link) breakRequest(f frame) (isBroken, goesOn bool) {
	decide := l.onRequest.Load()
	if decide == nil {
		return false, true
	}
	name := l.nameOf(f)
	if name == "" {
		return false, true
	}
	_, _, isReply := deliveryOf(f.subject)
	hasReply := f.reply != "" && !isReply
	refuse, loseReply := (*decide)(name, hasReply)
	switch {
	case loseReply:
		return true, l.send(f, false, func() {})
	case !refuse:
		return false, true
	case strings.HasPrefix(name, ackForPrefix): // a nak has the effect of an AckWait that runs out at once
		return true, l.server.answer(f.subject, []byte(nak)) == nil
	case isReply: // any other reply to a delivery is only dropped
		return true, true
	case strings.HasPrefix(name, publishToPrefix):
		return true, l.send(f, true, nil)
	}
	f.raw = fmt.Appendf(nil, "PUB %s %s 0\r\n\r\n", unusedSubject, f.reply)
	return true, l.send(f, false, nil)
}

// nameOf returns the name under which OnRequest sees a frame. It is empty for a frame that belongs to no message, such
// as a pull.
func (l *link) nameOf(f frame) string {
	if m, _, isReply := deliveryOf(f.subject); isReply {
		verb := "sign of life for "
		if endsMessage(f.payload) {
			verb = ackForPrefix
		} else if bytes.HasPrefix(f.payload, []byte(nak)) {
			verb = "nak for "
		}
		return verb + m.stream + "/" + m.name
	}
	requests := []string{"DIRECT.GET", "STREAM.MSG.GET", "STREAM.MSG.DELETE", "STREAM.INFO", "STREAM.CREATE", "STREAM.UPDATE"}
	for _, request := range requests {
		if strings.HasPrefix(f.subject, apiPrefix+request) {
			return "request " + request
		}
	}
	if f.subject == "" || strings.HasPrefix(f.subject, "$JS.") {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	if stream, err := l.server.JetStream.StreamNameBySubject(ctx, f.subject); err == nil {
		return publishToPrefix + stream
	}
	return "publish outside of a stream"
}
