package scenarios

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
)

// Database is a server with your schema. DB is what one worker gets of it, such as a *sql.DB. The packages pgtest, mariadbtest,
// sqlitetest and redistest make one, so a test needs only its methods.
//
// [Database.Watch] and its neighbours describe your data, and each returns a new Database. [Database.Handler], [Database.Service]
// and [Database.Store] return the [Harness] for [Test].
type Database[DB any] struct {
	// Upstreams are the host:port of each server. Most databases have one.
	Upstreams []string
	// Connect opens the connections of one worker. addrs are the addresses to connect to, one for each upstream: usually
	// proxies of this worker. The connections close when alive ends.
	Connect func(alive context.Context, namespace string, addrs []string) (DB, error)

	// Data has one entry for each upstream. It is optional.
	Data []adapters.Data
	// Server can crash the first upstream. Kill returns [errors.ErrUnsupported] while another namespace uses that server.
	Server Server

	// These are the fields of [Harness] with the same names. The last two are nil if the server has no transactions.
	Prepare, Drop   func(ctx context.Context, namespace string) error
	Effects         func(ctx context.Context, namespace string) ([]model.Applied, error)
	EffectStatement func(namespace, messageID, effectID string) string
	// ForStore prepares the server for [Database.Store], and may replace the fields above in that method's copy. It is optional.
	ForStore func(d *Database[DB], retries int) (adapters.StoreServer, error)

	hooks   []adapters.Hook
	retries int
}

// Handler returns a harness for a message handler on this database. open makes the handler of one worker, which has connections of
// its own.
func (d Database[DB]) Handler(open func(DB) Handler) Harness {
	return d.Service(func(_ context.Context, db DB) Handler { return open(db) })
}

// Service is [Database.Handler] for a worker that also starts something, such as a goroutine for its jobs or a real process. alive ends
// when the worker crashes or its plan is over. Its connections are cut by then. If a job runs on the kit's clients, alive
// also ends for a shutdown in the middle of that job. The connections then stay open until the worker is idle.
func (d Database[DB]) Service(open func(alive context.Context, db DB) Handler) Harness {
	h := d.harness()
	h.OpenHandler = func(_ context.Context, env Env) (Handler, error) {
		db, err := d.open(env)
		if err != nil {
			return nil, err
		}
		return open(cmp.Or(env.Serving, env.Alive), db), nil
	}
	return h
}

// Loop returns a harness for a consume loop beside this database. run is one instance of the loop, and gets connections of its own.
func (d Database[DB]) Loop[E any](name string, l *adapters.Loop, envOf func(adapters.LoopEnv) E, run func(context.Context, E, DB) error) Harness {
	h := d.harness()
	h.Name, h.Loop = name, l
	l.Run = func(ctx context.Context, env adapters.LoopEnv) error {
		db, err := d.open(env.Env)
		if err != nil {
			return err
		}
		return run(ctx, envOf(env), db)
	}
	return h
}

// Relay returns a harness for an outbox relay between this database and the broker of l. run is one instance of the relay.
func (d Database[DB]) Relay[E any](name string, l *adapters.Loop, envOf func(adapters.LoopEnv) E,
	write func(context.Context, E, DB, Event) error, run func(context.Context, E, DB) error,
) Harness {
	l.OpenWriter = func(env adapters.LoopEnv) (adapters.Writer, error) {
		db, err := d.open(env.Env)
		writer := func(ctx context.Context, e Event) error { return write(ctx, envOf(env), db, e) }
		return writer, err
	}
	return d.Loop(name, l, envOf, run)
}

func (d Database[DB]) harness() Harness {
	h := Harness{Data: d.Data, Server: d.Server, Hooks: d.hooks, Prepare: d.Prepare, Drop: d.Drop, Effects: d.Effects, EffectStatement: d.EffectStatement}
	if len(d.Upstreams) > 0 {
		h.Upstream, h.MoreUpstreams = d.Upstreams[0], d.Upstreams[1:]
	}
	return h
}

func (d Database[DB]) open(env Env) (DB, error) {
	return d.Connect(env.Alive, env.Namespace, append([]string{env.Addr}, env.MoreAddrs...))
}

// Two is what a worker has of two databases.
type Two[A, B any] struct {
	First  A
	Second B
}

// Both joins two databases on two servers, such as a Postgres and the Redis beside it. [Message.ApplyTx] writes to the first one
// that has transactions.
func Both[A, B any](a Database[A], b Database[B]) Database[Two[A, B]] {
	both := Database[Two[A, B]]{
		Upstreams: slices.Concat(a.Upstreams, b.Upstreams), Prepare: each(a.Prepare, b.Prepare), Drop: each(a.Drop, b.Drop),
		Effects: a.Effects, EffectStatement: a.EffectStatement, hooks: slices.Concat(a.hooks, b.hooks),
		Connect: func(alive context.Context, namespace string, addrs []string) (two Two[A, B], err error) {
			if two.First, err = a.Connect(alive, namespace, addrs[:len(a.Upstreams)]); err != nil {
				return two, err
			}
			two.Second, err = b.Connect(alive, namespace, addrs[len(a.Upstreams):])
			return two, err
		},
	}
	both.Server, both.Data = a.Server, make([]adapters.Data, len(both.Upstreams))
	copy(both.Data, a.Data)
	copy(both.Data[len(a.Upstreams):], b.Data)
	if len(a.Upstreams) == 0 {
		both.Server = b.Server
	}
	if a.EffectStatement == nil {
		both.Effects, both.EffectStatement = b.Effects, b.EffectStatement
	}
	shared := slices.IndexFunc(b.Upstreams, func(upstream string) bool { return slices.Contains(a.Upstreams, upstream) })
	numbered := a.Data != nil && a.Effects == nil                         // as on Redis
	if shared >= 0 && a.Prepare != nil && b.Prepare != nil && !numbered { // each would create a database with the same name
		both.Prepare = func(context.Context, string) error {
			return fmt.Errorf("scenarios: Both is for two servers, but both databases are on %s: put their tables into one schema", b.Upstreams[shared])
		}
	}
	return both
}

func each(all ...func(ctx context.Context, namespace string) error) func(ctx context.Context, namespace string) error {
	return func(ctx context.Context, namespace string) (err error) {
		for _, do := range all {
			if do != nil {
				err = errors.Join(err, do(ctx, namespace))
			}
		}
		return err
	}
}
