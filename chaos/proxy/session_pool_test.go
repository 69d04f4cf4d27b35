package proxy_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/chaos/proxy"
)

type pooledServer struct {
	*backend.Server
	pool     *proxy.SessionPool
	observer *pgx.Conn
}

func newPooledServer(t testing.TB) pooledServer {
	s := pooledServer{Server: sharedPostgres.Need(t), pool: proxy.NewSessionPool()}
	s.observer = openPostgres(t, s.Server, s.Addr)
	t.Cleanup(s.pool.Close)
	return s
}

func (s pooledServer) connect(t testing.TB) (*proxy.Proxy, *pgx.Conn) {
	s.pool.KnowPostgres(s.Addr)
	p := open(t, proxy.Options{Upstream: s.Addr, Pool: s.pool})
	return p, openPostgres(t, s.Server, p.Addr())
}

func configFor(t testing.TB, s *backend.Server, addr func() string) *pgx.ConnConfig {
	cfg, err := pgx.ParseConfig(s.DSN())
	noError(t, err)
	cfg.DialFunc = func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", addr()) }
	return cfg
}

func holds(t testing.TB, c *pgx.Conn, condition string) (yes bool) {
	t.Helper()
	noError(t, c.QueryRow(t.Context(), "SELECT "+condition).Scan(&yes))
	return yes
}

func TestReusedBackendIsClean(t *testing.T) {
	s := newPooledServer(t)
	ends := map[proxy.Kind]func(*proxy.Proxy, *pgx.Conn){
		"cut":     func(p *proxy.Proxy, _ *pgx.Conn) { p.Cut() },
		"close":   func(p *proxy.Proxy, _ *pgx.Conn) { noError(t, p.Close()) },
		"goodbye": func(_ *proxy.Proxy, c *pgx.Conn) { noError(t, c.Close(t.Context())) },
	}
	for _, kind := range []proxy.Kind{proxy.RequestLost, proxy.HalfRequest, proxy.ReplyLost, proxy.HalfReply} {
		ends[kind] = func(p *proxy.Proxy, c *pgx.Conn) {
			arm(t, p, kind, 1)
			if _, err := c.Exec(t.Context(), "SELECT $1::int", 1); err == nil {
				t.Errorf("%s: the call succeeded", kind)
			}
		}
	}
	p, c := s.connect(t)
	pid := c.PgConn().PID()
	for name, end := range ends {
		execute(t, c, "SET lock_timeout = 1234; CREATE TEMP TABLE mine (); PREPARE mine AS SELECT; SELECT pg_advisory_lock(21)")
		execute(t, c, "BEGIN; CREATE TABLE effectonce_uncommitted ()")
		end(p, c)
		noError(t, p.Drain(t.Context()))
		if !holds(t, s.observer, fmt.Sprint("count(*) = 0 FROM pg_locks WHERE pid = ", pid)) {
			t.Errorf("%s: the backend holds locks after Drain", name)
		}
		p, c = s.connect(t)
		if !holds(t, c, fmt.Sprint("current_setting('lock_timeout') = '0' AND pg_backend_pid() = ", pid)) {
			t.Fatalf("%s: the backend is a new one, or has kept its settings", name)
		}
	}
	noError(t, p.Close())
	s.pool.Close()
	if !holds(t, s.observer, fmt.Sprint("count(*) = 0 FROM pg_stat_activity WHERE pid = ", pid)) {
		t.Error("the backend has outlived the pool")
	}
}

func TestBusyBackendFinishesBeforeReuse(t *testing.T) {
	s := newPooledServer(t)
	p, c := s.connect(t)
	execute(t, s.observer, "SELECT pg_advisory_lock(22)")
	done := startStatement(t, c, "SELECT pg_advisory_lock(22); CREATE TABLE effectonce_late ()")
	eventually(t, "the statement waits", func() bool {
		return holds(t, s.observer, "count(*) > 0 FROM pg_locks WHERE objid = 22 AND NOT granted")
	})
	p.Cut()
	if _, other := s.connect(t); receive(t, done) == nil || other.PgConn().PID() == c.PgConn().PID() || p.Ending() != 1 {
		t.Errorf("the busy backend was given away; %d sessions are ending", p.Ending())
	}
	execute(t, s.observer, "SELECT pg_advisory_unlock(22)")
	noError(t, p.Drain(t.Context()))
	execute(t, s.observer, "DROP TABLE effectonce_late")
	if _, next := s.connect(t); next.PgConn().PID() != c.PgConn().PID() {
		t.Error("the backend was not reused after its statement")
	}
}

