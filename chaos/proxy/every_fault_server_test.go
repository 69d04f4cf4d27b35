package proxy_test

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// redisTrials opens a new client for each trial. It reads the result through observer, which does not use the proxy.
type redisTrials struct {
	*testing.T
	ctx      context.Context
	open     func() *redis.Client
	observer *redis.Client
	number   int
	key      string
}

func newRedisTrials(ctx context.Context, t *testing.T, s *backend.Server, p *proxy.Proxy, e *recorder) *redisTrials {
	x := &redisTrials{T: t, ctx: ctx, observer: openRedis(t, s, s.Addr)}
	x.open = func() *redis.Client {
		x.number++
		x.key = fmt.Sprintf("effectonce:chaos:every-fault:%d", x.number)
		return openRedisBy(t, s, p.Addr(), func(context.Context, string, string) (net.Conn, error) { return e.dial(p.Addr()) })
	}
	return x
}

func (x *redisTrials) warm() *redis.Conn {
	c := x.open().Conn()
	if err := c.Get(x.ctx, x.key).Err(); err != redis.Nil {
		x.Fatal(err)
	}
	return c
}

func (x *redisTrials) must(c *redis.Conn, words ...any) {
	if err := c.Process(x.ctx, redis.NewCmd(x.ctx, words...)); err != nil {
		x.Fatal(err)
	}
}

func (x *redisTrials) three(p redis.Pipeliner) error {
	for range 3 {
		p.Incr(x.ctx, x.key)
	}
	return nil
}

func (x *redisTrials) wrote() int {
	n, err := x.observer.Get(x.ctx, x.key).Int()
	if err != nil && err != redis.Nil {
		x.Fatal(err)
	}
	if err := x.observer.Del(x.ctx, x.key).Err(); err != nil {
		x.Fatal(err)
	}
	return n
}

func TestEveryFaultOnRedis(t *testing.T) {
	s := sharedRedis.Need(t)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	p, e := newProxy(t, s.Addr), &recorder{}
	x := newRedisTrials(ctx, t, s, p, e)
	tryAll(t, p, e, []trial{
		{"single command", 1, true, "incr", false, func(arm func()) error {
			c := x.warm()
			arm()
			return c.Incr(ctx, x.key).Err()
		}, x.wrote},
		{"pipelined batch", 3, true, "incr and 2 more", false, func(arm func()) error {
			c := x.warm()
			arm()
			_, err := c.Pipelined(ctx, x.three)
			return err
		}, x.wrote},
		{"inside MULTI", 1, false, "incr", false, func(arm func()) error {
			c := x.warm()
			x.must(c, "MULTI")
			arm()
			return c.Process(ctx, redis.NewCmd(ctx, "INCR", x.key))
		}, x.wrote},
		{"EXEC", 1, true, "exec", false, func(arm func()) error {
			c := x.warm()
			x.must(c, "MULTI")
			x.must(c, "INCR", x.key)
			arm()
			return c.Process(ctx, redis.NewCmd(ctx, "EXEC"))
		}, x.wrote},
		{"MULTI to EXEC in one write", 3, true, "multi and 4 more", false, func(arm func()) error {
			c := x.warm()
			arm()
			_, err := c.TxPipelined(ctx, x.three)
			return err
		}, x.wrote},
		{"first of a new connection", 1, true, "incr", true, func(arm func()) error {
			c := x.open()
			arm()
			return c.Incr(ctx, x.key).Err()
		}, x.wrote},
	})
	if got := p.Protocol(); got != "redis" {
		t.Errorf("protocol %q", got)
	}
}

// postgresTrials opens a new connection for each trial. It reads the result through observer, which does not use the
// proxy.
type postgresTrials struct {
	*testing.T
	ctx      context.Context
	dial     func() *pgx.Conn
	last     *pgx.Conn
	observer *pgx.Conn
	number   int
}

const (
	trialTable  = "effectonce_chaos_every_fault"
	trialInsert = "INSERT INTO " + trialTable + " VALUES ($1)"
)

func (x *postgresTrials) open() *pgx.Conn {
	if x.last != nil {
		x.last.Close(x.ctx)
	}
	x.number++
	x.last = x.dial()
	return x.last
}

// prepared returns a connection that has prepared the insert, so that its next request is the insert itself.
func (x *postgresTrials) prepared() *pgx.Conn {
	c := x.open()
	if _, err := c.Prepare(x.ctx, trialInsert, trialInsert); err != nil {
		x.Fatal(err)
	}
	return c
}

func (x *postgresTrials) begun() pgx.Tx {
	tx, err := x.open().Begin(x.ctx)
	if err != nil {
		x.Fatal(err)
	}
	return tx
}

func (x *postgresTrials) wrote() (n int) {
	if err := x.observer.QueryRow(x.ctx, "SELECT count(*) FROM "+trialTable+" WHERE trial = $1", x.number).Scan(&n); err != nil {
		x.Fatal(err)
	}
	return n
}

func TestEveryFaultOnPostgres(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	s := sharedPostgres.Need(t)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	p, e := newProxy(t, s.Addr), &recorder{}
	x := &postgresTrials{T: t, ctx: ctx, observer: openPostgres(t, s, s.Addr), dial: func() *pgx.Conn {
		return openPostgresBy(t, s, func(context.Context, string, string) (net.Conn, error) { return e.dial(p.Addr()) })
	}}
	if _, err := x.observer.Exec(ctx, "CREATE TABLE "+trialTable+" (trial int)"); err != nil {
		t.Fatal(err)
	}
	defer x.observer.Exec(context.WithoutCancel(ctx), "DROP TABLE "+trialTable)
	tryAll(t, p, e, []trial{
		{"single statement", 1, true, "execute: INSERT", false, func(arm func()) error {
			c := x.prepared()
			arm()
			_, err := c.Exec(ctx, trialInsert, x.number)
			return err
		}, x.wrote},
		{"simple query", 1, true, "query: INSERT", false, func(arm func()) error {
			c := x.open()
			arm()
			_, err := c.Exec(ctx, trialInsert, pgx.QueryExecModeSimpleProtocol, x.number)
			return err
		}, x.wrote},
		{"pipelined batch", 3, true, "execute: INSERT and 2 more", false, func(arm func()) error {
			c, batch := x.prepared(), &pgx.Batch{}
			for range 3 {
				batch.Queue(trialInsert, x.number)
			}
			arm()
			return c.SendBatch(ctx, batch).Close()
		}, x.wrote},
		{"inside a transaction", 1, false, "query: INSERT", false, func(arm func()) error {
			tx := x.begun()
			arm()
			_, err := tx.Exec(ctx, trialInsert, pgx.QueryExecModeSimpleProtocol, x.number)
			return err
		}, x.wrote},
		{"COMMIT", 1, true, "query: COMMIT", false, func(arm func()) error {
			tx := x.begun()
			if _, err := tx.Exec(ctx, trialInsert, x.number); err != nil {
				t.Fatal(err)
			}
			arm()
			return tx.Commit(ctx)
		}, x.wrote},
		{"first of a new connection", 1, true, "execute: INSERT", true, func(arm func()) error {
			arm()
			_, err := x.open().Exec(ctx, trialInsert, x.number)
			return err
		}, x.wrote},
	})
	if got := p.Protocol(); got != "postgres" {
		t.Errorf("protocol %q", got)
	}
}
