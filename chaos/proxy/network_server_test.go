package proxy_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// writesUnder maps network faults to how often a write is applied although its caller gave up: 0, 1, or -1 for either.
func writesUnder() map[proxy.NetworkFault]int {
	return map[proxy.NetworkFault]int{
		{Kind: proxy.Latency, Latency: never}: 0,
		{Kind: proxy.BlackholeUp}:             0,
		{Kind: proxy.Partition}:               0,
		{Kind: proxy.Down}:                    0,
		{Kind: proxy.BlackholeDown}:           -1, // the driver may ask the server to cancel the statement
		{Kind: proxy.Reset}:                   1,
	}
}

// callerWaits is how long the caller waits for an answer that never comes.
const callerWaits = 200 * time.Millisecond

// tryNetworkFaults makes one write under each fault. It checks that no late write happens after Heal.
func tryNetworkFaults(t *testing.T, p *proxy.Proxy, begin func() (add func(context.Context) error), written func() int) {
	for d, want := range writesUnder() {
		begun := time.Now()
		add := begin()
		had := written()
		network := breakNetwork(t, p, d)
		ctx, cancel := context.WithTimeout(t.Context(), callerWaits)
		err := add(ctx)
		cancel()
		if err == nil || network.State().Fired() == 0 {
			t.Errorf("%v: the write returned %v: %v", d, err, network.State())
		}
		state := network.Heal()
		eventually(t, "the server has answered everything", func() bool { return p.Unanswered() == 0 })
		got := written() - had
		if want >= 0 && got != want || got > 1 {
			t.Errorf("%v: written %d times, want %d", d, got, want)
		}
		add = begin()
		ctx, cancel = context.WithTimeout(t.Context(), patience)
		if err := add(ctx); err != nil {
			t.Errorf("%v: a new connection after Heal returned %v", d, err)
		}
		cancel()
		if now := written() - had; now != got+1 {
			t.Errorf("%v: written %d times, want %d: a request arrived after Heal", d, now, got+1)
		}
		t.Logf("%v; written %d times; %v", state, got, time.Since(begun).Round(time.Millisecond))
	}
}

func TestNetworkFaultsOnRedis(t *testing.T) {
	s := sharedRedis.Need(t)
	p := newProxy(t, s.Addr)
	observer := openRedis(t, s, s.Addr)
	key := "effectonce:chaos:" + t.Name()
	defer observer.Del(context.WithoutCancel(t.Context()), key)
	tryNetworkFaults(t, p, func() func(context.Context) error {
		c := openRedis(t, s, p.Addr())
		c.Options().ContextTimeoutEnabled = true
		if err := c.Ping(t.Context()).Err(); err != nil {
			t.Fatal(err)
		}
		return func(ctx context.Context) error { return c.Incr(ctx, key).Err() }
	}, func() int {
		n, err := observer.Incr(t.Context(), key).Result()
		if err == nil {
			n, err = observer.Decr(t.Context(), key).Result()
		}
		if err != nil {
			t.Fatal(err)
		}
		return int(n)
	})
}

func TestNetworkFaultsOnPostgres(t *testing.T) {
	s := sharedPostgres.Need(t)
	p := newProxy(t, s.Addr)
	observer := openPostgres(t, s, s.Addr)
	const table = "effectonce_chaos_network"
	if _, err := observer.Exec(t.Context(), "CREATE TABLE "+table+" (n int)"); err != nil {
		t.Fatal(err)
	}
	defer observer.Exec(context.WithoutCancel(t.Context()), "DROP TABLE "+table)
	tryNetworkFaults(t, p, func() func(context.Context) error {
		c := openPostgres(t, s, p.Addr())
		if _, err := c.Prepare(t.Context(), "add", "INSERT INTO "+table+" VALUES (1)"); err != nil {
			t.Fatal(err)
		}
		return func(ctx context.Context) error { _, err := c.Exec(ctx, "add"); return err }
	}, func() (n int) {
		if err := observer.QueryRow(t.Context(), "SELECT count(*) FROM "+table).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	})
}

// The network is down while the test takes all connections of the server. After Heal, the worker always meets the server's
// own refusal, because it could not be faster.
func TestServerWithoutFreeConnectionsRefusesTheWorker(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	for name, get := range map[string]func(context.Context, backend.Options) (*backend.Server, error){
		backend.NamePostgres: func(ctx context.Context, o backend.Options) (*backend.Server, error) {
			o.Force, o.Settings = backend.KindProcess, []string{"max_connections=20"}
			return backend.Postgres(ctx, o)
		},
		backend.NameRedis: func(ctx context.Context, o backend.Options) (*backend.Server, error) {
			o.Force = backend.KindProcess
			return backend.RealRedis(ctx, o)
		},
		backend.NameMariaDB: func(ctx context.Context, o backend.Options) (*backend.Server, error) {
			o.Force, o.Settings = backend.KindProcess, []string{"max_connections=20"}
			return backend.MariaDB(ctx, o)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := startServer(t, get)
			p := newProxy(t, s.Addr)
			connect := func() error {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				if name == backend.NameRedis {
					return openRedis(t, s, p.Addr()).Ping(ctx).Err()
				}
				if name == backend.NameMariaDB {
					db := openMariaDB(t, s, p.Addr(), nil)
					return errors.Join(db.PingContext(ctx), db.Close())
				}
				cfg, err := pgx.ParseConfig(s.DSN())
				if err != nil {
					return err
				}
				cfg.DialFunc = func(ctx context.Context, network, _ string) (net.Conn, error) {
					return new(net.Dialer).DialContext(ctx, network, p.Addr())
				}
				conn, err := pgx.ConnectConfig(ctx, cfg)
				if err != nil {
					return err
				}
				return conn.Close(ctx)
			}
			if err := connect(); err != nil {
				t.Fatal(err)
			}
			down := breakNetwork(t, p, proxy.NetworkFault{Kind: proxy.Down})
			release, err := s.Starve(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			down.Heal()
			for range 5 {
				if err := connect(); err == nil {
					t.Error("the server accepted a connection")
				} else if refused, ok := errors.AsType[*pgconn.PgError](err); name == backend.NamePostgres && (!ok || refused.Code != "53300") {
					t.Errorf("refused with %v", err)
				}
			}
			if err := errors.Join(release(t.Context()), connect()); err != nil {
				t.Errorf("after the connections were free again: %v", err)
			}
		})
	}
}

func TestRedirectAfterFailover(t *testing.T) {
	o, err := backend.FromEnv()
	if err != nil {
		t.Fatal(err)
	}
	pair, err := backend.RedisPair(t.Context(), o)
	if absent, ok := errors.AsType[*backend.Absent](err); ok && !absent.Required {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := pair.Close(); err != nil {
			t.Error(err)
		}
	}()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	p := newProxy(t, pair.Primary.Addr)
	client := openRedis(t, pair.Primary, p.Addr())
	err = errors.Join(client.Set(ctx, "before", 1, 0).Err(), pair.Lag(ctx), client.Set(ctx, "after", 1, 0).Err())
	if err != nil {
		t.Fatal(err)
	}
	addr, err := pair.Failover(ctx)
	if err != nil {
		t.Fatal(err)
	}
	p.Redirect(addr)
	eventually(t, "the old server owes no answer", func() bool { return p.Unanswered() == 0 })
	got, err := openRedis(t, pair.Primary, p.Addr()).MGet(ctx, "before", "after").Result()
	if err != nil || got[0] != "1" || got[1] != nil {
		t.Errorf("the new primary has %v, %v; want only the first write", got, err)
	}
}
