package proxy

import (
	"bytes"
	"time"
)

// pipelineJoiner is a gate that can ask the proxy to join the writes of a Redis pipeline. Some clients, such as Ruby's,
// write each command by itself, so timing would decide where their requests end.
type pipelineJoiner interface{ JoinsPipelines() bool }

const (
	// nextCommandTimeout is how long the proxy waits for a further command. It delays each request of such a gate.
	nextCommandTimeout = 2 * time.Millisecond
	// maxJoined ends the request of a client that never stops writing.
	maxJoined = 256
)

// withPipeline adds the commands that a client writes without waiting for a reply. After a MULTI it waits longer, for
// the EXEC. If that wait times out once, the client needs a reply first, and gets no long wait again.
func (c *connection) withPipeline(b []byte, input <-chan []byte) []byte {
	if b == nil || !c.joinsPipelines(b) {
		return b
	}
	for range maxJoined {
		timeout := nextCommandTimeout
		lacksExec := !c.queuesAlone && endsInsideMulti(b)
		if lacksExec {
			timeout = nextWriteTimeout
		}
		more := nextPiece(input, timeout)
		if more == nil {
			if lacksExec {
				c.queuesAlone = true
			}
			return b
		}
		b = append(b, more...)
	}
	return b
}

// nextPiece returns nil if nothing comes in time. On a busy machine the timer may fire although a piece is there.
func nextPiece(input <-chan []byte, timeout time.Duration) []byte {
	select {
	case piece := <-input:
		return piece
	case <-time.After(timeout):
	}
	select {
	case piece := <-input:
		return piece
	default:
		return nil
	}
}

func (c *connection) joinsPipelines(b []byte) bool {
	c.proxy.mu.Lock()
	joiner, mayJoin := c.proxy.gate.(pipelineJoiner)
	opensAsRedis := c.conversation == nil && bytes.HasPrefix(b, []byte("*")) // the protocol is not detected yet
	isRedis := c.protocol == Redis || opensAsRedis
	c.proxy.mu.Unlock()
	return mayJoin && isRedis && joiner.JoinsPipelines()
}

func endsInsideMulti(b []byte) bool {
	return lastIndexOf(b, "MULTI") > max(lastIndexOf(b, "EXEC"), lastIndexOf(b, "DISCARD"))
}

// lastIndexOf finds a command without arguments.
func lastIndexOf(b []byte, command string) int {
	return bytes.LastIndex(bytes.ToUpper(b), []byte("\r\n"+command+"\r\n"))
}
