// Package processtest tests a service as it is deployed: each worker is a real process, in any language. A crash is SIGKILL, and a
// shutdown is SIGTERM.
//
// scenarios/manual/process.md has a whole test. [Serve] is for an HTTP server, [Run] for a consumer or a relay, and [Start] for a
// job worker. The kit kills the process group of a command, and on Linux all of its descendants. The package needs a Unix.
//
// # Starts and stops
//
//   - A consumer has 5 seconds to start and a relay has 7, unless RecoversWithin is longer. Queries during the start meet no
//     faults.
//   - SIGTERM goes to the command, but not to its children. SIGKILL follows after 4 seconds.
//   - If your service sends a query after its response, for example to an access log, the search may not finish. The test is
//     then inconclusive.
//   - If a start takes more than 40 ms, a crash in the search or in a random plan only cuts the process off from its servers.
//
// If the test ends with an error, it prints the last 25 lines of the process or the migration. A failure keeps the last 200
// lines of each process in output.txt, with secrets masked.
package processtest

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/child"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// Command starts one process. No shell reads it.
type Command struct {
	// Args are the program and its arguments.
	Args []string
	// Env has entries of the form NAME=value. Of the test's own variables, the process gets only PATH, HOME, TMPDIR, LANG, LC_ALL and TZ.
	// For Python, sslmode=disable moves from the URL of pgtest to PGSSLMODE, because SQLAlchemy with asyncpg refuses it there.
	Env []string
	// Dir is the working directory; empty: that of the test.
	Dir string

	// Ready is a path, such as "/health", that answers a GET with 2xx once the server is ready; empty: the server is ready
	// when it accepts a connection.
	Ready string
	// ReadyWithin is how long a server may take for that; 0: 20 seconds.
	ReadyWithin time.Duration

	// EndsBySIGTERM says that the process shuts down in order, and then exits with 143 or raises SIGTERM again, as a JVM, uvicorn and
	// Puma do. Otherwise such an end counts as a crash, which excuses a repeated effect.
	EndsBySIGTERM bool

	_ struct{}
}

const defaultReadyTimeout = 20 * time.Second

func (c Command) child() child.Command {
	secrets.KnowArguments(c.Args)
	c.Args = withoutOverrides(c.Args)
	c.Env = withoutOverrides(c.Env)
	return child.Command{Args: c.Args, Env: c.environment(), Dir: c.Dir, EndsBySIGTERM: c.EndsBySIGTERM}
}

// Serve starts an HTTP server that listens on a port of loopback, and returns a handler that passes requests on to it. alive is the
// context that [scenarios.Database.Service] gives to a worker. If the server does not get ready, the test ends with its output.
func Serve(alive context.Context, command func(port string) Command) http.Handler {
	return child.Serve(alive, func(port string) (child.Command, child.Readiness) {
		c := command(port)
		return c.child(), child.Readiness{Path: c.Ready, Within: cmp.Or(c.ReadyWithin, defaultReadyTimeout)}
	})
}

// Start starts a process without a port beside a worker's handler, such as the one that works on its jobs. All processes of a worker
// crash together.
func Start(alive context.Context, c Command) {
	const endsInstance = true
	p := child.Start(alive, c.child(), endsInstance)
	p.Join(p)
}

// Run is a consume loop or a relay. Return its result from the function that you give to kafkatest, natstest or rabbittest. When
// ctx ends, the process gets SIGTERM.
func Run(ctx context.Context, c Command) error {
	const endsInstance = false
	p := child.Start(ctx, c.child(), endsInstance)
	p.Join(p)
	return p.Run(ctx)
}
