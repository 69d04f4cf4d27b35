package nats

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/effectonce/effectonce/chaos"
)

// link is one connection of a consumer, with the one to the server behind it.
type link struct {
	*Connection
	client   net.Conn
	upstream *net.TCPConn
	drained  chan struct{} // closed once everything that the server has sent is read

	bucketRequests sync.Map // the open ones, by the subject of their reply
}

// end ends the consumer's side at once. The server then sends what it has begun, and closes its side.
func (l *link) end() {
	l.client.Close()
	_ = l.upstream.CloseWrite()
}

// fromClient passes on what the consumer sends. It holds acks back until it is clear what happens to them.
func (l *link) fromClient() {
	defer l.end()
	for r := bufio.NewReader(l.client); ; {
		f, err := readFrame(r)
		if err != nil {
			return
		}
		if bytes.HasPrefix(f.raw, []byte("CONNECT")) {
			l.mu.Lock()
			l.isNATS = true
			l.mu.Unlock()
		}
		if strings.HasPrefix(f.subject, pullPrefix) {
			l.mu.Lock()
			l.pulled = time.Now()
			l.mu.Unlock()
		}
		l.noteBucketRequest(f)
		isBroken, goesOn := l.breakRequest(f)
		if !goesOn {
			return
		}
		if isBroken {
			continue
		}
		if m, _, isReply := deliveryOf(f.subject); isReply && endsMessage(f.payload) {
			if !l.ack(m, f) {
				return
			}
		} else if !(isReply && l.endAtNak(m, f)) && !l.forward(f) {
			return
		}
	}
}

// ack sends an ack to the server in the name of the consumer, because only a request tells whether the server has accepted it.
// It reports whether the connection goes on.
func (l *link) ack(m message, f frame) bool {
	policy, err := l.server.policyOf(m.consumer)
	if err != nil || policy == jetstream.AckNonePolicy {
		return true // the server would ignore it
	}
	l.acking.Lock()
	defer l.acking.Unlock()
	a := Ack{m.stream, m.name, m.sequence, policy == jetstream.AckAllPolicy, bytes.HasPrefix(f.payload, []byte("+TERM"))}
	answer := chaos.Pass
	if l.options.OnAck != nil {
		answer = l.options.OnAck(a)
	}
	if answer == chaos.Refuse {
		return l.server.answer(f.subject, []byte(nak)) == nil
	}
	payload := f.payload
	pulls := bytes.HasPrefix(payload, []byte(ackAndPull))
	if pulls {
		payload = nil // a plain ack, or else the proxy would get the next message
	}
	if err := l.server.answer(f.subject, payload); err != nil {
		return true // the consumer was deleted
	}
	l.server.finish(a)
	if l.options.Acked != nil {
		l.options.Acked(a)
	}
	if answer == chaos.LoseReply {
		return false
	}
	if pulls {
		_, err := l.upstream.Write(f.raw)
		return err == nil
	}
	return l.confirm(f) == nil
}

// confirm makes the server answer a reply whose message has ended, by a second ack. An answer on the proxy's own connection could
// overtake the consumer's subscription to it.
func (l *link) confirm(f frame) error {
	if f.reply == "" {
		return nil
	}
	_, err := fmt.Fprintf(l.upstream, "PUB %s %s 0\r\n\r\n", f.subject, f.reply)
	return err
}

// endAtNak reports whether it has taken a reply, see [Connection.EndAtNak].
func (l *link) endAtNak(m message, f frame) bool {
	l.mu.Lock()
	tell := l.onNak[m.consumer]
	l.mu.Unlock()
	if tell == nil || !bytes.HasPrefix(f.payload, []byte(nak)) || l.server.answer(f.subject, []byte("+ACK")) != nil {
		return false
	}
	l.server.finish(Ack{Stream: m.stream, Consumer: m.name, Sequence: m.sequence})
	tell(m.sequence)
	_ = l.confirm(f) // the client's own timeout reports an error
	return true
}

// fromServer passes on what the server sends, and notes which messages the consumer gets.
func (l *link) fromServer() {
	defer close(l.drained)
	defer l.upstream.Close()
	defer l.client.Close()
	for r := bufio.NewReader(l.upstream); ; {
		f, err := readFrame(r)
		if err != nil {
			return
		}
		if m, number, isDelivery := deliveryOf(f.reply); isDelivery {
			l.server.noteRead(m, f)
			l.deliver(m, delivery{l.Connection, f.reply, number})
			f.raw = l.asRepeated(f, m)
		}
		l.noteBucketReply(f)
		_, _ = l.client.Write(f.raw) // it may be dead; the server's last messages count all the same
	}
}

// asRepeated returns a delivery as the consumer gets it, see [Connection.Redelivers].
func (l *link) asRepeated(f frame, m message) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	isOfOther := l.onNak != nil && l.onNak[m.consumer] == nil
	if !l.repeats || isOfOther {
		return f.raw
	}
	again := strings.Replace(f.reply, "."+m.stream+"."+m.name+".1.", "."+m.stream+"."+m.name+".2.", 1)
	return bytes.Replace(f.raw, []byte(f.reply), []byte(again), 1)
}

// deliver notes that the consumer gets a message.
func (l *link) deliver(m message, d delivery) {
	l.mu.Lock()
	l.first = cmp.Or(l.first, m.sequence)
	l.mu.Unlock()
	policy, err := l.server.policyOf(m.consumer)
	if err != nil {
		return // the consumer was deleted
	}
	if policy != jetstream.AckNonePolicy {
		l.server.hold(m, d)
		return
	}
	a := Ack{Stream: m.stream, Consumer: m.name, Sequence: m.sequence}
	l.server.finish(a)
	if l.options.Acked != nil {
		l.options.Acked(a)
	}
}
