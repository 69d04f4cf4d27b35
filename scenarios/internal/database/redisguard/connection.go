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

// connection is one client's way to the server. One goroutine forwards the commands, and another one the replies.
type connection struct {
	guard          *Guard
	client, server net.Conn
	db             int
	pops           atomic.Bool // it has waited for a key that others may write

	mu        sync.Mutex
	answered  sync.Cond // owed has become 0
	owed      int       // replies
	failed    bool      // the last reply was an error
	inMulti   bool
	uncounted bool             // replies no longer match commands, as after SUBSCRIBE
	claimed   map[int][]string // by database: the keys of the writes under way
}

// serve ends the client's connection only after the server has ended its own. So the fault proxy in front of the guard still knows
// when a request can take effect no more.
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

// forwardCommands keeps a pipeline together, apart from a SELECT: its reply decides where the next commands go.
func (c *connection) forwardCommands(ctx context.Context) {
	var batch []Command
	for in := bufio.NewReaderSize(c.client, 64<<10); ; {
		command := ReadCommand(in)
		if w := waitOf(command); w != nil && c.mayMeetOthers() {
			if c.forward(ctx, batch) != nil || c.pop(ctx, in, w) != nil {
				return
			}
			batch = batch[:0]
			continue
		}
		if command != nil {
			batch = append(batch, command)
		}
		selects := command.Word(0) == "SELECT" || command.Word(0) == "RESET"
		if command != nil && !selects && in.Buffered() > 0 {
			continue
		}
		if c.forward(ctx, batch) != nil || command == nil {
			return
		}
		if batch = batch[:0]; selects && c.succeeded() {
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
	c.owed += len(safe)
	c.mu.Unlock()
	if err == nil {
		_, err = c.server.Write(out)
	}
	return err
}

// follow notes what a command does to the connection. It refuses a SELECT whose outcome would stay unknown. The caller holds c.mu.
func (c *connection) follow(command Command) Command {
	switch name := command.Word(0); name {
	case "MULTI", "EXEC", "DISCARD":
		c.inMulti = name == "MULTI"
	case "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE":
		c.uncounted = true
	case "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE":
		c.uncounted = c.uncounted || len(command) > 2 || c.inMulti // each channel gets a reply
	case "CLIENT":
		c.uncounted = c.uncounted || command.Word(1) == "REPLY"
	case "SELECT", "RESET":
		if c.inMulti || c.uncounted {
			c.guard.tell(c.db, note{refused, name + " in a transaction or a subscription"})
			return refusal()
		}
	}
	return command
}

// succeeded waits for the reply to the last command.
func (c *connection) succeeded() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.owed > 0 && !c.uncounted {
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
	for in := bufio.NewReaderSize(c.server, 64<<10); ; {
		start := out.Len()
		kind, err := copyReply(&out, in)
		if err != nil {
			_, _ = out.WriteTo(c.client)
			return
		}
		var written map[int][]string
		if kind != '>' || answersUnsubscribe(out.Bytes()[start:]) {
			written = c.count(kind)
		}
		if c.pops.Load() { // else a real job that comes right after the reply would count as the test's own write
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

// count returns the claimed keys if this reply ends all writes.
func (c *connection) count(kind byte) (written map[int][]string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.uncounted {
		return nil
	}
	if c.owed, c.failed = c.owed-1, kind == '-' || kind == '!'; c.owed > 0 {
		return nil
	}
	if c.answered.Broadcast(); !c.inMulti {
		written, c.claimed = c.claimed, map[int][]string{}
	}
	return written
}

func (c *connection) settle(ctx context.Context, written map[int][]string) {
	for db, keys := range written {
		if len(keys) > 0 {
			c.guard.settle(context.WithoutCancel(ctx), db, keys)
		}
	}
}
