package proxy

import (
	"bytes"
	"time"
)

// pipelineJoiner is a gate whose clients may write each command of a Redis pipeline by itself, as Ruby's does. Chance would
// then decide where its requests end.
type pipelineJoiner interface{ JoinsPipelines() bool }

const (
	// nextCommandWithin delays each request of such a gate.
	nextCommandWithin = 2 * time.Millisecond
	// mostJoined ends the request of a client that never stops writing.
	mostJoined = 256
)

// withPipeline adds the commands that a client writes without waiting for a reply. It waits longer for the EXEC after a MULTI, until
// the client has shown that it needs a reply first.
func (c *connection) withPipeline(b []byte, input <-chan []byte) []byte {
	if b == nil || !c.joinsPipelines(b) {
		return b
	}
	for range mostJoined {
		within := nextCommandWithin
		lacksExec := !c.queuesAlone && lastIndexOf(b, "MULTI") > max(lastIndexOf(b, "EXEC"), lastIndexOf(b, "DISCARD"))
		if lacksExec {
			within = syncsWithin
		}
		more := nextPiece(input, within)
		if more == nil {
			c.queuesAlone = c.queuesAlone || lacksExec
			return b
		}
		b = append(b, more...)
	}
	return b
}

// nextPiece returns nil if nothing comes in time. On a busy machine the timer may fire although a piece is there.
func nextPiece(input <-chan []byte, within time.Duration) []byte {
	select {
	case piece := <-input:
		return piece
	case <-time.After(within):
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
	isRedis := c.protocol == Redis || c.conversation == nil && bytes.HasPrefix(b, []byte("*"))
	c.proxy.mu.Unlock()
	return mayJoin && isRedis && joiner.JoinsPipelines()
}

// lastIndexOf finds a command without arguments.
func lastIndexOf(b []byte, command string) int {
	return bytes.LastIndex(bytes.ToUpper(b), []byte("\r\n"+command+"\r\n"))
}
