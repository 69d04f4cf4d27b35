package adapters

import "context"

// Server holds the functions that break the server under a store and repair it again. Every field is optional: the kit
// skips the faults that need a missing function, and the report names them.
//
// A fault hits every client of the server. So use a server that was started for this test alone, such as a private one
// of the package backend.
//
// An embedded store (SQLite, bbolt, a file) has no Upstream. It sets Stop to close its database and Restart to open it
// again; they may do nothing if each worker opens and closes the file itself. It may set Kill to drop the database without
// a flush. The kit calls them while no call is in progress. It closes the workers' stores before Stop, abandons them before
// Kill, and opens new ones after Restart.
type Server struct {
	// Kill ends the server like a crash (kill -9), and returns when its last process is gone.
	// Stop shuts the server down in order.
	// Restart starts the server again after Kill or Stop, with the same address and the same data.
	// Pause freezes all processes of the server. Resume lets them continue.
	//
	// Kill and Stop each need Restart. Pause needs Resume.
	Kill, Restart, Pause, Resume, Stop func(ctx context.Context) error

	// Starve takes all free connections of the server, and holds them until release is called.
	Starve func(ctx context.Context) (release func(ctx context.Context) error, err error)

	// Lag, Failover and Restore are needed together. They test a failover to a replica that is behind.
	//
	// Lag cuts the replica off, so that it misses every write from now on.
	Lag func(ctx context.Context) error
	// Failover kills the server, promotes the replica, and returns the replica's host:port. The kit redirects the
	// workers to it. The other functions of the Harness must find the new server by themselves.
	Failover func(ctx context.Context) (addr string, err error)
	// Restore brings back a server with a replica.
	Restore func(ctx context.Context) error
}
