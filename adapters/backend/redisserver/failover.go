package redisserver

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

// Pair is a Redis primary with a replica, both private processes. With it a test can see what a failover to a lagging
// replica loses. Its methods may be called from several goroutines. Failover changes Primary, so read that field only from
// the goroutine that calls Failover.
type Pair struct {
	// Primary is the server to connect to. Failover replaces it with the former replica.
	Primary *server.Server

	replica *server.Server
	lock    chan struct{} // holds one token; an operation on the pair takes it. Unlike a mutex it can time out.
}

// unusedPort is the port that a lagging replica follows. No server listens there.
const unusedPort = "1"

// replicationPoll is the pause between two looks at the replica's progress.
const replicationPoll = 5 * time.Millisecond

// StartPair starts a primary and a replica that has all of its data. The error is a backend.Absent if no redis-server is
// installed. It is one even if the environment names an existing Redis, because that may not be killed.
func StartPair(ctx context.Context, o server.Options) (*Pair, error) {
	if err := server.Validate(o); err != nil {
		return nil, err
	}
	if o.Force == server.KindDSN {
		return nil, server.Missing(o, server.NameRedis, fmt.Sprintf("a failover pair needs private processes, and %s=dsn forbids them", server.EnvBackend))
	}
	ctx, cancel := context.WithTimeout(ctx, server.StartTimeout(o))
	defer cancel()
	// By default a primary waits five seconds for more replicas before it sends its data.
	const waits = "repl-diskless-sync-delay"
	if !slices.ContainsFunc(o.Settings, func(s string) bool { return len(s) > len(waits) && s[:len(waits)] == waits }) {
		o.Settings = append(slices.Clone(o.Settings), waits+"=0")
	}
	// The replica logs in to the primary, and after a failover the clients use the same password for the new one.
	password := rand.Text()
	opener := server.Opener{Name: server.NameRedis, Start: func(ctx context.Context, o Options) (*server.Server, error) {
		return start(ctx, o, password)
	}}
	primary, err := opener.OpenProcess(ctx, o, server.PairNeedsProcesses)
	if err != nil {
		return nil, err
	}
	replica, err := opener.OpenProcess(ctx, o, server.PairNeedsProcesses)
	if err != nil {
		return nil, errors.Join(err, primary.Close())
	}
	p := &Pair{Primary: primary, replica: replica, lock: make(chan struct{}, 1)}
	p.lock <- struct{}{}
	if err := p.Restore(ctx); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// String describes the pair.
func (p *Pair) String() string {
	return fmt.Sprintf("%v, with a replica at %s", p.Primary, p.replica.Addr)
}

// Close stops both servers.
func (p *Pair) Close() error { return errors.Join(p.Primary.Close(), p.replica.Close()) }

// Lag makes the replica fall behind. The replica has all writes that the primary acknowledged before the call, and none
// that it acknowledges after Lag returned. Writes during the call may be on either side.
//
// Lag makes the replica follow an address where no server listens. The replica keeps its data, and reads nothing more from
// the primary once it has confirmed the command. Pausing it would not be enough: it would find the newer writes in its
// socket and apply them after the pause.
func (p *Pair) Lag(ctx context.Context) error {
	return p.exclusively(ctx, "lag", func() error {
		if err := p.waitForReplica(ctx); err != nil {
			return err
		}
		return withClient(p.replica, func(c *redis.Client) error { return replicateFrom(ctx, c, "127.0.0.1", unusedPort) })
	})
}

// Failover kills the primary (SIGKILL) and promotes the replica with the data that it has. It returns the address of the
// new primary, which is also in Primary.Addr.
func (p *Pair) Failover(ctx context.Context) (addr string, err error) {
	err = p.exclusively(ctx, "failover", func() error {
		if err := p.Primary.Kill(ctx); err != nil {
			return err
		}
		if err := withClient(p.replica, func(c *redis.Client) error { return promote(ctx, c) }); err != nil {
			return err
		}
		p.Primary, p.replica = p.replica, p.Primary
		addr = p.Primary.Addr
		return nil
	})
	return addr, err
}

// Restore repairs the pair after any fault. The current primary keeps its role and its data. The other server is started
// if it is down, and has all of that data when Restore returns.
func (p *Pair) Restore(ctx context.Context) error {
	return p.exclusively(ctx, "restore", func() error {
		for _, s := range []*server.Server{p.Primary, p.replica} {
			if checkListening(ctx, s.Addr) == nil {
				continue
			}
			if err := s.Restart(ctx); err != nil {
				return err
			}
		}
		if err := withClient(p.Primary, func(c *redis.Client) error { return promote(ctx, c) }); err != nil {
			return err
		}
		host, port, err := net.SplitHostPort(p.Primary.Addr)
		if err != nil {
			return err
		}
		if err := withClient(p.replica, func(c *redis.Client) error { return replicateFrom(ctx, c, host, port) }); err != nil {
			return err
		}
		return p.waitForReplica(ctx)
	})
}

// exclusively runs one operation on the pair at a time.
func (p *Pair) exclusively(ctx context.Context, what string, do func() error) error {
	select {
	case <-p.lock:
	case <-ctx.Done():
		return fmt.Errorf("backend: redis pair: %s: %w", what, ctx.Err())
	}
	defer func() { p.lock <- struct{}{} }()
	if err := do(); err != nil {
		return fmt.Errorf("backend: redis pair: %s: %w", what, err)
	}
	return nil
}

// waitForReplica waits until the replica has everything that the primary had at the time of the call.
func (p *Pair) waitForReplica(ctx context.Context) error {
	var there int64
	err := withClient(p.Primary, func(c *redis.Client) (err error) {
		there, err = replicationOffset(ctx, c, "master_repl_offset")
		return err
	})
	if err != nil {
		return err
	}
	return withClient(p.replica, func(c *redis.Client) error {
		poll := time.Tick(replicationPoll)
		for {
			here, err := replicaOffset(ctx, c, p.Primary.Addr)
			if err == nil && here >= there {
				return nil
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("the replica is at offset %d of %d: %w (last: %w)", here, there, ctx.Err(), err)
			case <-poll:
			}
		}
	})
}

// replicaOffset returns how far a replica has read from this primary. It is an error if the replica is not connected to it.
func replicaOffset(ctx context.Context, c *redis.Client, primary string) (int64, error) {
	info, err := c.Info(ctx, "replication").Result()
	if err != nil {
		return 0, err
	}
	follows := net.JoinHostPort(infoField(info, "master_host"), infoField(info, "master_port"))
	if link := infoField(info, "master_link_status"); follows != primary || link != "up" {
		return 0, fmt.Errorf("the replica follows %s, link %s", follows, link)
	}
	return strconv.ParseInt(infoField(info, "slave_repl_offset"), 10, 64)
}

// replicationOffset returns a position in the replication stream, in bytes.
func replicationOffset(ctx context.Context, c *redis.Client, field string) (int64, error) {
	info, err := c.Info(ctx, "replication").Result()
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(infoField(info, field), 10, 64)
}

func replicateFrom(ctx context.Context, c *redis.Client, host, port string) error {
	return c.Do(ctx, "REPLICAOF", host, port).Err()
}

// promote makes a server a primary and checks that it became one.
func promote(ctx context.Context, c *redis.Client) error {
	if err := replicateFrom(ctx, c, "NO", "ONE"); err != nil {
		return err
	}
	info, err := c.Info(ctx, "replication").Result()
	if err != nil {
		return err
	}
	if role := infoField(info, "role"); role != "master" {
		return fmt.Errorf("the server should be a primary, but is a %s", role)
	}
	return nil
}
