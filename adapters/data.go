package adapters

import (
	"context"
	"time"
)

// Data is the kit's own access to one namespace on one server, beside the workers and outside their faults. The packages pgtest,
// mariadbtest and redistest below scenarios fill it in. Every field is optional, and a function returns [errors.ErrUnsupported]
// if the server's rights do not allow it. The kit then falls back to real time, and the report says so.
type Data struct {
	// Blockers returns the sessions that hold a lock for which this session waits; none if it is not waiting. A session has the
	// number that the server gave it: the process id on Postgres, the connection id on MySQL. 0 stands for an unknown holder.
	Blockers func(ctx context.Context, namespace string, session uint32) ([]uint32, error)
	// Age makes the data older, as if this time had passed: it moves recent timestamps back and shortens TTLs. The kit calls it
	// only while no worker has a transaction open. A negative duration moves timestamps forward and leaves TTLs alone.
	Age func(ctx context.Context, namespace string, by time.Duration) error
	// Save remembers the data. Each call of restore brings it back, while no worker has a transaction open. Timestamps come
	// back unchanged, and TTLs with the time that they had left. Sequences keep counting.
	Save func(ctx context.Context, namespace string) (restore func(context.Context) error, err error)
	// Reusable is Save for a new namespace that the kit wants to use several times. reset also ends the namespace's transactions and
	// sets its sequences back. If the namespace cannot be made as new, reset is nil or returns an error.
	Reusable func(ctx context.Context, namespace string) (reset func(context.Context) error)
	// Remember takes a snapshot, on a server without Checksums. intact reports whether all data still equals the snapshot, apart from
	// what has expired.
	Remember func(ctx context.Context, namespace string) (intact func(context.Context) (bool, error), err error)
	// Query runs a query of the test, with id for each $1. NULL is "NULL".
	Query func(ctx context.Context, namespace, query, id string) (Rows, error)
	// Write runs SQL of the test in one transaction, in a session like a worker's, with id for each $1.
	Write func(ctx context.Context, namespace, statements, id string) error
	// Respell returns a query with $1 in place of the server's own placeholder.
	Respell func(query string) string
	// Checksums returns a checksum of each of the team's tables, by name.
	Checksums func(ctx context.Context, namespace string) (map[string]string, error)
	// Table returns the rows of a table that Checksums names, and none for another name. On a server without tables, the
	// empty name returns the stored texts in which Age moves no time.
	Table func(ctx context.Context, namespace, name string) (Rows, error)
	// ListIndirect is a Query for the ways in which a statement can reach a table without naming it, such as a view or a trigger. Each
	// row has the name that such a statement mentions, and its verb. The verb is empty if any will do.
	ListIndirect string
	// Quote writes one part of such a name for a Query.
	Quote func(identifier string) string
	// SetTimeZone gives new sessions a zone such as "+09:00", as the server's default would. The empty offset undoes that. It
	// returns [errors.ErrUnsupported] if the DSN or the schema names a zone.
	SetTimeZone func(ctx context.Context, namespace, offset string) error
	// StatedOffsets are those of scenarios.Database.TimeZone: that of today, and then any other that the zone has in the year.
	StatedOffsets []string
	// Unacknowledged returns a number for each entry that a consumer group has read, by stream and group, in the stream's order.
	// The number says how often a pending entry was delivered. It is 0 for an acknowledged one.
	Unacknowledged func(ctx context.Context, namespace string) (map[string][]int, error)
	// IsFile says that the database has no network, and one lock for all writers. The package sqlitetest sets it.
	IsFile bool
	_      struct{}
}

// StoreServer is what a scenarios.Database needs for its method Store.
type StoreServer struct {
	// Control, Settled and File are the fields of [Harness]. They are optional.
	Control func(ctx context.Context, addr string) error
	Settled func(ctx context.Context, namespace string) error
	File    func(namespace string) File
	// Shared reports whether a namespace sees the keys of others. Its keys then get a prefix. Nil means never.
	Shared func(namespace string) bool
	// Size counts the rows of each table, or the entries of each key that does not expire. It is optional.
	Size func(ctx context.Context, namespace string) (map[string]int, error)
	// AgeTexts is [Data.Age] for a store with times in its texts. It asks moves about each place in a text or in JSON that holds a
	// time. It is optional.
	// If a TTL can end a binary value, moves gets the empty place for it, and the value stays.
	AgeTexts func(ctx context.Context, namespace string, by time.Duration, moves func(place string) bool) error
	// Precision is that of the server's times.
	Precision time.Duration
	// Gaps say what a pass on this server does not check.
	Gaps []string
	_    struct{}
}
