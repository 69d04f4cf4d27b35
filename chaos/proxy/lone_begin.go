package proxy

import "bytes"

// pgjdbc sends BEGIN and the first statement without waiting, in one write or in two. The proxy reads that statement
// only after the answer to the BEGIN. So they are two requests whatever the timing, and each can get its own fault.

// endAtBegin ends the held request at this position if it is a lone BEGIN so far. The caller holds p.mu.
func (c *connection) endAtBegin(at int) {
	h := &c.held
	if c.counted || !c.protocol.OnlyBegins(h.Batch) {
		return
	}
	if c.conversation.Status().Answered { // after an error, Postgres answers nothing before a Sync
		return
	}
	if at < len(h.Bytes) {
		c.afterBegin = bytes.Clone(h.Bytes[at:])
	}
	h.Bytes = h.Bytes[:at]
	h.onlyBegins = true
	c.begun = make(chan struct{})
}

// answerBegin lets the bytes after a lone BEGIN go on. The caller holds p.mu.
func (c *connection) answerBegin() {
	if c.begun != nil {
		close(c.begun)
		c.begun = nil
	}
}

// waitForBegin returns the client's next bytes as soon as no lone BEGIN waits for its answer. read is what has come
// so far. If the client's side ends first, these bytes are lost with it.
func (c *connection) waitForBegin(read []byte, input <-chan []byte) []byte {
	c.proxy.mu.Lock()
	begun := c.begun
	read = append(c.afterBegin, read...)
	c.afterBegin = nil
	c.proxy.mu.Unlock()
	for begun != nil && len(read) <= maxGated {
		select {
		case <-begun:
			return read
		case b, open := <-input:
			if !open {
				return nil
			}
			read = append(read, b...)
		}
	}
	return read
}
