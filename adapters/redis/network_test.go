package redis

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
)

// replyLossProxy is a proxy that counts script calls and can lose their replies. Then it reads the reply from the
// server and cuts the connection instead of forwarding it.
type replyLossProxy struct {
	net.Listener
	upstream string
	scripts  atomic.Int32
	lose     atomic.Bool
	wg       sync.WaitGroup
}

func newReplyLossProxy(t *testing.T, upstream string) *replyLossProxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &replyLossProxy{Listener: l, upstream: upstream}
	serving, closeConnections := context.WithCancel(context.Background())
	w.wg.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(serving, func() { conn.Close() })
			w.wg.Go(func() { w.serve(conn) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		closeConnections() // a cluster client that reloads its slots while it is closed can leave one open
		w.wg.Wait()
	})
	return w
}

func (w *replyLossProxy) serve(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", w.upstream)
	if err != nil {
		return
	}
	defer server.Close()
	var cut atomic.Bool // cut the connection at the next reply
	w.wg.Go(func() {
		defer client.Close()
		pump(client, server, func([]byte) bool { return !cut.Load() })
	})
	pump(server, client, func(request []byte) bool {
		if bytes.Contains(request, []byte("\r\nevalsha\r\n")) {
			w.scripts.Add(1)
			cut.Store(w.lose.Load())
		}
		return true
	})
}

// pump copies data until one side fails or pass returns false.
func pump(to, from net.Conn, pass func([]byte) bool) {
	var buf [64 << 10]byte
	for {
		n, err := from.Read(buf[:])
		if err != nil || !pass(buf[:n]) {
			return
		}
		if _, err := to.Write(buf[:n]); err != nil {
			return
		}
	}
}

func TestLostReplyIsNotRetried(t *testing.T) {
	lost := func(t *testing.T, s *Store, w *replyLossProxy) {
		t.Helper()
		ctx := t.Context()
		w.lose.Store(true)
		before := w.scripts.Load()
		_, claimed, err := s.BeginAs(ctx, "c", "m", "nonce", epoch, lease)
		if claimed || err == nil || model.OutcomeOf(err) != model.Unknown {
			t.Fatalf("BeginAs returned %v, %v, want an error of unknown outcome", claimed, err)
		}
		if n := w.scripts.Load() - before; n != 1 {
			t.Fatalf("the call was sent %d times, want once", n)
		}
		w.lose.Store(false)
		if r, claimed, err := s.BeginAs(ctx, "c", "m", "nonce", epoch, lease); !claimed || err != nil || r.Attempts != 1 {
			t.Errorf("BeginAs again with the same nonce: %+v, %v, %v, want the claim of the first call", r, claimed, err)
		}
	}
	eachServer(t, func(t *testing.T, url string) {
		settings, err := goredis.ParseURL(url)
		if err != nil {
			t.Fatal(err)
		}
		w := newReplyLossProxy(t, settings.Addr)
		lost(t, open(t, url, Options{Namespace: freshNamespace(t, url), Addr: w.Addr().String()}), w)
	})
	t.Run("cluster client", func(t *testing.T) {
		w := newReplyLossProxy(t, miniredis.RunT(t).Addr())
		client := goredis.NewClusterClient(&goredis.ClusterOptions{
			Addrs: []string{w.Addr().String()}, MaxRetries: -1,
			Dialer: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, w.Addr().String())
			},
		})
		defer client.Close()
		s, err := New(client, Options{Namespace: "n"})
		if err == nil {
			err = s.Warm(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
		lost(t, s, w)
	})
}

