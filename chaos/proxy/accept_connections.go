// Package proxy breaks single requests between a worker and its server, on purpose and at exactly the named request. A
// [Proxy] stands between the two. It can also hold a request back, make the network bad, and send the worker to another
// server. It makes no random choice: the caller says what happens when.
//
// # What counts as a request
//
// A request is everything that the client sends before it waits for an answer: one command, or a whole batch. The number of
// network packets makes no difference.
//
// Redis (RESP 2 and 3): MULTI, each queued command and EXEC are separate requests if the client waits between them. An EVALSHA
// that gets NOSCRIPT and the EVAL after it are two. These do not count: HELLO, AUTH, SELECT, CLIENT, PING, ECHO, QUIT, RESET,
// COMMAND, INFO, CLUSTER, ROLE, SENTINEL, READONLY, READWRITE, ASKING, SCRIPT LOAD and EXISTS, FUNCTION LOAD and LIST, CONFIG
// GET.
//
// Postgres: a request ends with a Query, a Sync, a Flush or a FunctionCall. A COPY is one request with all its data. A
// CancelRequest is forwarded. These do not count: the login; parse, describe and close without an execute; an empty query or a
// comment; and, outside a transaction, SET, RESET, SHOW, DEALLOCATE, DISCARD and SELECT 1.
//
// MySQL and MariaDB: a request is one command that executes something, also a query with several statements. These do not
// count: the login; ping, prepare and close; and, outside a transaction, SET without GLOBAL, SHOW and SELECT 1.
//
// An SQL BEGIN with an answer of its own is a request of its own, also if the client sends more without waiting.
//
// A connection becomes an [UnknownProtocol] after a replication command; on Redis after SUBSCRIBE, MONITOR or CLIENT REPLY; and
// on MySQL after LOAD DATA LOCAL. [Proxy.Protocol] then says why.
//
// # Limits
//
//   - A request of more than 1 MiB (64 MiB behind a gate) is forwarded as it comes, and assumed to execute something.
//     [ServerError] and [Conflict] do not fire at it.
//   - A pipeline that arrives in pieces counts as several requests if the server has answered everything before the next piece.
//   - The proxy cannot read TLS. It answers N to the SSLRequest and GSSENCRequest of a Postgres client.
//   - A MySQL client is offered no TLS, compression, query attributes or optional metadata.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package proxy

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/effectonce/effectonce/chaos/internal/wire"
)

const closeTimeout = 5 * time.Second

// Protocol says how the proxy finds requests.
type Protocol = wire.Protocol

const (
	// AutoDetect takes the protocol from the first bytes of each connection.
	AutoDetect = wire.AutoDetect
	// Redis is RESP 2 and 3: a request is one command.
	Redis = wire.Redis
	// Postgres is version 3 of the frontend/backend protocol: a request ends with a Query, a Sync or a Flush.
	Postgres = wire.Postgres
	// MySQL is the protocol of MySQL and MariaDB: a request is one command.
	MySQL = wire.MySQL
	// UnknownProtocol is every other protocol: a request is everything that the client sends between two messages of
	// the server. A handshake and a goodbye count, too, and half a request may be enough to execute something.
	UnknownProtocol = wire.UnknownProtocol
)

// Proxy stands between one worker and its server, on its own loopback port. [Proxy.AddServer] adds a port for a second server.
// Its methods may be called from several goroutines.
//
// A request is everything that the client sends before it waits for an answer, if the server executes anything for it.
// A batch or a pipeline is one request. The handshake of a new connection, a ping, a prepare and a goodbye are no
// requests.
//
// The proxy accepts and dials by itself instead of using toxiproxy for it, because there:
//   - the two directions of a connection do not know each other,
//   - a peer that stops reading leaves goroutines behind, and nothing can wait for their end,
//   - a connection is closed in both directions at once, which makes Postgres roll back a statement that it would have
//     finished a moment later.
type Proxy struct {
	name    string
	pool    *SessionPool
	alive   context.Context // ends with Cut
	cancel  context.CancelFunc
	running sync.WaitGroup // the accept loops, their dials, both directions of each connection

	mu          sync.Mutex
	cut         bool
	refusing    bool
	gate        Gate
	ports       []*port
	generation  int // how often all connections were ended
	accepted    int // connections so far
	requests    int // requests so far
	cuts        int // places at which a request with several commands could be cut between two
	armed       *ArmedFault
	network     *BrokenNetwork // nil: the network is fine
	connections map[*connection]struct{}
	protocols   []string // how connections were read, each way once
	timeZone    string

	unreachable     error // why the last dial to the upstream failed
	tls             error // why the last client that wanted TLS could not connect
	lastUnencrypted int   // the number of the last connection without encryption
}

// Options configure a proxy.
type Options struct {
	Name     string       // appears in errors
	Upstream string       // host:port of the server; it is dialled once per connection and may start later
	Pool     *SessionPool // nil: each connection gets a new Postgres backend
	_        struct{}
}

// Open starts a proxy. Close it.
func Open(o Options) (*Proxy, error) {
	p := &Proxy{name: o.Name, pool: o.Pool, connections: map[*connection]struct{}{}}
	p.alive, p.cancel = context.WithCancel(context.Background())
	if _, err := p.AddServer(o.Upstream); err != nil {
		p.cancel()
		return nil, err
	}
	return p, nil
}

// Addr is the host:port that the worker dials instead of the server. It stays the same until Close. After Cut it
// refuses connections.
func (p *Proxy) Addr() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.ports[0].addr()
}

// Requests returns the number of requests so far, on all connections.
func (p *Proxy) Requests() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.requests
}

// TimeZone returns the zone of the SQL session that has got the latest reply. For MySQL that is the value which the client has set,
// with its quotes, or DEFAULT. It is empty for other servers.
func (p *Proxy) TimeZone() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.timeZone
}

// Cuts returns how many places these requests had at which [BatchCut] can end the connection between two commands.
func (p *Proxy) Cuts() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cuts
}

// Unanswered returns the number of connections on which the server still owes an answer. It includes connections whose
// client is gone. At zero, none of the requests that the proxy has forwarded can take effect any more.
//
// There are two exceptions: requests of an unknown protocol, and a request that the client wrote just before it gave
// up, which may not have reached the proxy yet.
func (p *Proxy) Unanswered() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for c := range p.connections {
		if c.counted && !c.serverEnded {
			n++
		}
	}
	return n
}

// Protocol says how requests were found so far: "redis", "postgres", "mysql" or "unknown protocol". It lists several if
// connections differed, and the reason if the proxy could not follow a protocol any further. It is empty before the
// first request.
func (p *Proxy) Protocol() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Join(p.protocols, "; ")
}

// ConnectError returns why the last connection was useless: the server is unreachable, or the client insists on TLS. It
// is nil again after a connection that works.
func (p *Proxy) ConnectError() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.unreachable != nil {
		return p.unreachable
	}
	return p.tls
}
