package rabbit

import (
	"cmp"
	"fmt"
	"strconv"
)

// OnPublish lets a function decide about each message that the process publishes. content is its body, properties and routing key.
//
// A refused message reaches no queue, and gets a nack if the channel has confirms; in a transaction its connection breaks.
//
// To lose the confirm instead, return a function as loseAck. The server then gets the message, that function runs, and the connection
// breaks. The function may be empty; it is the place to crash the process after the server has the message.
func (c *Connection) OnPublish(decide func(content []byte) (refuse bool, loseAck func())) {
	c.space.mu.Lock()
	defer c.space.mu.Unlock()
	c.onPublish = decide
}

func (l *link) publish(ch *channel, c *command) {
	refuse, loseAck := l.faultForPublish(ch, c)
	l.mu.Lock()
	if hasConfirms := ch.unconfirmed != nil; hasConfirms {
		ch.published++
		ch.unconfirmed[ch.published] = refuse // its confirm becomes a nack
	}
	l.mu.Unlock()

	// The kit knows a message by this header when it is delivered. Negative numbers keep those of clients apart from its own.
	number := strconv.AppendInt(nil, l.lastClientNumber.Add(-1), 10)
	c.properties.headers = append(c.properties.headers, field{name: numberHeader, kind: textKind, value: number})
	switch {
	case refuse && ch.transactional:
		l.end()
	case refuse: // an unroutable message keeps the server's count of confirms in step
		c.exchange = ""
		c.key = ""
		c.bits = 0 // with the flag mandatory, the server would return it
		c.properties.headers = nil
		l.send(c)
	case loseAck != nil:
		l.muted.Store(true) // the confirm never reaches the client
		l.execute(ch, c)    // unlike send, this waits until the server has the message
		loseAck()
		l.end()
	default:
		l.send(c)
	}
}

// faultForPublish notes the route of a publish. It asks the function of [Connection.OnRequest], and if that chooses no
// fault, the function of [Connection.OnPublish].
func (l *link) faultForPublish(ch *channel, c *command) (refuse bool, loseAck func()) {
	l.mu.Lock() // that of the space
	onPublish := l.process.onPublish
	hasConfirms := ch.unconfirmed != nil
	l.process.seen.LastRoute = fmt.Sprintf("the exchange %q with the routing key %q", c.exchange, c.key)
	l.mu.Unlock()
	refuse, loseReply := l.faultFor("publish to "+cmp.Or(c.exchange, c.key), hasConfirms)
	if loseReply {
		return refuse, func() {} // the confirm is lost, and nothing else happens
	}
	if refuse || onPublish == nil {
		return refuse, nil
	}
	return onPublish(c.content())
}

// confirms splits a confirm of the server into one for each message.
func (ch *channel) confirms(c *command) (confirms []*command) {
	for _, tag := range coveredTags(c, ch.unconfirmed) {
		confirm := &command{channel: c.channel, method: c.method, tag: tag}
		if wasRefused := ch.unconfirmed[tag]; wasRefused {
			confirm.method = basicNack
		}
		delete(ch.unconfirmed, tag)
		confirms = append(confirms, confirm)
	}
	return confirms
}
