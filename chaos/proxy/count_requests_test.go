package proxy_test

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/effectonce/effectonce/chaos/proxy"
)

// silentServer records what it gets and never answers.
type silentServer struct {
	net.Listener
	mu  sync.Mutex
	got []string // by connection
}

func serveSilently(t testing.TB) *silentServer {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	d := &silentServer{Listener: l}
	t.Cleanup(func() { l.Close() })
	go func() {
		for number := 0; ; number++ {
			c, err := l.Accept()
			if err != nil {
				return
			}
			d.mu.Lock()
			d.got = append(d.got, "")
			d.mu.Unlock()
			go func() {
				defer c.Close()
				b := make([]byte, 1<<16)
				for {
					n, err := c.Read(b)
					d.mu.Lock()
					d.got[number] += string(b[:n])
					d.mu.Unlock()
					if err != nil {
						return
					}
				}
			}()
		}
	}()
	return d
}

func (d *silentServer) all() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return strings.Join(d.got, "|")
}

func encode(t testing.TB, messages ...pgproto3.FrontendMessage) string {
	t.Helper()
	var b []byte
	for _, m := range messages {
		var err error
		if b, err = m.Encode(b); err != nil {
			t.Fatal(err)
		}
	}
	return string(b)
}

func TestTLSIsRefusedWithoutTheServer(t *testing.T) {
	d := serveSilently(t)
	p := newProxy(t, d.Addr().String())
	c := dial(t, p)
	for _, ask := range []pgproto3.FrontendMessage{&pgproto3.GSSEncRequest{}, &pgproto3.SSLRequest{}} {
		write(t, c, encode(t, ask))
		no := make([]byte, 1)
		if _, err := io.ReadFull(c, no); err != nil || no[0] != 'N' {
			t.Fatalf("%T: %q, %v; want N", ask, no, err)
		}
	}
	start := encode(t, &pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersionNumber, Parameters: map[string]string{"user": "u"}})
	write(t, c, start)
	eventually(t, "the server gets only the start-up packet", func() bool { return d.all() == start })
	if p.ConnectError() != nil || p.Requests() != 0 || p.Protocol() != "postgres" {
		t.Errorf("connect error %v, %d requests, protocol %q", p.ConnectError(), p.Requests(), p.Protocol())
	}
}

func TestConnectErrorExplainsTLS(t *testing.T) {
	d := serveSilently(t)
	p := newProxy(t, d.Addr().String())
	c := dial(t, p)
	write(t, c, encode(t, &pgproto3.SSLRequest{}))
	if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	c.Close() // as a client with sslmode=require does
	eventually(t, "there is a connect error", func() bool { return p.ConnectError() != nil })
	if text := p.ConnectError().Error(); !strings.HasPrefix(text, "proxy w0: ") || !strings.Contains(text, "sslmode=disable") {
		t.Errorf("the error: %s", text)
	}
	write(t, dial(t, p), encode(t, &pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersionNumber}))
	eventually(t, "a client without TLS clears the error", func() bool { return p.ConnectError() == nil })

	if err := tls.Client(dial(t, p), &tls.Config{InsecureSkipVerify: true}).Handshake(); err == nil {
		t.Fatal("the TLS handshake succeeded")
	}
	if err := p.ConnectError(); err == nil || !strings.Contains(err.Error(), "redis://") {
		t.Errorf("connect error: %v", err)
	}
	if strings.Contains(d.all(), "\x16") {
		t.Errorf("the server got TLS bytes: %q", d.all())
	}
}

func TestCancelRequestIsForwardedButNotCounted(t *testing.T) {
	d := serveSilently(t)
	p := newProxy(t, d.Addr().String())
	cancel := encode(t, cancelRequest(7))
	write(t, dial(t, p), cancel)
	eventually(t, "the server gets it", func() bool { return d.all() == cancel })
	if p.Requests() != 0 || p.Unanswered() != 0 {
		t.Errorf("%d requests, %d unanswered", p.Requests(), p.Unanswered())
	}
}

func TestRequestInPiecesIsBrokenAsOne(t *testing.T) {
	const request = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n"
	for _, size := range []int{1, 5, len(request)} {
		for kind, want := range map[proxy.Kind]string{
			proxy.RequestLost: "", proxy.HalfRequest: request[:len(request)/2], proxy.ConnectionCut: request,
		} {
			d := serveSilently(t)
			p := newProxy(t, d.Addr().String())
			armed := arm(t, p, kind, 1)
			c := dial(t, p)
			for at := 0; at < len(request); at += size {
				write(t, c, request[at:min(at+size, len(request))])
			}
			if got, err := io.ReadAll(c); len(got) > 0 || err != nil && !errors.Is(err, net.ErrClosed) && !strings.Contains(err.Error(), "reset") {
				t.Errorf("%s in pieces of %d bytes: the client got %q, %v", kind, size, got, err)
			}
			waitOver(t, armed)
			if d.all() != want {
				t.Errorf("%s in pieces of %d bytes: the server got %q, want %q", kind, size, d.all(), want)
			}
			if s := armed.State(); s.Request != "set" || s.Protocol != proxy.Redis || s.Connection != 1 || s.Ended.IsZero() {
				t.Errorf("%s: %+v", kind, s)
			}
		}
	}
}

