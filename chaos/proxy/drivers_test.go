package proxy_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/chaos/proxy"
)

func TestLongRequestsAndRepliesAreBrokenWhole(t *testing.T) {
	s := sharedRedis.Need(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	p := newProxy(t, s.Addr)
	observer := openRedis(t, s, s.Addr)
	const key = "effectonce:chaos:large"
	defer observer.Del(context.WithoutCancel(ctx), key)
	for _, size := range []int{200 << 10, 5 << 20} { // shorter and longer than the proxy holds back
		value := strings.Repeat("x\r\n", size/3)
		for _, kind := range proxy.RequestKinds() {
			if err := observer.Set(ctx, key, "old", 0).Err(); err != nil {
				t.Fatal(err)
			}
			client := openRedis(t, s, p.Addr())
			if err := client.Get(ctx, key).Err(); err != nil {
				t.Fatal(err)
			}
			armed := arm(t, p, kind, 1)
			if err := client.Set(ctx, key, value, 0).Err(); err == nil {
				t.Fatalf("%s of %d bytes: the call succeeded: %v", kind, size, armed.State())
			}
			waitOver(t, armed)
			got, err := observer.Get(ctx, key).Result()
			lost := kind == proxy.RequestLost || kind == proxy.HalfRequest
			if err != nil || lost && got != "old" || !lost && got != value {
				t.Errorf("%s of %d bytes: the server has %d bytes, %v: %+v", kind, size, len(got), err, armed.State())
			}
			if o := armed.State().Outcome(); lost != (o == proxy.NotExecuted) || !lost && o != proxy.Executed {
				t.Errorf("%s of %d bytes: outcome %v", kind, size, o)
			}
			if err := observer.Set(ctx, key, value, 0).Err(); err != nil {
				t.Fatal(err)
			}
			armed = arm(t, p, kind, 1)
			if got, err := openRedis(t, s, p.Addr()).Get(ctx, key).Result(); err == nil {
				t.Errorf("%s: the client read %d bytes", kind, len(got))
			}
			waitOver(t, armed)
		}
	}
}

// The README of package chaos warns of this: by default, go-redis runs a command again after a lost reply.
func TestRetryingDriverHidesLostReply(t *testing.T) {
	s := sharedRedis.Need(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	p := newProxy(t, s.Addr)
	opts, err := redis.ParseURL(s.DSN())
	if err != nil {
		t.Fatal(err)
	}
	opts.Addr = p.Addr()
	c := redis.NewClient(opts)
	defer c.Close()
	const key = "effectonce:chaos:repeated"
	defer c.Del(context.WithoutCancel(ctx), key)
	armed := arm(t, p, proxy.ReplyLost, 1)
	n, err := c.Incr(ctx, key).Result()
	if state := armed.Disarm(); err != nil || n != 2 || p.Requests() != 2 || state.Outcome() != proxy.Executed {
		t.Errorf("the counter is %d, %v, after %d requests: %+v; want 2 after 2 requests, no error", n, err, p.Requests(), state)
	}
}

func TestDriverHousekeepingIsNotCounted(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	t.Run("redis", func(t *testing.T) {
		s := sharedRedis.Need(t)
		p := newProxy(t, s.Addr)
		opts, err := redis.ParseURL(s.DSN())
		if err != nil {
			t.Fatal(err)
		}
		opts.Addr, opts.ClientName, opts.Protocol = p.Addr(), "worker", 3
		c := redis.NewClient(opts) // with all default settings, so that it sends everything it can
		defer c.Close()
		if err := c.Ping(ctx).Err(); err != nil {
			t.Fatal(err)
		}
		if err := c.ScriptLoad(ctx, "return 1").Err(); err != nil {
			t.Fatal(err)
		}
		if n := p.Requests(); n != 0 {
			t.Errorf("%d requests before the first call", n)
		}
		if err := c.Eval(ctx, "return 1", nil).Err(); err != nil || p.Requests() != 1 || p.Unanswered() != 0 {
			t.Errorf("%v, %d requests, %d unanswered after it", err, p.Requests(), p.Unanswered())
		}
		sub := c.Subscribe(ctx, "c")
		defer sub.Close()
		if _, err := sub.Receive(ctx); err != nil {
			t.Fatal(err)
		}
		if text := p.Protocol(); !strings.Contains(text, "redis, then unknown protocol (after subscribe ") {
			t.Errorf("protocol %q", text)
		}
	})
	t.Run("postgres", func(t *testing.T) {
		s := sharedPostgres.Need(t)
		p := newProxy(t, s.Addr)
		c := openPostgres(t, s, p.Addr())
		if err := c.Ping(ctx); err != nil {
			t.Fatal(err)
		}
		for _, call := range []func() error{
			func() error { _, err := c.Prepare(ctx, "s", "SELECT 2"); return err },
			func() error { return c.Deallocate(ctx, "s") },
			func() error { _, err := c.Exec(ctx, "SET lock_timeout = '5s'"); return err },
			func() error { _, err := c.Exec(ctx, "SELECT 1"); return err },
		} {
			if err := call(); err != nil || p.Requests() != 0 {
				t.Errorf("%v, %d requests", err, p.Requests())
			}
		}
		armed := arm(t, p, proxy.ReplyLost, 2)
		var pid uint32
		for range 2 { // pgx prepares the statement before its first use
			if err := c.QueryRow(ctx, "SELECT pg_backend_pid()").Scan(&pid); err == nil && p.Requests() != 1 {
				t.Errorf("%d requests, want 1", p.Requests())
			}
		}
		waitOver(t, armed)
		if got := armed.State(); got.Backend != pid || got.Request != "execute: SELECT" || got.Answer != "SELECT 1" {
			t.Errorf("%+v, want backend %d", got, pid)
		}
	})
}

// sslmode=prefer works without TLS, sslmode=require does not.
func TestPostgresDriverWithoutTLS(t *testing.T) {
	s := sharedPostgres.Need(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	p := newProxy(t, s.Addr)
	for _, mode := range []string{"require", "prefer"} {
		cfg, err := pgx.ParseConfig(s.DSN())
		if err != nil {
			t.Fatal("the DSN of the running server cannot be parsed")
		}
		host, port, err := net.SplitHostPort(p.Addr())
		if err != nil {
			t.Fatal(err)
		}
		tried, err := pgx.ParseConfig(fmt.Sprintf("host=%s port=%s sslmode=%s", host, port, mode))
		if err != nil {
			t.Fatal(err)
		}
		tried.User, tried.Password, tried.Database = cfg.User, cfg.Password, cfg.Database
		for _, f := range tried.Fallbacks {
			f.Host, f.Port = tried.Host, tried.Port
		}
		c, err := pgx.ConnectConfig(ctx, tried)
		if mode == "require" {
			if err == nil {
				t.Fatal("the driver connected with TLS")
			}
			eventually(t, "there is a connect error", func() bool { return p.ConnectError() != nil })
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close(ctx)
		if p.ConnectError() != nil || p.Requests() != 0 {
			t.Errorf("connect error %v, %d requests", p.ConnectError(), p.Requests())
		}
	}
}

func TestCancelReachesTheServer(t *testing.T) {
	s := sharedPostgres.Need(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	p := newProxy(t, s.Addr)
	c := openPostgres(t, s, p.Addr())
	ended := make(chan error, 1)
	go func() {
		_, err := c.Exec(ctx, "SELECT pg_sleep(60)")
		ended <- err
	}()
	eventually(t, "the statement is running", func() bool { return p.Unanswered() == 1 })
	// Repeat the cancel, because the server ignores it until the statement has begun.
	for stop := time.Now().Add(patience); time.Now().Before(stop); {
		if err := c.PgConn().CancelRequest(ctx); err != nil {
			t.Fatal(err)
		}
		select {
		case err := <-ended:
			var e *pgconn.PgError
			if !errors.As(err, &e) || e.Code != "57014" || p.Unanswered() != 0 {
				t.Errorf("%v, %d unanswered", err, p.Unanswered())
			}
			return
		case <-time.After(50 * time.Millisecond):
		}
	}
	t.Fatal("the statement was not cancelled")
}

func TestProxyReadsTheReplyAfterTheClientLeft(t *testing.T) {
	s := sharedPostgres.Need(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	p := newProxy(t, s.Addr)
	observer := openPostgres(t, s, s.Addr)
	c := openPostgres(t, s, p.Addr())
	if _, err := observer.Exec(ctx, "SELECT pg_advisory_lock(7)"); err != nil {
		t.Fatal(err)
	}
	armed := arm(t, p, proxy.ReplyLost, 1)
	short, stop := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = c.Exec(short, "SELECT pg_advisory_lock(7); SELECT 2", pgx.QueryExecModeSimpleProtocol)
	}()
	eventually(t, "the request has come", func() bool { return armed.State().Reached })
	c.PgConn().Conn().Close() // without sending a cancel
	stop()
	<-ended
	if s := armed.Disarm(); s.Outcome() != proxy.Unknown || p.Unanswered() != 1 {
		t.Errorf("%v, %d unanswered: %+v", s.Outcome(), p.Unanswered(), s)
	}
	if _, err := observer.Exec(ctx, "SELECT pg_advisory_unlock(7)"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the proxy has seen the answer", func() bool { return armed.State().Outcome() == proxy.Executed && p.Unanswered() == 0 })
}

func TestCopyIsBrokenWhole(t *testing.T) {
	s := sharedPostgres.Need(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	p := newProxy(t, s.Addr)
	observer := openPostgres(t, s, s.Addr)
	const table = "effectonce_chaos_copy"
	if _, err := observer.Exec(ctx, "CREATE TABLE "+table+" (kind text)"); err != nil {
		t.Fatal(err)
	}
	defer observer.Exec(context.WithoutCancel(ctx), "DROP TABLE "+table)
	for _, kind := range proxy.RequestKinds() {
		c := openPostgres(t, s, p.Addr())
		rows := make([][]any, 1000)
		for i := range rows {
			rows[i] = []any{string(kind)}
		}
		armed := arm(t, p, kind, 1)
		_, err := c.CopyFrom(ctx, pgx.Identifier{table}, []string{"kind"}, pgx.CopyFromRows(rows))
		if err == nil || !armed.Disarm().Fired {
			t.Fatalf("%s: %v, %+v", kind, err, armed.State())
		}
		waitOver(t, armed)
		var n int
		if err := observer.QueryRow(ctx, "SELECT count(*) FROM "+table+" WHERE kind = $1", string(kind)).Scan(&n); err != nil {
			t.Fatal(err)
		}
		state := armed.State()
		t.Logf("%s: %d of %d rows, %v, %v", kind, n, len(rows), state.Outcome(), state)
		if (kind == proxy.ReplyLost || kind == proxy.HalfReply) && (n != len(rows) || state.Answer != "COPY 1000") {
			t.Errorf("%s: %d rows: %+v", kind, n, state)
		}
		if n != 0 && n != len(rows) || state.Outcome() == proxy.NotExecuted && n != 0 {
			t.Errorf("%s: %d of %d rows: %+v", kind, n, len(rows), state)
		}
	}
}

// This is what node-pg 8.8 sends for a query with values.
func TestFlushAndSyncInTwoWritesAreOneRequest(t *testing.T) {
	s := sharedPostgres.Need(t)
	p := newProxy(t, s.Addr)
	conn := openPostgres(t, s, p.Addr()).PgConn()
	armed := arm(t, p, proxy.ServerError, 1)
	f := conn.Frontend()
	for _, m := range []pgproto3.FrontendMessage{&pgproto3.Parse{Query: "SELECT now()"}, &pgproto3.Bind{}, &pgproto3.Execute{}, &pgproto3.Flush{}, &pgproto3.Sync{}} {
		if f.Send(m); f.Flush() != nil {
			t.Fatal("the proxy has ended the connection")
		}
	}
	if got := readAnswers(t, f, 1); !slices.Contains(got, "error 53100") {
		t.Errorf("the client got %q", got)
	}
	if got := armed.State(); p.Requests() != 1 || got.Request != "execute: SELECT" {
		t.Errorf("%d requests, %v", p.Requests(), got)
	}
}
