package server

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	_ "github.com/effectonce/effectonce/ci/testlevel" // a missing server skips the test
)

func TestSharedServerStartsOnceAndEndsWithClose(t *testing.T) {
	var opened, ended atomic.Int64
	shared := Share(func(context.Context, Options) (*Server, error) {
		opened.Add(1)
		return &Server{close: func() error { ended.Add(1); return nil }}, nil
	})
	if opened.Load() != 0 {
		t.Error("Share started the server before it was needed")
	}
	var wg sync.WaitGroup
	servers := make([]*Server, 8)
	for i := range servers {
		wg.Go(func() { servers[i], _ = shared.Get() })
	}
	wg.Wait()
	for _, s := range servers {
		if s == nil || s != servers[0] {
			t.Errorf("servers %p", servers)
		}
	}
	if err := errors.Join(shared.Close(), shared.Close()); err != nil {
		t.Error(err)
	}
	if opened.Load() != 1 || ended.Load() != 1 {
		t.Errorf("started %d times, ended %d times", opened.Load(), ended.Load())
	}
	if s, err := shared.Get(); s != nil || !errors.Is(err, errSharedClosed) {
		t.Errorf("after Close: %p, %v", s, err)
	}
}

func TestUnusedSharedServerIsNeverStarted(t *testing.T) {
	shared := Share(func(context.Context, Options) (*Server, error) {
		t.Error("the server was started")
		return nil, nil
	})
	if err := shared.Close(); err != nil {
		t.Error(err)
	}
	if _, err := shared.Get(); !errors.Is(err, errSharedClosed) {
		t.Errorf("after Close: %v", err)
	}
}

// fakeTest records how a test ended. Like testing.T it ends the test's goroutine.
type fakeTest struct{ skipped, failed, logged []any }

func (b *fakeTest) Helper()           {}
func (b *fakeTest) Log(args ...any)   { b.logged = args }
func (b *fakeTest) Skip(args ...any)  { b.skipped = args; runtime.Goexit() }
func (b *fakeTest) Fatal(args ...any) { b.failed = args; runtime.Goexit() }

func callNeed(s *Shared) (b *fakeTest, server *Server) {
	b = &fakeTest{}
	done := make(chan struct{})
	go func() {
		defer close(done)
		server = s.Need(b)
	}()
	<-done
	return b, server
}

func TestAbsentServerSkipsTestUnlessRequired(t *testing.T) {
	broken := errors.New("backend: it does not answer")
	for _, c := range []struct {
		err             error
		skipped, failed bool
	}{
		{err: nil},
		{err: &Absent{Server: NameRedis}, skipped: true},
		{err: &Absent{Server: NameRedis, Required: true}, failed: true},
		{err: broken, failed: true},
	} {
		asked := 0
		shared := Share(func(context.Context, Options) (*Server, error) {
			if asked++; c.err != nil {
				return nil, c.err
			}
			return &Server{}, nil
		})
		for range 2 { // the second call has to return the same error
			b, server := callNeed(shared)
			if skipped, failed := b.skipped != nil, b.failed != nil; skipped != c.skipped || failed != c.failed {
				t.Errorf("%v: skipped %v, failed %v", c.err, b.skipped, b.failed)
			}
			if given := c.err == nil; (server != nil) != given || (b.logged != nil) != given {
				t.Errorf("%v: got %p, logged %v", c.err, server, b.logged)
			}
		}
		if asked != 1 {
			t.Errorf("%v: started %d times", c.err, asked)
		}
		if err := shared.Close(); err != nil {
			t.Error(err)
		}
	}
}
