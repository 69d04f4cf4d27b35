package server

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters/testrun"
)

// sharedStartTimeout is long, because go test may run many packages on the machine at once.
const sharedStartTimeout = time.Minute

var errSharedClosed = errors.New("backend: the shared server was closed")

// Shared is one server for many tests. The first test that needs it starts it. Close, called by TestMain after all tests,
// stops it. Its methods may be called from several goroutines.
//
//	var redis = backend.Share(backend.RealRedis)
//
//	func TestMain(m *testing.M) {
//		code := m.Run()
//		if err := redis.Close(); err != nil {
//			fmt.Fprintln(os.Stderr, err)
//			code = 1
//		}
//		os.Exit(code)
//	}
//
//	func TestPing(t *testing.T) {
//		url := redis.Need(t).DSN()
//		...
//	}
type Shared struct {
	open func(context.Context, Options) (*Server, error)

	mu      sync.Mutex // also held during the start, so that other callers wait for its result
	started bool
	closed  bool
	server  *Server
	err     error

	// On an existing server the run is a guest only while it has users, so that it leaves no marker even without Close.
	users int     // a caller of Get stays one for ever
	visit *Server // what to close; nil between two visits
}

// Share returns a Shared that starts its server with open and the environment's Options. open is [Postgres], [Redis],
// [RealRedis], or a function that changes the Options and calls one of them. The server starts with the first Get or Need.
func Share(open func(context.Context, Options) (*Server, error)) *Shared { return &Shared{open: open} }

// Get returns the server. The first call starts it; if that fails, every later call returns the same error. The errors are
// those of [Postgres], [Redis] and [FromEnv]. Get takes no context, because the server outlives its first caller.
func (s *Shared) Get() (*Server, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, errSharedClosed
	}
	if !s.started {
		s.started = true
		s.server, s.err = s.start()
		s.visit = s.server
	}
	if s.err == nil && s.visit == nil && s.server != nil {
		visit, err := s.server.connectAgain(context.Background())
		if err != nil {
			return nil, err
		}
		s.visit = visit
	}
	s.users++
	return s.server, s.err
}

// release undoes one Get.
func (s *Shared) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.users--; s.users == 0 && s.visit != nil && s.server.connectAgain != nil {
		_ = s.visit.leave() // after an error the next run removes the marker
		s.visit = nil
	}
}

func (s *Shared) start() (*Server, error) {
	o, err := FromEnv()
	if err != nil {
		return nil, err
	}
	o.StartTimeout = sharedStartTimeout
	return s.open(context.Background(), o)
}

// TB is the part of testing.TB that Need uses.
type TB interface {
	Helper()
	Log(args ...any)
	Skip(args ...any)
	Fatal(args ...any)
}

// Need returns the server and logs its description. If the server is not available, Need fails the test and says what to
// install; if EFFECTONCE_REQUIRE leaves that server out, the test is skipped. Both leave a file for the gate below
// EFFECTONCE_OUT. Every other error fails the test, too.
func (s *Shared) Need(t TB) *Server {
	t.Helper()
	server, err := s.Get()
	absent, isAbsent := errors.AsType[*Absent](err)
	if isAbsent {
		recordSkip(t, absent.cause())
	}
	switch {
	case isAbsent && !absent.Required:
		t.Skip(err)
	case err != nil:
		t.Fatal(err)
	default:
		recordSkip(t, "") // the test may still skip itself
	}
	if test, ok := t.(Test); ok && err == nil && server.connectAgain != nil {
		test.Cleanup(s.release)
	}
	t.Log(server)
	return server
}

// recordSkip does nothing for a TB that has no name, such as a program's own.
func recordSkip(t TB, reason string) {
	t.Helper()
	if test, ok := t.(testrun.Test); ok {
		testrun.RecordSkip(test, reason)
	}
}

// Close stops the server if it was started, as [Server.Close] does. Later calls of Get return an error.
func (s *Shared) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	if s.server != nil && s.server.closeTunnel != nil {
		s.server.closeTunnel()
	}
	if s.visit == nil {
		return nil
	}
	return s.visit.Close()
}
