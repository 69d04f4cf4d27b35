package rabbit

// OnRequest lets a function decide about each publish, ack, nack, new channel, declaration of a queue and commit. A name
// reads as "publish to dead-letters", "ack for orders" or "requeue to orders".
//
// A publish breaks as with [Connection.OnPublish]. Any other refused request is lost with its connection.
func (c *Connection) OnRequest(decide func(name string, hasReply bool) (refuse, loseReply bool)) {
	c.onRequest.Store(&decide)
}

// faultFor asks the function of [Connection.OnRequest] about a request. A request without a name gets no fault.
func (l *link) faultFor(name string, hasReply bool) (refuse, loseReply bool) {
	decide := l.process.onRequest.Load()
	if decide == nil || name == "" {
		return false, false
	}
	return (*decide)(name, hasReply)
}

// isLost reports whether a command is lost with its connection. A publish never is, because [link.publish] breaks it.
func (l *link) isLost(ch *channel, c *command) bool {
	refuse, _ := l.faultFor(l.nameOf(ch, c), false)
	return refuse
}

func (l *link) nameOf(ch *channel, c *command) string {
	switch c.method {
	case channelOpen:
		return "opening of a channel"
	case queueDeclare:
		return "declaration of a queue"
	case txCommit:
		return "commit of a transaction"
	case basicAck, basicNack, basicReject:
		settlements := l.settlements(ch, c)
		if len(settlements) == 0 {
			return ""
		}
		if settlements[0].requeue {
			return "requeue to " + settlements[0].message.Queue
		}
		return "ack for " + settlements[0].message.Queue
	}
	return ""
}
