package proxy

import (
	"bytes"
	"io"
	"sync"
	"time"

	"github.com/effectonce/effectonce/chaos/internal/wire"
)

// start begins to copy the bytes of a connection. In the end it calls requestsDone, repliesDone and serverDone, once each.
// first holds the bytes that were already read from the client.
func (c *connection) start(first []byte) {
	c.requests = &outlet{connection: c, up: true, write: c.writeToServer, done: c.requestsDone}
	c.replies = &outlet{connection: c, write: c.writeToClient, done: c.repliesDone}
	input := make(chan []byte)
	c.proxy.running.Go(func() {
		defer close(input)
		readPieces(io.MultiReader(bytes.NewReader(first), c.client), func(b []byte) { input <- b })
	})
	c.proxy.running.Go(func() { c.copyRequests(input) })
	c.proxy.running.Go(c.copyReplies)
}

var readBuffers = sync.Pool{New: func() any { return new([maxChunk]byte) }}

// readPieces hands over a copy of each piece, until an error or the end.
func readPieces(r io.Reader, take func([]byte)) {
	buffer := readBuffers.Get().(*[maxChunk]byte)
	defer readBuffers.Put(buffer)
	for {
		n, err := r.Read(buffer[:])
		if n > 0 {
			take(bytes.Clone(buffer[:n]))
		}
		if err != nil {
			return
		}
	}
}

func (c *connection) copyRequests(input <-chan []byte) {
	var readAhead []byte // what the client has sent while its last request waited at the gate
	for {
		next := c.nextFromClient(readAhead, input)
		readAhead = nil
		var out forwarding
		if next == nil {
			out = forwarding{bytes: c.clientLeft(), last: true}
		} else {
			out.bytes, out.last = c.fromClient(next)
		}
		if c.arrived != nil {
			out, readAhead = c.waitAtGate(input)
		}
		c.callGate()
		c.requests.send(out.bytes)
		if out.last {
			break
		}
	}
	c.requests.finish()
	for range input { // discard everything until the client's side has ended
		continue
	}
}

// nextFromClient returns the client's next bytes, or nil when its side has ended.
func (c *connection) nextFromClient(readAhead []byte, input <-chan []byte) []byte {
	next := c.waitForBegin(readAhead, input)
	if next == nil {
		next = <-input
	}
	next = c.withSync(next, input)
	return c.withPipeline(next, input)
}

// nextWriteTimeout is far above the time between two writes of a client.
const nextWriteTimeout = 100 * time.Millisecond

// withSync adds the Sync that a Postgres client writes right after a Flush, so that both are one request whatever the
// timing. A client that waits for an answer instead is delayed once.
func (c *connection) withSync(b []byte, input <-chan []byte) []byte {
	const tailSize = 16 // enough for wire.MayLackSync
	if b == nil || c.flushesAlone {
		return b
	}
	c.lastBytes = append(tailOf(c.lastBytes, tailSize), tailOf(b, tailSize)...)
	if !wire.MayLackSync(c.lastBytes) {
		return b
	}
	select {
	case more := <-input:
		c.lastBytes = nil
		c.syncsAfterFlush = true
		return append(b, more...)
	case <-time.After(nextWriteTimeout):
		c.flushesAlone = !c.syncsAfterFlush
		return b
	}
}

func tailOf(b []byte, size int) []byte { return b[max(0, len(b)-size):] }

// copyReplies reads the server's answers to their end, even if the client does not get them any more.
func (c *connection) copyReplies() {
	readPieces(c.server, func(b []byte) {
		out, last := c.fromServer(b, time.Now())
		c.proxy.showReply(out)
		c.callGate()
		c.replies.send(out)
		if last {
			c.replies.finish()
		}
	})
	c.serverDone()
	c.callGate()
	c.replies.finish()
}

func (c *connection) writeToClient(b []byte) {
	if _, err := c.client.Write(b); err != nil {
		c.client.Close() // tells the other direction that the client is gone
	}
}
