package redistest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/chaos/shortage"
	"github.com/effectonce/effectonce/scenarios/internal/database/redisguard"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

// listenBare returns an address for clients that know neither the password nor the logical database. It logs each connection in,
// and passes it on to the worker's proxy.
func listenBare(alive context.Context, o *redis.Options, m *merged) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", failed("listen", err)
	}
	context.AfterFunc(alive, func() { _ = l.Close() })
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				shortage.Note(err)
				return
			}
			go relay(alive, client, o, m)
		}
	}()
	return l.Addr().String(), nil
}

// relay reports every error by closing the connection.
func relay(alive context.Context, client net.Conn, o *redis.Options, m *merged) {
	defer client.Close()
	upstream, err := new(net.Dialer).DialContext(alive, "tcp", o.Addr)
	if err != nil {
		shortage.Note(err)
		return
	}
	defer upstream.Close()
	defer context.AfterFunc(alive, func() { _ = upstream.Close() })()
	replies := bufio.NewReader(upstream)
	for _, command := range loginOf(o) {
		if _, err := upstream.Write(command.AppendTo(nil)); err != nil {
			return
		}
		if reply, _ := replies.ReadString('\n'); reply != "+OK\r\n" {
			return
		}
	}
	go func() {
		defer client.Close()
		_, _ = io.Copy(client, replies)
	}()
	selected := "0"
	var batch []byte // a pipeline stays one write, because the proxy counts it as one request
	for commands := bufio.NewReaderSize(client, 64<<10); ; {
		command := redisguard.ReadCommand(commands)
		if command == nil {
			return
		}
		if command.Word(0) == "SELECT" {
			selected = command.Word(1)
		}
		m.note(alive, selected, command)
		if batch = confine(command, o).AppendTo(batch); commands.Buffered() == 0 {
			if _, err := upstream.Write(batch); err != nil {
				return
			}
			batch = batch[:0]
		}
	}
}

// merged notices a key that the code has in two logical databases, because the bare address makes one of them.
type merged struct {
	selected sync.Map // by key
}

func (d *databases) mergedOf(name string) *merged {
	if db, _ := d.find(name); db != nil {
		return &db.merged
	}
	return new(merged)
}

func (m *merged) note(ctx context.Context, selected string, c redisguard.Command) {
	for _, key := range c.FirstKeys() {
		if first, _ := m.selected.LoadOrStore(key, selected); first != selected {
			interference.Of(ctx).Doubt(fmt.Sprintf("your code has the same key in the databases %s and %s, and redistest.Addr leads both to one. Use redistest.URL", first, selected))
		}
	}
}

func loginOf(o *redis.Options) (commands []redisguard.Command) {
	if o.Username != "" {
		commands = append(commands, []string{"AUTH", o.Username, o.Password})
	} else if o.Password != "" {
		commands = append(commands, []string{"AUTH", o.Password})
	}
	return append(commands, []string{"SELECT", strconv.Itoa(o.DB)})
}

// confine keeps a client in the test's database, whatever number and password its code has. It makes the server refuse
// administration, because the address asks for no password.
func confine(command redisguard.Command, o *redis.Options) redisguard.Command {
	switch name := strings.ToUpper(command[0]); name {
	case "SELECT", "AUTH":
		return []string{"SELECT", strconv.Itoa(o.DB)}
	case "HELLO":
		if len(command) >= 5 && strings.EqualFold(command[2], "AUTH") {
			return slices.Delete(command, 2, 5)
		}
	case "ACL", "CONFIG", "DEBUG", "FAILOVER", "FLUSHALL", "MIGRATE", "MODULE", "MONITOR", "PSYNC", "REPLICAOF", "RESET", "SHUTDOWN", "SLAVEOF", "SWAPDB", "SYNC":
		return []string{name + " needs redistest.URL"}
	}
	return command
}
