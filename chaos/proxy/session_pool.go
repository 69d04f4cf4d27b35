package proxy

import (
	"context"
	"io"
	"net"
	"sync"
	"time"

	"github.com/effectonce/effectonce/chaos/internal/pgpool"
)

// SessionPool lets proxies reuse Postgres backends, because the server forks for each connection and a test of crashes
// opens thousands. Connections to other servers are unaffected.
//
//   - When a client is gone, the server first finishes what was on its way. ROLLBACK and DISCARD ALL follow. Only then
//     does the connection count as ended, so [Proxy.Drain] and [Proxy.Ending] keep their meaning.
//   - The next client with the same start-up parameters gets the backend, if it still answers.
//   - If the server asked for a password, the proxy asks for it too, in clear text on its loopback port, and verifies it
//     against the backend's real login. The server judges every other password itself.
//   - Each client has a cancel key of its own. A backend that got a CancelRequest, a COPY, a Flush or a part of a batch ends with its client.
//
// A reused backend differs from a new one: it ignores changes to the role's password and default settings, and a custom
// setting that an earlier client made is empty instead of unknown. A client with require_auth cannot log in to it. The
// kit's tests check whether the code under test notices this, and use new backends then.
type SessionPool struct {
	backends pgpool.Pool
	postgres sync.Map // the upstreams that have answered as Postgres; another server may speak first
}

// NewSessionPool returns a pool for [Options.Pool]. Close it.
func NewSessionPool() *SessionPool { return &SessionPool{} }

// Close returns when the idle backends have exited, so that their database can be dropped. The others end with their clients.
func (s *SessionPool) Close() { s.backends.Close() }

// Reused reports whether a backend was offered to a second client. Until then the pool has changed nothing.
func (s *SessionPool) Reused() bool { return s.backends.Reused.Load() }

// serverConn is a socket, or a connection of the pool.
type serverConn interface {
	io.ReadWriteCloser
	CloseWrite() error
	SetWriteDeadline(time.Time) error
}

// pooled returns nil if connections to this server do not come from a pool.
func (p *Proxy) pooled(upstream string) serverConn {
	if p.pool == nil {
		return nil
	}
	_, answeredAsPostgres := p.pool.postgres.Load(upstream)
	if !answeredAsPostgres {
		return nil
	}
	dial := func(ctx context.Context) (*net.TCPConn, error) { return p.dial(ctx, upstream) }
	return p.pool.backends.Connect(upstream, dial)
}
