// Package backend gets a Postgres, Redis or MariaDB server for tests, and breaks it on purpose: kill, restart, pause, no more
// connections, failover. [Postgres], [Redis], [RealRedis] and [MariaDB] are the entry points; [Share] gives one server to
// many tests.
//
// The server is the first of these that is available ([Kind]):
//   - an existing server, whose address is in the environment or in [Options];
//   - a container, if the environment or [Options] name an image; without that container, the server is absent;
//   - a private process, started from a server binary on this machine;
//   - a container of the default image, if Docker answers;
//   - miniredis inside the test process, if there is no other Redis and EFFECTONCE_REQUIRE leaves Redis out.
//
// A test fails if its server is absent. With EFFECTONCE_REQUIRE=none, or with a list of other servers, it is skipped.
//
// [Server.Description] says which one was taken. Standard error shows the progress of a pull or a slow start, a failed one, and a
// warning if the server is not of the named image.
//
// On an existing server a run is a guest: if it is killed, the next run removes the schemas and keys that it left there.
//
// The package stops every server that it started, even if the test crashes or is killed. All servers that it starts listen
// on loopback only and ask for a random password, which is in [Server.DSN].
//
// A private server, a container and the tunnel to an existing server with TLS have goroutines until they are closed. Those of
// pgtest, mariadbtest, redistest and rabbittest serve later tests, so they last as long as the process. This option makes
// goleak ignore exactly these goroutines:
//
//	goleak.IgnoreAnyFunction("github.com/effectonce/effectonce/adapters/backend/internal/server.untilClosed")
//
// This package imports the drivers of all servers. The packages pgserver, redisserver and mariadbserver import one each.
// RabbitMQ is in package rabbitserver.
//
// # Containers
//
// The kit crashes and pauses a container, and its data survives. Clean restarts, connection limits and failovers need a private
// process.
//   - The engine is found as testcontainers finds it, or else by the Docker context. Podman needs its socket in DOCKER_HOST or
//     at /var/run/docker.sock.
//   - A pull uses your docker login, and the mirror in TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX or hub.image.name.prefix.
//   - If Docker runs on another machine, or outside the test's container, the port is open on all addresses there.
//     TESTCONTAINERS_HOST_OVERRIDE then names the host to dial.
//   - EFFECTONCE_MARIADB_IMAGE may name an image of MySQL.
//   - The local image effectonce/servers can stand in for a default image. In a clone of the kit, only TestPostgres and
//     TestRedis of package scenarios pull by default.
//
// # A private Postgres
//
// Each private Postgres needs one System V segment, and macOS has 32. A package starts a server for each test that runs at
// once, so lower -p or -parallel there.
//
// If your shell sets PGOPTIONS, PGTZ, PGSERVICE or another variable that pgx reads, the DSN of a Postgres that the kit starts
// gets parameters that undo it. An existing server keeps those settings.
//
// # TLS
//
// If the DSN connects with TLS, so does every connection of the test to the server, with the DSN's verification and client
// certificate. Workers speak plain text on loopback, so that the kit can read their statements. A tunnel on loopback then
// encrypts the traffic. Server.Addr is that tunnel. For Postgres and rediss://, Server.DSN() leads through it, too.
//
//   - Postgres. With a client certificate or channel_binding=require, the tunnel logs in for the workers, and they get a
//     password of the kit's own. channel_binding needs pgx 5.9. If your code logs in with its own password, the server checks
//     that password. The tunnel adds the certificate to such a login only from pgx 5.10, because an older pgx cannot make sure
//     that the server asks for the password.
//   - MariaDB. Other users of your machine can use the client certificate through the tunnel, so give its account a
//     password, too.
//   - amqps:// is refused.
package backend

import (
	"context"
	"errors"
	"strings"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/backend/mariadbserver"
	"github.com/effectonce/effectonce/adapters/backend/pgserver"
	"github.com/effectonce/effectonce/adapters/backend/redisserver"
)

// The types of all servers.
type (
	// Kind says how a Server is provided.
	Kind = server.Kind
	// Options choose the server. The zero value takes a private process. Settings are extra settings for a private
	// server, such as "max_connections=50".
	Options = server.Options
	// Server is a running server. Its method DSN returns the connection string, and Close stops it. The fields Kill, Restart,
	// Pause, Resume, Stop, Starve and Advance are functions; one that this server does not support is nil.
	Server = server.Server
	// Absent is the error for a server that is not available. Its text says what to install or to set.
	Absent = server.Absent
	// Shared is one server for many tests. Need returns it or ends the test, and Close stops it.
	Shared = server.Shared
	// TB is the part of testing.TB that Shared.Need uses.
	TB = server.TB
	// Pair is a Redis primary with a replica that Lag, Failover and Restore control.
	Pair = redisserver.Pair
)