func TestUncleanBackendIsReplaced(t *testing.T) {
	s := newPooledServer(t)
	for name, spoil := range map[string]func(*proxy.Proxy, *pgx.Conn){
		"killed while idle": func(p *proxy.Proxy, c *pgx.Conn) {
			noError(t, p.Close())
			execute(t, s.observer, fmt.Sprintf("SELECT pg_terminate_backend(%d, 10000)", c.PgConn().PID()))
		},
		"waits for a COPY": func(p *proxy.Proxy, c *pgx.Conn) {
			arm(t, p, proxy.ConnectionCut, 1)
			_, _ = c.Exec(t.Context(), "CREATE TEMP TABLE mine (n int); COPY mine FROM STDIN")
		},
		"got half a batch": func(p *proxy.Proxy, c *pgx.Conn) {
			arm(t, p, proxy.BatchCut, 1)
			var batch pgx.Batch
			batch.Queue("CREATE TABLE effectonce_uncommitted ()")
			batch.Queue("SELECT 2")
			_ = c.SendBatch(t.Context(), &batch).Close()
		},
	} {
		p, c := s.connect(t)
		spoil(p, c)
		noError(t, p.Drain(t.Context()))
		_, next := s.connect(t)
		if !holds(t, next, fmt.Sprint("to_regclass('effectonce_uncommitted') IS NULL AND pg_backend_pid() <> ", c.PgConn().PID())) {
			t.Errorf("%s: the backend was reused, or has committed", name)
		}
	}
}

func TestCancelHitsOnlyItsOwnStatement(t *testing.T) {
	s := newPooledServer(t)
	p, old := s.connect(t)
	noError(t, p.Drain(t.Context()))
	c := openPostgres(t, s.Server, p.Addr())
	for _, sender := range []*pgx.Conn{old, c} {
		execute(t, s.observer, "SELECT pg_advisory_lock(23)")
		done := startStatement(t, c, "SELECT pg_advisory_xact_lock(23)")
		eventually(t, "the statement waits", func() bool {
			return holds(t, s.observer, "count(*) > 0 FROM pg_locks WHERE objid = 23 AND NOT granted")
		})
		noError(t, sender.PgConn().CancelRequest(t.Context()))
		execute(t, s.observer, "SELECT pg_advisory_unlock(23)")
		if err := receive(t, done); (err != nil) != (sender == c) {
			t.Errorf("cancelled by its owner: %v; the statement returned %v", sender == c, err)
		}
	}
	noError(t, p.Drain(t.Context()))
	if _, next := s.connect(t); c.PgConn().PID() != old.PgConn().PID() || next.PgConn().PID() == c.PgConn().PID() {
		t.Error("want the backend reused before the cancel, and replaced after it")
	}
}

func TestPoolAsksForPassword(t *testing.T) {
	s := newPooledServer(t)
	p, first := s.connect(t)
	noError(t, p.Drain(t.Context()))
	for _, password := range []string{"", "wrong"} {
		cfg := configFor(t, s.Server, p.Addr)
		if cfg.Password == "" {
			t.Skip("the server asks for no password")
		}
		cfg.Password = password
		_, err := pgx.ConnectConfig(t.Context(), cfg)
		if e, ok := errors.AsType[*pgconn.PgError](err); !ok || e.Code != "28P01" {
			t.Errorf("password %q: %v, want the server's refusal", password, err)
		}
	}
	if _, c := s.connect(t); c.PgConn().PID() != first.PgConn().PID() {
		t.Error("the right password got a new backend")
	}
}

func TestOtherParametersGetOtherBackend(t *testing.T) {
	s := newPooledServer(t)
	p := open(t, proxy.Options{Upstream: s.Addr, Pool: s.pool})
	pids := map[uint32]bool{}
	for _, name := range []string{"unpooled", "a", "a", "b", "b"} {
		cfg := configFor(t, s.Server, p.Addr)
		cfg.RuntimeParams["application_name"] = name
		c, err := pgx.ConnectConfig(t.Context(), cfg)
		noError(t, err)
		if pids[c.PgConn().PID()] = true; !holds(t, c, "current_setting('application_name') = '"+name+"'") {
			t.Errorf("%s got the parameters of another client", name)
		}
		noError(t, errors.Join(c.Close(t.Context()), p.Drain(t.Context())))
	}
	if len(pids) != 3 || !holds(t, s.observer, "count(*) = 0 FROM pg_stat_activity WHERE application_name = 'a'") {
		t.Errorf("%d backends, want 3, and that of a ended for that of b", len(pids))
	}
}

