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
func listenBare(alive context.Context, o *redis.Options, collisions *keyCollisions) (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", failed("listen", err)
	}
	context.AfterFunc(alive, func() { _ = l.Close() })
	go func() {
		for client := range shortage.Clients(l) {
			go relay(alive, client, o, collisions)
		}
	}()
	return l.Addr().String(), nil
}

func relay(alive context.Context, client net.Conn, o *redis.Options, collisions *keyCollisions) {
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
	forwardCommands(alive, client, upstream, o, collisions)
}

func forwardCommands(alive context.Context, client, upstream net.Conn, o *redis.Options, collisions *keyCollisions) {
	const readBufferSize = 64 << 10
	commands := bufio.NewReaderSize(client, readBufferSize)
	selected := "0"
	var batch []byte
	for {
		command := redisguard.ReadCommand(commands)
		if command == nil {
			return
		}
		if command.Word(0) == "SELECT" {
			selected = command.Word(1)
		}
		collisions.check(alive, selected, command)
		batch = confine(command, o).AppendTo(batch)
		if commands.Buffered() > 0 {
			continue // a pipeline stays one write, because the proxy counts it as one request
		}
		if _, err := upstream.Write(batch); err != nil {
			return
		}
		batch = batch[:0]
	}
}

// keyCollisions notices if the code uses the same key in two logical databases. The bare address leads both to one database,
// where the two keys overwrite each other.
type keyCollisions struct {
	selected sync.Map // by key: the database that the code had selected at the key's first use
}

func (d *databases) collisionsOf(name string) *keyCollisions {
	if db, _ := d.find(name); db != nil {
		return &db.collisions
	}
	return new(keyCollisions)
}

func (k *keyCollisions) check(ctx context.Context, selected string, c redisguard.Command) {
	for _, key := range c.FirstKeys() {
		if first, _ := k.selected.LoadOrStore(key, selected); first != selected {
			interference.Of(ctx).Doubt(fmt.Sprintf("your code has the same key in the databases %s and %s, "+
				"and redistest.Addr leads both to one. Use redistest.URL", first, selected))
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
	name := strings.ToUpper(command[0])
	switch name {
	case "SELECT", "AUTH":
		return []string{"SELECT", strconv.Itoa(o.DB)}
	case "HELLO": // HELLO version AUTH user password
		if len(command) >= 5 && strings.EqualFold(command[2], "AUTH") {
			return slices.Delete(command, 2, 5)
		}
	case "ACL", "CONFIG", "DEBUG", "FAILOVER", "FLUSHALL", "MIGRATE", "MODULE", "MONITOR", "PSYNC",
		"REPLICAOF", "RESET", "SHUTDOWN", "SLAVEOF", "SWAPDB", "SYNC":
		return []string{name + " needs redistest.URL"} // the server's error quotes this unknown command
	}
	return command
}
