package proxy_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/chaos/proxy"
)

// hold makes a scriptedGate hand the request to the test.
const hold proxy.Kind = "hold"

// scriptedGate passes all requests except the one that the test aims at, and logs how they end.
type scriptedGate struct {
	held, waits chan *proxy.Request

	mu       sync.Mutex
	prefix   string
	kind     proxy.Kind
	prepares bool // they are logged and aimed at, too
	onEnd    func()
	log      []string
}

func setGate(p *proxy.Proxy) *scriptedGate {
	g := &scriptedGate{held: make(chan *proxy.Request, 1), waits: make(chan *proxy.Request, 8)}
	p.SetGate(g)
	return g
}

// aim applies to the next request whose text begins with prefix.
func (g *scriptedGate) aim(prefix string, kind proxy.Kind) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.prefix, g.kind = prefix, kind
}

func (g *scriptedGate) Arrived(r *proxy.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var kind proxy.Kind
	if (g.prepares || r.Role != proxy.Prepare) && strings.HasPrefix(strings.ToUpper(r.Text), g.prefix) {
		kind, g.kind = g.kind, ""
	}
	if kind == hold {
		g.held <- r
	} else {
		r.Release(kind)
	}
}

func (g *scriptedGate) Waits(r *proxy.Request) { g.waits <- r }

func (g *scriptedGate) Ended(r *proxy.Request, reply proxy.Reply) {
	time.Sleep(time.Millisecond) // a client that does not have to wait for Ended would overtake it
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.onEnd != nil {
		g.onEnd()
	}
	if r.Role == proxy.Prepare && !g.prepares {
		return
	}
	flag := func(set bool, name string) string { return map[bool]string{true: " [" + name + "]"}[set] }
	g.log = append(g.log, fmt.Sprintf("%v%s %s -> %s", r.Role, flag(r.InTransaction, "tx"), r.Text, reply.Summary)+
		flag(reply.InTransaction, "tx")+flag(reply.Failed, "failed")+flag(reply.Lost, "lost")+
		flag(!reply.Executed, "not executed")+flag(reply.Broken != "", string(reply.Broken)))
}

func (g *scriptedGate) take() (log []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	log, g.log = g.log, nil
	return log
}