// A crashed worker of another test may dial a port that has become this proxy's.
// Eight pools stand for the databases of one test. With a limit for each pool, their idle backends would fill the server.
func TestPoolsShareLimitOfIdleBackends(t *testing.T) {
	const pools, clientsOfPool, limit = 8, 8, 32
	var last pooledServer
	var pids []uint32
	for range pools {
		last = newPooledServer(t)
		var proxies []*proxy.Proxy
		for range clientsOfPool {
			p, c := last.connect(t)
			proxies = append(proxies, p)
			pids = append(pids, c.PgConn().PID())
		}
		for _, p := range proxies {
			p.Cut()
			noError(t, p.Drain(t.Context()))
		}
	}
	eventually(t, "the backends above the limit end", func() bool {
		var alive int
		noError(t, last.observer.QueryRow(t.Context(), "SELECT count(*) FROM pg_stat_activity WHERE pid = ANY($1)", pids).Scan(&alive))
		return alive <= limit
	})
	ofLastPool := pids[len(pids)-clientsOfPool:]
	_, next := last.connect(t)
	if !slices.Contains(ofLastPool, next.PgConn().PID()) {
		t.Error("the latest pool has not reused a backend of its own")
	}
}

func TestStrayPostgresClientLeavesRedisAlone(t *testing.T) {
	s, other := newPooledServer(t), sharedRedis.Need(t)
	p := open(t, proxy.Options{Upstream: other.Addr, Pool: s.pool})
	stray, err := net.Dial("tcp", p.Addr())
	noError(t, err)
	defer stray.Close()
	_, err = stray.Write([]byte("\x00\x00\x00\x09\x00\x03\x00\x00\x00"))
	noError(t, err)
	eventually(t, "the proxy has read the start-up packet", func() bool { return p.Protocol() == "postgres" })
	noError(t, openRedis(t, other, p.Addr()).Ping(t.Context()).Err())
}

func TestCrashAtAnyTimeLeaksNothingToNextClient(t *testing.T) {
	s := newPooledServer(t)
	s.pool.KnowPostgres(s.Addr)
	var all sync.WaitGroup
	for range 3 {
		all.Go(func() {
			for i := range 40 {
				p := open(t, proxy.Options{Upstream: s.Addr, Pool: s.pool})
				cfg := configFor(t, s.Server, p.Addr)
				time.AfterFunc(time.Duration(40-i)*500*time.Microsecond, p.Cut)
				c, err := pgx.ConnectConfig(t.Context(), cfg)
				for n := 0; err == nil; n++ {
					_, err = c.Exec(t.Context(), fmt.Sprintf("BEGIN; PREPARE p%d AS SELECT", n))
				}
				if _, fromServer := errors.AsType[*pgconn.PgError](err); fromServer || p.Drain(t.Context()) != nil {
					t.Errorf("want a broken connection, got %v", err)
				}
			}
		})
	}
	all.Wait()
}

// BenchmarkCrash opens a proxy, logs in, begins a transaction, and crashes.
func BenchmarkCrash(b *testing.B) {
	s := newPooledServer(b)
	for _, pool := range []*proxy.SessionPool{nil, s.pool} {
		b.Run(fmt.Sprint("pool=", pool != nil), func(b *testing.B) {
			var addr string
			cfg := configFor(b, s.Server, func() string { return addr })
			for b.Loop() {
				p, err := proxy.Open(proxy.Options{Upstream: s.Addr, Pool: pool})
				noError(b, err)
				addr = p.Addr()
				c, err := pgx.ConnectConfig(b.Context(), cfg)
				noError(b, err)
				execute(b, c, "BEGIN")
				setGate(p) // as in a search
				p.Cut()
				noError(b, errors.Join(p.Drain(b.Context()), p.Close()))
				c.Close(b.Context())
			}
		})
	}
}