// The kinds of server.
const (
	KindDSN       = server.KindDSN       // an existing server from the environment; the package never breaks it
	KindProcess   = server.KindProcess   // a private process, started by this package
	KindMiniredis = server.KindMiniredis // a Redis imitation in this process; proves nothing about a real Redis
	KindDocker    = server.KindDocker    // a container, started by this package
)

// Names of the servers, as EFFECTONCE_REQUIRE spells them.
const (
	NamePostgres = server.NamePostgres
	NameRedis    = server.NameRedis
	NameMariaDB  = server.NameMariaDB
)

// The environment variables that FromEnv reads.
const (
	EnvBackend       = server.EnvBackend       // dsn, process or docker: allow only this kind of server
	EnvRequire       = server.EnvRequire       // none, or the only servers whose absence fails a test, separated by commas
	EnvPostgresDSN   = server.EnvPostgresDSN   // address of an existing Postgres, as pgx reads it
	EnvRedisURL      = server.EnvRedisURL      // address of an existing Redis, redis:// or rediss://
	EnvMariaDBDSN    = server.EnvMariaDBDSN    // address of an existing MariaDB or MySQL, as go-sql-driver reads it
	EnvPostgresImage = server.EnvPostgresImage // an image, which comes before an installed server
	EnvRedisImage    = server.EnvRedisImage    // the same for Redis
	EnvMariaDBImage  = server.EnvMariaDBImage  // the same for MariaDB
	EnvRabbitMQImage = server.EnvRabbitMQImage // the same for RabbitMQ
	EnvRabbitMQURL   = server.EnvRabbitMQURL   // address of an existing RabbitMQ, for package rabbitserver
	EnvPull          = server.EnvPull          // missing or never: whether an image is pulled
)

// ErrAbsent matches every [Absent] in errors.Is.
var ErrAbsent = server.ErrAbsent

// FromEnv reads Options from the environment. An invalid value is an error that names the variable and the value.
// The connection strings are checked when a server is opened.
func FromEnv() (Options, error) { return server.FromEnv() }

// Share returns a Shared that starts its server with open and the environment's Options. open is [Postgres], [Redis],
// [RealRedis], [MariaDB], or a function that changes the Options and calls one of them. The server starts with the first Get
// or Need.
func Share(open func(context.Context, Options) (*Server, error)) *Shared { return server.Share(open) }

// Postgres returns a Postgres server. The error is an [Absent] if none is available, and another one if the server does
// not work.
func Postgres(ctx context.Context, o Options) (*Server, error) { return pgserver.Open(ctx, o) }

// Redis returns a Redis server. If Redis is not required (see Options.Require), it returns miniredis on a machine without
// redis-server and Docker. The error is an [Absent] if no server is available, and another one if the server does not work.
func Redis(ctx context.Context, o Options) (*Server, error) {
	s, err := redisserver.Open(ctx, o)
	absent, isAbsent := errors.AsType[*Absent](err)
	anyServerWillDo := o.Force == "" && o.RedisImage == "" && len(o.Settings) == 0
	if isAbsent && !absent.Required && anyServerWillDo {
		reason, _, _ := strings.Cut(absent.Remedy, "\n") // a Description has one line
		return startMiniredis(reason)
	}
	return s, err
}

// RealRedis is [Redis] without miniredis: if there is no real Redis, the error is an [Absent].
func RealRedis(ctx context.Context, o Options) (*Server, error) { return redisserver.Open(ctx, o) }

// RedisPair starts a primary and a replica that has all of its data. The error is an [Absent] if no redis-server is
// installed. It is one even if the environment names an existing Redis, because that may not be killed.
func RedisPair(ctx context.Context, o Options) (*Pair, error) { return redisserver.StartPair(ctx, o) }

// MariaDB returns a MariaDB server. An existing server may also be a MySQL. The error is an [Absent] if no server is available,
// and another one if the server does not work.
//
// The DSN is one for go-sql-driver. On a private server it logs in as an administrator, to the empty database "test".
func MariaDB(ctx context.Context, o Options) (*Server, error) { return mariadbserver.Open(ctx, o) }
