package proxy

import (
	"context"
	"slices"

	"github.com/effectonce/effectonce/chaos/internal/wire"
)

// Splits lists the places in a Redis pipeline at which the server can run another client's commands. Each place is the
// number of commands before it.
func (r *Request) Splits() (commands []int) {
	for _, s := range r.splits() {
		commands = append(commands, s.Commands)
	}
	return commands
}

func (r *Request) splits() []wire.Split {
	return r.Protocol.Splits(wire.Batch{Bytes: r.raw, InTransaction: r.InTransaction})
}

// Split sends the first commands of a pipeline, and returns their text once the server has answered or ctx has ended.
// The others wait until [Request.Release], and no fault hits them. The text is empty if the request has no such split,
// or was split or released before. Do not call it from a method of the [Gate].
func (r *Request) Split(ctx context.Context, commands int) (text string) {
	splits := r.splits()
	at := slices.IndexFunc(splits, func(s wire.Split) bool { return s.Commands == commands })
	if at < 0 {
		return ""
	}
	head := &pipelineHead{Split: splits[at], answered: make(chan struct{}, 1)}
	if !r.sendHead(head) {
		return ""
	}
	select {
	case <-head.answered:
	case <-ctx.Done():
	}
	return head.Text
}

// pipelineHead is the part of a request that the server got first.
type pipelineHead struct {
	wire.Split
	answered chan struct{}
}

func (r *Request) sendHead(head *pipelineHead) bool {
	c := r.connection
	c.proxy.mu.Lock()
	defer c.proxy.mu.Unlock()
	if r.decided || r.head != nil || c.fault != nil {
		return false
	}
	r.head = head
	r.decision <- forwarding{bytes: c.held.Bytes[:head.End], isHead: true}
	c.held.Bytes = c.held.Bytes[head.End:]
	return true
}

// noteHead ends the wait of [Request.Split] if the server has answered the head. The caller holds p.mu.
func (c *connection) noteHead() {
	r := c.gated
	if r == nil || r.head == nil {
		return
	}
	if wire.Owed(c.conversation) > r.head.Owed {
		return
	}
	select {
	case r.head.answered <- struct{}{}:
	default:
	}
}
