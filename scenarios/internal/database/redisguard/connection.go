package redisguard

import (
	"bufio"
	"bytes"
	"context"
	"net"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/effectonce/effectonce/chaos/shortage"
)

const readBufferSize = 64 << 10

// connection relays between one client and the server. One goroutine forwards the commands, and another one the replies.
type connection struct {
	guard          *Guard
	client, server net.Conn
	db             int         // the selected database
	hasPopped      atomic.Bool // the client has waited for a key that others may write; see pop

	mu          sync.Mutex
	answered    sync.Cond // owedReplies has become 0
	owedReplies int
	failed      bool // the last reply was an error
	inMulti     bool
	uncounted   bool             // replies no longer match commands, as after SUBSCRIBE
	claimed     map[int][]string // by database: the keys of the writes under way
}

// serve closes the client's connection only after the server has closed its own. The fault proxy in front of the guard relies on
// that to know when a request can no longer take effect.
func (g *Guard) serve(ctx context.Context, client net.Conn) {
	defer client.Close()
	server, err := new(net.Dialer).DialContext(ctx, "tcp", g.options.Addr)
	if err != nil {
		shortage.Note(err)
		return
	}
	defer server.Close()
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	c := &connection{guard: g, client: client, server: server, claimed: map[int][]string{}}
	c.answered.L = &c.mu
	var commands sync.WaitGroup
	commands.Go(func() {
		c.forwardCommands(ctx)
		_ = server.(interface{ CloseWrite() error }).CloseWrite()
	})
	c.forwardReplies(ctx)
	_ = client.Close()
	commands.Wait()
	c.settle(ctx, c.claimed)
}

// forwardCommands keeps a pipeline together. It splits one only at a SELECT, whose reply decides where the next commands go,
// and at a blocking pop.
func (c *connection) forwardCommands(ctx context.Context) {
	var batch []Command
	in := bufio.NewReaderSize(c.client, readBufferSize)
	for {
		command := ReadCommand(in)
		if command == nil {
			_ = c.forward(ctx, batch) // the connection ends anyway
			return
		}
		if w := waitOf(command); w != nil && c.needsGuardToWait() {
			if err := c.forward(ctx, batch); err != nil {
				return
			}
			if err := c.pop(ctx, in, w); err != nil {
				return
			}
			batch = batch[:0]
			continue
		}
		batch = append(batch, command)
		selects := command.Word(0) == "SELECT" || command.Word(0) == "RESET"
		if !selects && in.Buffered() > 0 {
			continue // the pipeline has more commands
		}
		if err := c.forward(ctx, batch); err != nil {
			return
		}
		batch = batch[:0]
		if selects && c.awaitReplies() {
			c.db, _ = strconv.Atoi(command.Word(1)) // 0 after RESET
		}
	}
}

// forward sends each command in the form in which it can do no harm.
func (c *connection) forward(ctx context.Context, batch []Command) error {
	safe, claimed, err := c.guard.confine(ctx, c.db, batch)
	c.mu.Lock()
	c.claimed[c.db] = append(c.claimed[c.db], claimed...)
	var out []byte
	for _, command := range safe {
		out = c.follow(command).AppendTo(out)
	}
	c.owedReplies += len(safe)
	c.mu.Unlock()
	if err == nil {
		_, err = c.server.Write(out)
	}
	return err
}

// follow notes what a command does to the connection. It refuses a SELECT whose outcome would stay unknown. The caller holds c.mu.
func (c *connection) follow(command Command) Command {
	name := command.Word(0)
	switch name {
	case "MULTI", "EXEC", "DISCARD":
		c.inMulti = name == "MULTI"
	case "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE":
		c.uncounted = true
	case "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE":
		if len(command) > 2 || c.inMulti { // each channel gets a reply
			c.uncounted = true
		}
	case "CLIENT":
		if command.Word(1) == "REPLY" {
			c.uncounted = true
		}
	case "SELECT", "RESET":
		if c.inMulti || c.uncounted {
			c.guard.tell(c.db, note{refused, name + " in a transaction or a subscription"})
			return refusal()
		}
	}
	return command
}

// awaitReplies waits for the reply to the last command, and reports whether that command is known to have succeeded.
func (c *connection) awaitReplies() (succeeded bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.owedReplies > 0 && !c.uncounted {
		c.answered.Wait()
	}
	return !c.failed && !c.uncounted
}

func (c *connection) forwardReplies(ctx context.Context) {
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.uncounted = true
		c.answered.Broadcast()
	}()
	var out bytes.Buffer
	in := bufio.NewReaderSize(c.server, readBufferSize)
	for {
		start := out.Len()
		kind, err := copyReply(&out, in)
		if err != nil {
			_, _ = out.WriteTo(c.client)
			return
		}
		var written map[int][]string
		if kind != respPush || answersUnsubscribe(out.Bytes()[start:]) {
			written = c.countReply(kind)
		}
		// A real producer may push a job right after the reply to a pop. If the claims were settled after the reply, that job
		// would count as the test's own write.
		if c.hasPopped.Load() {
			c.settle(ctx, written)
			written = nil
		}
		if in.Buffered() == 0 {
			_, _ = out.WriteTo(c.client) // if the client is gone, its writes still have to end
			out.Reset()
		}
		c.settle(ctx, written)
	}
}

// countReply counts one reply. If no write is under way after it, countReply returns the claimed keys for the caller to settle.
func (c *connection) countReply(kind byte) (written map[int][]string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.uncounted {
		return nil
	}
	c.owedReplies--
	c.failed = kind == respError || kind == respBulkError
	if c.owedReplies > 0 {
		return nil
	}
	c.answered.Broadcast()
	if c.inMulti {
		return nil // the writes are only queued
	}
	written = c.claimed
	c.claimed = map[int][]string{}
	return written
}

func (c *connection) settle(ctx context.Context, written map[int][]string) {
	for db, keys := range written {
		if len(keys) > 0 {
			c.guard.settle(context.WithoutCancel(ctx), db, keys)
		}
	}
}