// If the server lost its scripts, the next call sends them again and still works.
func TestEveryCallIsOneRequest(t *testing.T) {
	eachServer(t, func(t *testing.T, url string) {
		settings, err := goredis.ParseURL(url)
		if err != nil {
			t.Fatal(err)
		}
		p, err := proxy.Open(proxy.Options{Name: "worker", Upstream: settings.Addr})
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		s := open(t, url, Options{Namespace: freshNamespace(t, url), Addr: p.Addr()})
		ctx := t.Context()
		var c model.Record
		for i, call := range []func() error{
			func() (err error) { c, _, err = s.Begin(ctx, "c", "m", epoch, lease); return err },
			func() error { _, err := s.Extend(ctx, "c", "m", c, epoch, lease); return err },
			func() error { return s.Release(ctx, "c", "m", c, epoch, epoch, "") },
			func() (err error) { c, _, err = s.BeginAs(ctx, "c", "m", "n", epoch, lease); return err },
			func() error { return s.Bury(ctx, "c", "m", c, epoch, "") },
			func() error { return s.Replay(ctx, "c", "m", epoch) },
			func() (err error) { c, _, err = s.Begin(ctx, "c", "m", epoch, lease); return err },
			func() error { return s.CompleteResult(ctx, "c", "m", c, epoch, []byte("r")) },
			func() error { return s.CommitEffect(ctx, "c", "m", c, epoch, model.Effect{ID: "e"}) },
			func() error { return s.Complete(ctx, "c", "m", epoch) },
			func() error { _, _, err := s.Lookup(ctx, "c", "m"); return err },
		} {
			before := p.Requests()
			if err := call(); err != nil || p.Requests()-before != 1 {
				t.Errorf("call %d: %d requests, %v, want one", i, p.Requests()-before, err)
			}
		}
		if err := s.client.ScriptFlush(ctx).Err(); err != nil {
			t.Fatal(err)
		}
		c = begin(t, s, "other", epoch)
		if err := s.Bury(ctx, "c", "other", c, epoch, "r"); err != nil {
			t.Errorf("after the scripts were flushed: %v", err)
		}
	})
}

func TestReconnectsAtOnceAfterServerRestart(t *testing.T) {
	server := miniredis.RunT(t)
	s := open(t, "redis://"+server.Addr(), Options{Namespace: "n", PoolSize: 2})
	server.Close()
	for i := range 10 { // more calls than the pool has connections
		err := s.Complete(t.Context(), "c", "m", epoch)
		if err == nil || i > 0 && model.OutcomeOf(err) != model.NotApplied {
			t.Fatalf("call %d: %v (%v), want an error marked as not applied", i, err, model.OutcomeOf(err))
		}
	}
	if err := server.Restart(); err != nil {
		t.Fatal(err)
	}
	if err := s.Complete(t.Context(), "c", "m", epoch); !errors.Is(err, model.ErrNotFound) {
		t.Errorf("the first call after the restart: %v, want ErrNotFound", err)
	}
}

func TestServerErrorsAreClassified(t *testing.T) {
	for answer, want := range map[string]model.Outcome{
		"OOM command not allowed when used memory > 'maxmemory'.": model.NotApplied,
		"LOADING Redis is loading the dataset in memory":          model.NotApplied,
		"READONLY You can't write against a read only replica.":   model.NotApplied,
		"ERR something else": model.Unknown,
		"OOMPH":              model.Unknown,
	} {
		server := miniredis.RunT(t)
		s := open(t, "redis://"+server.Addr(), Options{Namespace: "n"})
		server.SetError(answer)
		_, _, err := s.Begin(t.Context(), "c", "m", epoch, lease)
		if err == nil || model.OutcomeOf(err) != want {
			t.Errorf("%s: %v (%v), want %v", answer, err, model.OutcomeOf(err), want)
		}
	}
}

func TestDeadlineEndsAHungCall(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0") // the kernel accepts connections, but no server replies
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	quiet, err := New(goredis.NewClient(&goredis.Options{
		Addr: silent.Addr().String(), MaxRetries: -1, ContextTimeoutEnabled: true,
	}), Options{Namespace: "n", AllowEviction: true, AllowLossOnCrash: true}) // so that Begin sends no INFO first
	if err != nil {
		t.Fatal(err)
	}
	defer quiet.client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	began := time.Now()
	_, _, err = quiet.Begin(ctx, "c", "m", epoch, lease)
	if err == nil || model.OutcomeOf(err) != model.Unknown || time.Since(began) > 3*time.Second {
		t.Errorf("Begin returned %v (%v) after %v", err, model.OutcomeOf(err), time.Since(began))
	}
}