func TestIncompleteRequestIsForwardedWhenTheClientLeaves(t *testing.T) {
	d := serveSilently(t)
	p := newProxy(t, d.Addr().String())
	c := dial(t, p)
	const text = "*1\r\n$3\r\nGET\r\n*2\r\n$3\r\nSE"
	write(t, c, text)
	c.Close()
	eventually(t, "the server gets everything", func() bool { return d.all() == text })
	if p.Requests() != 1 {
		t.Errorf("%d requests, want only the complete one", p.Requests())
	}
}

func TestInvalidFaultIsRefused(t *testing.T) {
	p := newProxy(t, "127.0.0.1:1")
	for _, f := range []proxy.Fault{{}, {Kind: proxy.ReplyLost}, {Kind: proxy.Latency, Request: 1}, {Kind: proxy.ReplyLost, Request: -1}} {
		if _, err := p.Arm(f); err == nil {
			t.Errorf("%+v was armed", f)
		}
	}
	for _, kind := range proxy.RequestKinds() {
		armed := arm(t, p, kind, 1)
		if _, err := p.Arm(proxy.Fault{Kind: kind, Request: 1}); !errors.Is(err, proxy.ErrArmed) {
			t.Errorf("%s, armed twice: %v", kind, err)
		}
		if s := armed.Disarm(); s.Outcome() != proxy.NotReached {
			t.Errorf("%s, never reached: %v", kind, s.Outcome())
		}
	}
}

func TestConnectErrorNamesAnUnreachableServer(t *testing.T) {
	// Nobody listens at the port of an open client, and no other listener can get it, as it could a closed one.
	client, err := net.Dial("tcp", serveSilently(t).Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	p := newProxy(t, client.LocalAddr().String())
	if _, err := io.ReadAll(dial(t, p)); err != nil && !strings.Contains(err.Error(), "reset") {
		t.Fatal(err)
	}
	eventually(t, "there is a connect error", func() bool { return p.ConnectError() != nil && strings.Contains(p.ConnectError().Error(), "reached") })
}

func TestEveryFaultOnAnUnknownProtocol(t *testing.T) {
	for _, kind := range proxy.RequestKinds() {
		s := serveLines(t)
		p := newProxy(t, s.Addr().String())
		c := dial(t, p)
		mustAsk(t, c, "warm", "1 warm")
		armed := arm(t, p, kind, 2)
		mustAsk(t, c, "before", "2 before")
		got, err := ask(c, "broken")
		if err == nil || (got != "") != (kind == proxy.HalfReply) {
			t.Errorf("%s: the client got %q, %v", kind, got, err)
		}
		waitOver(t, armed)
		state := armed.State()
		want := proxy.Closed
		if kind == proxy.RequestLost {
			want = proxy.NotExecuted
		}
		if state.Outcome() != want || !state.Fired || state.Protocol != proxy.UnknownProtocol {
			t.Errorf("%s: %v, %+v", kind, state.Outcome(), state)
		}
		if p.Protocol() != "unknown protocol" {
			t.Errorf("protocol %q", p.Protocol())
		}
	}
}

func TestInvalidRequestIsForwardedAndReported(t *testing.T) {
	d := serveSilently(t)
	p := newProxy(t, d.Addr().String())
	c := dial(t, p)
	const text = "*1\r\n$3\r\nGET\r\n*what?\r\n"
	write(t, c, text)
	eventually(t, "the server gets everything", func() bool { return d.all() == text })
	if got := p.Protocol(); got != "redis; redis, then unknown protocol (expected the number of arguments)" || p.Requests() != 1 {
		t.Errorf("protocol %q, %d requests", got, p.Requests())
	}
}

func TestInlineCommandCounts(t *testing.T) {
	d := serveSilently(t)
	p := open(t, proxy.Options{Name: "w0", Upstream: d.Addr().String()})
	c := dial(t, p)
	const text = "*1\r\n$4\r\nPING\r\nPING\r\nset k v\r\n"
	write(t, c, text)
	eventually(t, "the server gets everything", func() bool { return d.all() == text })
	if p.Requests() != 1 || p.Protocol() != "redis" || p.Unanswered() != 1 {
		t.Errorf("%d requests, protocol %q, %d unanswered", p.Requests(), p.Protocol(), p.Unanswered())
	}
}
