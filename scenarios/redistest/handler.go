// Package redistest brings Redis to the test of a handler, a loop or a store. It finds or starts a server, and gives each
// worker its own client:
//
//	func TestOrders(t *testing.T) {
//		const once = `if redis.call("SET", KEYS[1], 1, "NX", "EX", 86400) then redis.call("INCR", KEYS[2]) end return 1`
//		db := redistest.Database(t).Watch("orders", "GET orders")
//		scenarios.Test(t, db.Handler(func(client *redis.Client) scenarios.Handler {
//			return func(ctx context.Context, m scenarios.Message) error {
//				return client.Eval(ctx, once, []string{"done:" + m.ID, "orders"}).Err()
//			}
//		}))
//	}
//
// The method Store tests a dedup store; see [scenarios.Store].
//
// If your code selects a logical database by itself, the kit ages and restores that one, too, unless another test is using it.
//
// # On an existing server
//
// All commands pass a guard, whichever database your client selects. It lists the test's keys in effectonce:ledger, and refuses
// writes to other keys, also by a script. If another program or test changes a key that your code reads, a violation becomes
// inconclusive. The guard has limits:
//
//   - PUBLISH reaches real subscribers, and a library of FUNCTION LOAD stays. Of a function, the guard sees only the keys that
//     FCALL declares.
//   - EVALSHA works only for a script whose text your client has sent. Drivers send it after NOSCRIPT.
//   - During the test, the guard compares a collection of more than 256 entries mainly by its size. It misses a change that comes
//     while your code writes the same key.
//   - A key of a killed run stays if the next run cannot prove that no other client has used it. It also stays if its fields
//     expire, or if it has more than 5,000 entries.
//   - If the URL's user may not run scripts or write effectonce:*, the ledger is in memory and needs COMMAND. It protects the
//     keys that commands name, but notices no other program, and a killed run's keys stay.
//
// The test borrows an empty logical database that no client has selected. In the cases below, the test instead shares a
// database with your data. Leases then pass in real time, and the kit restores no data.
//
//   - EFFECTONCE_REDIS_DATABASE names the database.
//   - The server has no empty database. The test takes the URL's database.
//   - Your code fails in an empty database, and has looked for a key that the URL's database has.
//   - The URL's user may not run CLIENT LIST or scripts, or may not write effectonce:*.
package redistest

import (
	"context"
	"net/url"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/adapters/backend/redisserver"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

var server = redisserver.Pool()

// Handler is short for [Database] and its method Handler.
func Handler(t testing.TB, open func(*redis.Client) scenarios.Handler) scenarios.Harness {
	t.Helper()
	return Database(t).Handler(open)
}

// Database finds or starts Redis, and gives each worker a go-redis client. The server is the one that EFFECTONCE_REDIS_URL names, a
// private process or a container. Without a server it fails the test.
//
// When a worker ends, its commands fail with [redis.ErrClosed]. The channel of a subscription stays open until your code closes it.
func Database(t testing.TB) scenarios.Database[*redis.Client] {
	t.Helper()
	return newDatabase(t, func(alive context.Context, o *redis.Options, _ *keyCollisions) (*redis.Client, error) {
		o.Dialer = instance.Watch(alive, redis.NewDialer(o))
		return newClient(alive, o), nil
	})
}

// URL is [Database] for code that opens its own client, with any driver. Each worker gets redis://:password@host:port/database.
func URL(t testing.TB) scenarios.Database[string] {
	t.Helper()
	return newDatabase(t, func(_ context.Context, o *redis.Options, _ *keyCollisions) (string, error) {
		u := url.URL{Scheme: "redis", Host: o.Addr, Path: "/" + strconv.Itoa(o.DB)}
		if o.Username != "" || o.Password != "" {
			u.User = url.UserPassword(o.Username, o.Password)
		}
		return u.String(), nil
	})
}

// Addr is [URL] for code that takes only host:port. The address leads to the test's database, whichever one the client selects,
// so code that has the same key in two databases needs [URL].
// It asks for no password, so other users of this machine can reach the server's data while the worker lives.
func Addr(t testing.TB) scenarios.Database[string] {
	t.Helper()
	return newDatabase(t, listenBare)
}

type connector[DB any] func(alive context.Context, o *redis.Options, collisions *keyCollisions) (DB, error)

func newDatabase[DB any](t testing.TB, connect connector[DB]) scenarios.Database[DB] {
	t.Helper()
	s := server.Take(t)
	d, err := newDatabases(t.Context(), s.DSN(), s.Kill != nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, line := range d.logLines {
			t.Log("redistest:", line)
		}
		if err := d.close(); err != nil {
			t.Error(err)
		}
	})
	return scenarios.Database[DB]{
		Upstreams: []string{d.addr}, Prepare: interference.On(s.Version, s.Prepare(d.create)), Drop: s.Drop(d.drop),
		Data:   []adapters.Data{{Age: d.age, Save: d.save, Remember: d.remember, Query: d.query, Table: d.table, Unacknowledged: d.unacknowledged}},
		Server: s.Faults(func() {}), // go-redis notices a closed connection
		Connect: func(alive context.Context, namespace string, addrs []string) (DB, error) {
			instance.OnDatabase(alive, addrs[0], func(number int) { d.noteSelect(alive, namespace, number) })
			return connect(alive, d.optionsOf(namespace, addrs[0]), d.collisionsOf(namespace))
		},
		ForStore: func(db *scenarios.Database[DB], retries int) (adapters.StoreServer, error) {
			return forStore(db, d, s.AllFaults, retries, connect)
		},
	}
}
