package proxy_test

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
)

func TestOnlyTheNamedRequestLosesItsReply(t *testing.T) {
	for k := 1; k <= 5; k++ {
		s := serveLines(t)
		p := newProxy(t, s.Addr().String())
		c := dial(t, p)
		mustAsk(t, c, "warm", "1 warm")
		armed := arm(t, p, proxy.ReplyLost, k)
		for i := 1; i < k; i++ {
			mustAsk(t, c, "before", fmt.Sprintf("%d before", i+1))
		}
		before := time.Now()
		got, err := ask(c, "lost")
		if got != "" || !errors.Is(err, io.EOF) {
			t.Fatalf("k=%d: the client got %q, %v; want no byte and EOF", k, got, err)
		}
		if n := s.executed.Load(); n != int64(k+1) {
			t.Errorf("k=%d: the server executed %d requests, want %d", k, n, k+1)
		}
		state := armed.Disarm()
		if !state.Reached || !state.Fired || state.ReplySeen.Before(before) {
			t.Errorf("k=%d: state %+v", k, state)
		}
		waitOver(t, armed)
		if state = armed.State(); state.Ended.Before(state.ReplySeen) {
			t.Errorf("k=%d: ended %v before the reply was seen %v", k, state.Ended, state.ReplySeen)
		}
		eventually(t, "the server's connection ends", func() bool { return s.open.Load() == 0 })
		mustAsk(t, dial(t, p), "again", fmt.Sprintf("%d again", k+2)) // a fault fires once
	}
}

func TestRequestsAreCountedOverAllConnections(t *testing.T) {
	s := serveLines(t)
	p := newProxy(t, s.Addr().String())
	a, b := dial(t, p), dial(t, p)
	mustAsk(t, a, "warm", "1 warm")
	mustAsk(t, b, "warm", "2 warm")
	arm(t, p, proxy.ReplyLost, 3)
	mustAsk(t, a, "one", "3 one")
	mustAsk(t, b, "two", "4 two")
	if got, err := ask(b, "three"); got != "" || !errors.Is(err, io.EOF) {
		t.Fatalf("third request: %q, %v; want EOF", got, err)
	}
	mustAsk(t, a, "four", "6 four") // the other connection still works
}

func TestRequestInPiecesCountsOnce(t *testing.T) {
	s := serveLines(t)
	p := newProxy(t, s.Addr().String())
	c := dial(t, p)
	mustAsk(t, c, "warm", "1 warm")
	armed := arm(t, p, proxy.ReplyLost, 2)
	if _, err := io.WriteString(c, "in "); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the first piece is counted", func() bool { return p.Requests() == 2 })
	mustAsk(t, c, "pieces", "2 in pieces")
	if state := armed.State(); state.Reached {
		t.Fatalf("the second piece counted as a request: %+v", state)
	}
	if got, err := ask(c, "second"); got != "" || !errors.Is(err, io.EOF) {
		t.Fatalf("second request: %q, %v; want EOF", got, err)
	}
}

func TestLongReplyIsLostWhole(t *testing.T) {
	s := serveLines(t)
	p := newProxy(t, s.Addr().String())
	c := dial(t, p)
	armed := arm(t, p, proxy.ReplyLost, 1)
	if got, err := ask(c, "big"); got != "" || !errors.Is(err, io.EOF) {
		t.Fatalf("the client got %d bytes, %v; want none and EOF", len(got), err)
	}
	waitOver(t, armed)
	if n := s.executed.Load(); n != 1001 {
		t.Errorf("the server could not finish its answer (%d)", n)
	}
}

func TestDisarmedFaultDoesNothing(t *testing.T) {
	s := serveLines(t)
	p := newProxy(t, s.Addr().String())
	c := dial(t, p)
	armed := arm(t, p, proxy.ReplyLost, 2)
	if _, err := p.Arm(proxy.Fault{Kind: proxy.ReplyLost, Request: 1}); !errors.Is(err, proxy.ErrArmed) {
		t.Errorf("arming twice: %v", err)
	}
	mustAsk(t, c, "one", "1 one")
	if state := armed.Disarm(); state.Fired || state.Reached {
		t.Errorf("state before the request: %+v", state)
	}
	mustAsk(t, c, "two", "2 two")
	if state := armed.State(); state.Fired || state.Reached {
		t.Errorf("state after Disarm: %+v", state)
	}
	if _, err := p.Arm(proxy.Fault{Kind: proxy.ReplyLost, Request: 0}); err == nil {
		t.Error("request 0 was accepted")
	}
	if _, err := p.Arm(proxy.Fault{Kind: proxy.ReplyLost, Request: 1}); err != nil {
		t.Errorf("arming after Disarm: %v", err)
	}
}

func TestConcurrentWorkersLoseOneReply(t *testing.T) {
	s := serveLines(t)
	p := newProxy(t, s.Addr().String())
	armed := arm(t, p, proxy.ReplyLost, 100)
	var failed, answered atomic.Int64
	var wg sync.WaitGroup
	for range 8 {
		c := dial(t, p)
		wg.Go(func() {
			for range 50 {
				if _, err := ask(c, "x"); err != nil {
					failed.Add(1)
					return
				}
				answered.Add(1)
			}
		})
	}
	wg.Wait()
	if failed.Load() != 1 || !armed.Disarm().Fired {
		t.Errorf("%d workers lost a reply, want 1; %+v", failed.Load(), armed.State())
	}
	if e, a := s.executed.Load(), answered.Load(); e != a+1 {
		t.Errorf("the server executed %d lines, the clients got %d answers; want one less", e, a)
	}
}
