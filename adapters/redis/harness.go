package redis

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/internal/redisoptions"
	"github.com/effectonce/effectonce/model"
)

// This file has the functions that a test harness needs besides the Store: Prepare, Drop, Effects, Settled and Control.
// Each call opens its own connection and closes it.

const (
	scanCount   = 500
	ledgerPage  = 1000
	quietRounds = 3
	settlePause = 5 * time.Millisecond
)

// Prepare creates a namespace with the default number of partitions, on any server. It can be called repeatedly.
func Prepare(ctx context.Context, url, namespace string) error {
	s, err := Open(ctx, url, Options{Namespace: namespace, PoolSize: 1, AllowEviction: true, AllowLossOnCrash: true})
	if err != nil {
		return fmt.Errorf("redis: prepare: %w", err)
	}
	return s.Close()
}

// Drop deletes all keys of a namespace, including its ledger and its token counters. Close all its Stores first. Drop
// scans all keys of the server (SCAN) in small steps, and stops if ctx ends.
func Drop(ctx context.Context, url, namespace string) error {
	return control(url, "drop", namespace, func(client *goredis.Client) error {
		return unlink(ctx, client, namespacePrefix(namespace)+"*")
	})
}

// unlink deletes the keys that match a pattern.
func unlink(ctx context.Context, client *goredis.Client, pattern string) error {
	cursor := uint64(0)
	for {
		keys, next, err := client.Scan(ctx, cursor, pattern, scanCount).Result()
		if err != nil {
			return err
		}
		if len(keys) > 0 {
			if err := client.Unlink(ctx, keys...).Err(); err != nil {
				return err
			}
		}
		if next == 0 {
			return nil
		}
		cursor = next
	}
}

// Effects returns the ledger of a namespace. The effects of one message are in the order of their commits.
func Effects(ctx context.Context, url, namespace string) ([]model.Applied, error) {
	var all []model.Applied
	err := control(url, "effects", namespace, func(client *goredis.Client) error {
		partitions, err := client.Get(ctx, layoutKey(namespace)).Int()
		if errors.Is(err, goredis.Nil) {
			return errors.New("the namespace was never prepared")
		}
		if err != nil {
			return err
		}
		slots, pipe := newSlots(namespace, partitions), client.Pipeline()
		var firstPages []*goredis.StringSliceCmd
		for _, p := range slots {
			firstPages = append(firstPages, pipe.LRange(ctx, p.ledger, 0, ledgerPage-1))
		}
		if _, err := pipe.Exec(ctx); err != nil {
			return err
		}
		for i, p := range slots {
			all, err = appendLedger(ctx, client, p.ledger, firstPages[i], all)
			if err != nil {
				return err
			}
		}
		return nil
	})
	return all, err
}

func appendLedger(ctx context.Context, client *goredis.Client, ledger string, page *goredis.StringSliceCmd, all []model.Applied) ([]model.Applied, error) {
	for from := int64(ledgerPage); ; from += ledgerPage {
		rows, err := page.Result()
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			applied, err := parseEffectRow(row)
			if err != nil {
				return nil, err
			}
			all = append(all, applied)
		}
		if len(rows) < ledgerPage {
			return all, nil
		}
		page = client.LRange(ctx, ledger, from, from+ledgerPage-1)
	}
}

// Control sends a PING to addr over a new connection, and returns an error if the server does not reply. The reply
// "password needed" is fine too. Control does not use TLS. Without a deadline in ctx its timeout is 5 s.
func Control(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, ioTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return fmt.Errorf("redis: control: %w", err)
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if _, err := conn.Write([]byte("*1\r\n$4\r\nPING\r\n")); err != nil {
		return fmt.Errorf("redis: control: %w", err)
	}
	answer, err := bufio.NewReaderSize(conn, 256).ReadString('\n')
	if err != nil {
		return fmt.Errorf("redis: control: %w", err)
	}
	if answer = strings.TrimSpace(answer); answer != "+PONG" && !strings.HasPrefix(answer, "-NOAUTH") {
		return fmt.Errorf("redis: control: answer %q", answer)
	}
	return nil
}

// Settled waits until Redis has finished every request that the Stores of a namespace have sent before the call, or
// until ctx ends. It finds their connections by the client name, which Open sets to the namespace.
//
// Settled has two limits:
//   - It cannot see requests that are still on the network. If the server is on another machine, close the Stores or
//     cut their proxies first.
//   - It needs CLIENT SETNAME and CLIENT LIST of a single server. It does not work for a cluster, and returns an error
//     on miniredis.
//
// How it works: Settled polls CLIENT LIST until the server has no unfinished request of the namespace. Redis runs each
// command at once when it has read it, so a request is either finished or still unread.
//
//   - A connection that is gone from the list has no unread requests. Redis removes a closed connection only after it
//     has read everything that was sent.
//   - A connection in the list can be idle, or have unread requests. Redis reads waiting bytes no later than in the
//     turn of its event loop in which it reads our next CLIENT LIST. If a command is too long for one read, its first
//     part shows up in the query buffer. So the connection is settled if the buffer is empty in three consecutive
//     replies.
//
// A Store sets the client name before it sends the first request, so no connection is missed.
func Settled(ctx context.Context, url, namespace string) error {
	return control(url, "settled", namespace, func(client *goredis.Client) error {
		tick := time.Tick(settlePause)
		for quiet := 0; quiet < quietRounds; {
			list, err := listClients(ctx, client)
			switch {
			case err == nil:
				open, served := connections(list, namespace)
				if open == 0 {
					return nil
				}
				if served == open {
					quiet++
					continue
				}
			case !goredis.HasErrorPrefix(err, "BUSY "):
				return err
			}
			quiet = 0
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-tick:
			}
		}
		return nil
	})
}

// listClients fails if the server refuses client names, because the Stores' connections then have none. Its own name is
// not a valid namespace, so Settled does not count it.
func listClients(ctx context.Context, client *goredis.Client) (string, error) {
	pipe := client.Pipeline()
	pipe.ClientSetName(ctx, "effectonce-control{}")
	list := pipe.ClientList(ctx)
	_, err := pipe.Exec(ctx)
	return list.Val(), err
}

// connections counts the connections with this client name, and those among them without an unfinished command.
func connections(list, name string) (open, served int) {
	for line := range strings.Lines(list) {
		info := make(map[string]string)
		for word := range strings.FieldsSeq(line) {
			if field, value, found := strings.Cut(word, "="); found {
				info[field] = value
			}
		}
		if info["name"] != name {
			continue
		}
		open++
		// Flags: b waits in a blocking call, c closes after the reply, u was just unblocked, A closes at once.
		if info["qbuf"] == "0" && info["argv-mem"] == "0" && !strings.ContainsAny(info["flags"], "bcuA") {
			served++
		}
	}
	return open, served
}

// control runs do with a client of its own.
func control(url, op, namespace string, do func(*goredis.Client) error) error {
	if err := checkNamespace(namespace); err != nil {
		return fmt.Errorf("redis: %s: %w", op, err)
	}
	settings, err := settingsFor(url, Options{PoolSize: 1})
	if err != nil {
		return fmt.Errorf("redis: %s: %w", op, err)
	}
	redisoptions.SmallBuffers(settings) // each plan opens a few such clients
	client := goredis.NewClient(settings)
	err = do(client)
	if closing := client.Close(); err == nil {
		err = closing
	}
	return errs.Wrap(op, err)
}