func (g *scriptedGate) expect(t *testing.T, want ...string) {
	t.Helper()
	if got := g.take(); !slices.Equal(got, want) {
		t.Errorf("the gate saw\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func receive[T any](t *testing.T, from <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-from:
	case <-time.After(patience):
		t.Fatalf("nothing came for %v", patience)
	}
	return v
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func execute(t testing.TB, c *pgx.Conn, sql string) {
	t.Helper()
	_, err := c.Exec(t.Context(), sql)
	noError(t, err)
}

func startStatement(t *testing.T, c *pgx.Conn, sql string) <-chan error {
	done := make(chan error, 1)
	go func() {
		_, err := c.Exec(t.Context(), sql)
		done <- err
	}()
	return done
}

func TestGateBreaksRequests(t *testing.T) {
	s := sharedRedis.Need(t)
	observer := openRedis(t, s, s.Addr)
	const key = "effectonce:chaos:gate"
	for kind, want := range map[proxy.Kind]struct{ reply, counter string }{
		"":                  {"1, 2", "2"},
		proxy.Conflict:      {"1, 2", "2"},
		proxy.Latency:       {"1, 2", "2"},
		proxy.RequestLost:   {"no reply [lost] [not executed] [request-lost]", ""},
		proxy.HalfRequest:   {"no reply [lost] [not executed] [half-request]", ""},
		proxy.ReplyLost:     {"1, 2 [lost] [reply-lost]", "2"},
		proxy.HalfReply:     {"1, 2 [lost] [half-reply]", "2"},
		proxy.ConnectionCut: {"no reply [lost] [connection-cut]", "2"},
		proxy.BatchCut:      {"no reply [lost] [batch-cut]", "1"},
		proxy.ServerError:   {"error OOM: injected by effectonce [failed] [not executed] [server-error]", ""},
	} {
		p := newProxy(t, s.Addr)
		g, batch := setGate(p), openRedis(t, s, p.Addr()).Pipeline()
		g.aim("INCR", kind)
		batch.Incr(t.Context(), key)
		batch.Incr(t.Context(), key)
		_, err := batch.Exec(t.Context())
		g.expect(t, "statement INCR "+key+"; INCR "+key+" -> "+want.reply)
		eventually(t, "the server is done", func() bool { return p.Ending() == 0 })
		if got := observer.GetDel(t.Context(), key).Val(); got != want.counter || (err == nil) != (want.reply == "1, 2") {
			t.Errorf("%q: the counter is %q, want %q; the client got %v", kind, got, want.counter, err)
		}
	}
}

func TestDroppedRequestNeverReachesServer(t *testing.T) {
	s := sharedRedis.Need(t)
	const key = "effectonce:chaos:dropped"
	for name, drop := range map[string]func(*proxy.Proxy, *redis.Client){
		"cut":         func(p *proxy.Proxy, _ *redis.Client) { p.Cut() },
		"disconnect":  func(p *proxy.Proxy, _ *redis.Client) { p.Disconnect() },
		"refuse":      func(p *proxy.Proxy, _ *redis.Client) { p.Refuse(true) },
		"close":       func(p *proxy.Proxy, _ *redis.Client) { noError(t, p.Close()) },
		"client left": func(_ *proxy.Proxy, c *redis.Client) { c.Close() },
	} {
		p := newProxy(t, s.Addr)
		g, client, done := setGate(p), openRedis(t, s, p.Addr()), make(chan error, 1)
		ended := make(chan bool, 1)
		g.onEnd = func() { ended <- true }
		g.aim("INCR", hold)
		go func() { done <- client.Incr(t.Context(), key).Err() }()
		r := receive(t, g.held)
		drop(p, client)
		if receive(t, done) == nil {
			t.Errorf("%s: the call succeeded", name)
		}
		if name == "client left" {
			receive(t, ended)
		}
		g.expect(t, "statement INCR "+key+" -> no reply [lost] [not executed]")
		r.Release("")
		noError(t, p.Drain(t.Context()))
		g.expect(t)
		if openRedis(t, s, s.Addr).Del(t.Context(), key).Val() != 0 {
			t.Errorf("%s: the server got the request", name)
		}
	}
}

func TestCutInsideEndedLosesReply(t *testing.T) {
	s := sharedRedis.Need(t)
	p := newProxy(t, s.Addr)
	g := setGate(p)
	g.onEnd = p.Cut
	g.aim("", "")
	if err := openRedis(t, s, p.Addr()).Exists(t.Context(), "k").Err(); err == nil {
		t.Error("the client got the reply")
	}
}

func TestRefuseIsAnOutage(t *testing.T) {
	s := sharedRedis.Need(t)
	p := newProxy(t, s.Addr)
	client := openRedis(t, s, p.Addr())
	noError(t, client.Ping(t.Context()).Err())
	p.Refuse(true)
	for range 2 {
		if client.Ping(t.Context()).Err() == nil {
			t.Error("the server answers during the outage")
		}
	}
	p.Refuse(false)
	noError(t, openRedis(t, s, p.Addr()).Ping(t.Context()).Err())
}

func TestHitsCountOnlyRequests(t *testing.T) {
	s := sharedRedis.Need(t)
	p := newProxy(t, s.Addr)
	network, err := p.BreakNetwork(proxy.NetworkFault{Kind: proxy.Latency, Latency: time.Millisecond})
	noError(t, err)
	client := openRedis(t, s, p.Addr())
	for want := range 3 {
		noError(t, client.Ping(t.Context()).Err())
		if got := network.Hits(); got != want {
			t.Errorf("%d hits after %d requests", got, want)
		}
		noError(t, client.Exists(t.Context(), "k").Err())
	}
}

func TestNetworkBreaksAtRequest(t *testing.T) {
	s := sharedRedis.Need(t)
	p := newProxy(t, s.Addr)
	network, err := p.BreakNetworkAtRequest(proxy.NetworkFault{Kind: proxy.Reset})
	noError(t, err)
	client := openRedis(t, s, p.Addr())
	noError(t, client.Ping(t.Context()).Err())
	if state := network.State(); state.Fired() > 0 {
		t.Errorf("before a request: %v", state)
	}
	if err := client.Exists(t.Context(), "k").Err(); err == nil || network.Hits() == 0 {
		t.Errorf("the request got the error %v, and %d hits", err, network.Hits())
	}
}

func TestHitsCountPrepare(t *testing.T) {
	s := sharedPostgres.Need(t)
	p := newProxy(t, s.Addr)
	network, err := p.BreakNetwork(proxy.NetworkFault{Kind: proxy.Latency, Latency: time.Millisecond})
	noError(t, err)
	_, err = openPostgres(t, s, p.Addr()).Prepare(t.Context(), "time", "SELECT now()")
	noError(t, err)
	if got := network.Hits(); got != 1 {
		t.Errorf("%d hits after a login and a prepare", got)
	}
}

func TestGateSeesLockWait(t *testing.T) {
	s := sharedPostgres.Need(t)
	p := newProxy(t, sharedRedis.Need(t).Addr)
	addr, err := p.AddServer(s.Addr)
	noError(t, err)
	holder, waiter := openPostgres(t, s, s.Addr), openPostgres(t, s, addr)
	execute(t, holder, "SELECT pg_advisory_lock(11)")
	execute(t, waiter, "SET deadlock_timeout = 1; SET log_lock_waits = on; SET client_min_messages = log")
	g, pid := setGate(p), waiter.PgConn().PID()
	g.aim("DO", proxy.ReplyLost)
	done := startStatement(t, waiter, "DO $$BEGIN PERFORM pg_advisory_lock(11); END$$")
	if r := receive(t, g.waits); r.Session != pid || r.Server != 1 || !slices.Equal(p.Sessions(), []uint32{pid}) {
		t.Errorf("%+v of sessions %v, want session %d of server 1", r, p.Sessions(), pid)
	}
	p.Cut()
	if receive(t, done) == nil {
		t.Error("the call succeeded")
	}
	g.expect(t, "statement DO ? -> no reply [lost]") // a notice for the client would have fired the fault
	if p.Ending() != 1 || !p.InTransaction() {
		t.Errorf("while the session waits: %d ending, in transaction: %v", p.Ending(), p.InTransaction())
	}
	execute(t, holder, "SELECT pg_advisory_unlock(11)")
	eventually(t, "the session ends", func() bool { return p.Ending() == 0 && !p.InTransaction() && p.Sessions() == nil })
}

func TestPrepareReachesGateUncounted(t *testing.T) {
	s := sharedPostgres.Need(t)
	p := newProxy(t, s.Addr)
	g := setGate(p)
	g.prepares = true
	g.aim("SELECT", proxy.ServerError)
	c := openPostgres(t, s, p.Addr())
	noError(t, c.Ping(t.Context()))
	armed := arm(t, p, proxy.Conflict, 1)
	for i := range 3 {
		if _, err := c.Exec(t.Context(), "SELECT $1 = 'secret'", "x"); (err == nil) != (i == 2) {
			t.Errorf("call %d: %v", i, err)
		}
	}
	const prepared = "prepare SELECT $1 = ? -> OK"
	want := []string{
		"prepare SELECT $1 = ? -> error 53100: injected by effectonce: disk full [failed] [not executed] [server-error]",
		prepared,
		"read SELECT $1 = ? -> error 40001: injected by effectonce: conflict with another transaction [failed] [not executed] [conflict]",
		"read SELECT $1 = ? -> 1 row: false",
	}
	withSecond := slices.Insert(slices.Clone(want), 3, prepared) // since v5.8, pgx prepares again after an error
	if got := g.take(); !slices.Equal(got, want) && !slices.Equal(got, withSecond) {
		t.Errorf("the gate saw\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	p.SetGate(nil)
	execute(t, c, "SELECT 2")
	g.expect(t)
	if p.Requests() != 3 || armed.State().Outcome() != proxy.NotExecuted {
		t.Errorf("%d requests, want 3; the armed one is %v", p.Requests(), armed.State().Outcome())
	}
}

func TestPipelineWithTwoSyncsIsNoImplicitTransaction(t *testing.T) {
	s := sharedPostgres.Need(t)
	p := newProxy(t, s.Addr)
	c := openPostgres(t, s, p.Addr())
	g := setGate(p)
	for _, syncsBetween := range []bool{false, true} {
		g.aim("SELECT", hold)
		pipeline := c.PgConn().StartPipeline(t.Context())
		pipeline.SendQueryParams("SELECT 1", nil, nil, nil, nil)
		if syncsBetween {
			pipeline.SendPipelineSync()
		}
		pipeline.SendQueryParams("SELECT 2", nil, nil, nil, nil)
		noError(t, pipeline.Sync())
		r := receive(t, g.held)
		if r.IsImplicitTransaction() == syncsBetween {
			t.Errorf("a Sync between the statements: %v; one transaction: %v", syncsBetween, r.IsImplicitTransaction())
		}
		r.Release("")
		noError(t, pipeline.Close())
	}
}
