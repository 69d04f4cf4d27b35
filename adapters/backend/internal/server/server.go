// Package server holds what all servers of package backend share: their options, private processes, the cleanup after a crash,
// and containers. It needs no database driver. Its errors begin with "backend", because users know only that package.
package server

import (
	"context"
	"sync"
	"time"
)

// Server is a running server. Its fields never change. Its methods and functions may be called from several
// goroutines.
type Server struct {
	Name        string // NamePostgres, NameRedis or NameMariaDB
	Kind        Kind
	Addr        string // host:port, for a fault proxy to dial; that of a tunnel if an existing server has TLS
	Description string // one line that says which server this is, without passwords
	Version     string // product and version, such as "postgres 17.2"; a note follows if this is not the named image

	// Kill ends the server like a crash: SIGKILL for it and all its children. It returns when the last one is gone.
	// Restart starts the server again with the same address and data.
	// Pause stops the server and all its children (SIGSTOP) and returns when all have stopped. Resume continues them.
	// Each is nil if the server cannot be broken. An existing server never is.
	Kill, Restart, Pause, Resume func(ctx context.Context) error
	// Stop shuts the server down cleanly, as its system service would (Postgres: a fast shutdown). It returns when the
	// last process is gone. Data on disk is there again after Restart. Stop is nil if Kill is nil, and for containers.
	Stop func(ctx context.Context) error
	// Starve uses up the server's connections. After it returns, the server refuses new connections with its own
	// error, until release is called. Open connections keep working. Only one starvation runs at a time.
	//   - If a client closes its connection to Postgres or MariaDB, Starve takes the free slot at once, but the client may
	//     reconnect first. Keep such clients away while the server starves, for example with a proxy that is down.
	//   - Killing the server ends the starvation. Call release all the same; every call of it returns the same error.
	//   - Postgres and MariaDB have to hand out max_connections first. Lower that setting to make Starve faster.
	// Starve is nil if Kill is nil, and for containers.
	Starve func(ctx context.Context) (release func(context.Context) error, err error)
	// Advance moves the server's clock forward, which otherwise stands still. nil: the server's clock is real time.
	Advance func(ctx context.Context, d time.Duration) error

	dsn     string
	private *Process // nil unless KindProcess
	close   func() error
	once    sync.Once
	closed  error

	connectAgain func(context.Context) (*Server, error) // nil unless KindDSN
	tunnel       *Tunnel                                // nil unless an existing server is reached over TLS
	closeTunnel  func()
}

// New returns a Server without a process of its own. The caller sets the exported fields. Server.Close calls end, which may be
// nil.
func New(dsn string, end func() error) *Server { return &Server{dsn: dsn, close: end} }

// ProcessOf returns the process of a private server, or nil. Tests look for its files and child processes.
func ProcessOf(s *Server) *Process { return s.private }

// DSN returns the connection string (Postgres, MariaDB) or URL (Redis). Never print it: it may hold a password.
// For an existing Postgres or Redis with TLS it leads through the tunnel at Addr, which ends with Close.
func (s *Server) DSN() string { return s.dsn }

// String returns the Description.
func (s *Server) String() string { return s.Description }

// GoString returns the Description, so that %#v hides passwords, too.
func (s *Server) GoString() string { return s.Description }

// Close stops a server that this package started, waits until it is gone and removes its folder. An existing server
// keeps running. Every call returns the same error.
func (s *Server) Close() error {
	if s.closeTunnel != nil {
		s.closeTunnel()
	}
	return s.leave()
}

// leave is Close without the tunnel, whose address has to last from one visit of a shared server to the next.
func (s *Server) leave() error {
	s.once.Do(func() {
		if s.close != nil {
			s.closed = s.close()
		}
	})
	return s.closed
}
