// Package redisguard stands between a test and an existing Redis, behind the fault proxies. A handler chooses its own keys and may
// choose its own logical database, so the guard keeps a ledger of the keys that the test has created:
//
//   - It refuses a write to any other key, also from a script, and each command that changes the whole server.
//   - It notices if another program deletes or changes one of the test's keys, and takes the verdict back.
//   - It deletes the test's keys at the end, and those of killed runs at the start, unless another program may use them.
package redisguard

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/chaos/shortage"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

// Guard serves one test.
type Guard struct {
	// Kept names the keys of killed runs that Open has left, for the test's log.
	Kept []string

	options  *redis.Options // of the server's URL
	home     *redis.Client
	onServer onServer
	ledger   ledger
	code     string     // see prelude
	popping  sync.Mutex // see connection.pop
	scripts  sync.Map   // texts, by their hash
	listener net.Listener
	end      context.CancelFunc
	serving  sync.WaitGroup

	using  sync.RWMutex // is locked while the test joins or leaves a database
	joined map[int]*redis.Client

	mu     sync.Mutex
	visits map[string]visit // by namespace
	chosen bool             // all namespaces share the database db
	db     int
}

// visit is one namespace.
type visit struct {
	db       int
	borrowed bool
	witness  *interference.Witness
}

// Open starts a guard for the server, and removes what killed runs left there.
func Open(ctx context.Context, server *redis.Options) (_ *Guard, err error) {
	test := namespaces.New(uint64(rand.Uint32()), 0)
	g := &Guard{
		options: server, db: server.DB, onServer: newOnServer(test, server.DB), code: codeOnOneLine(),
		joined: map[int]*redis.Client{}, visits: map[string]visit{},
	}
	g.home = g.newClient(server.DB)
	if g.ledger, err = g.chooseLedger(ctx); err == nil {
		g.listener, err = net.Listen("tcp", "127.0.0.1:0")
	}
	if err != nil {
		return nil, errors.Join(err, g.home.Close())
	}
	ctx, g.end = context.WithCancel(context.WithoutCancel(ctx))
	g.serving.Go(func() {
		for {
			client, err := g.listener.Accept()
			if err != nil {
				shortage.Note(err)
				return
			}
			g.serving.Go(func() { g.serve(ctx, client) })
		}
	})
	return g, nil
}

// chooseLedger tries the one on the server.
func (g *Guard) chooseLedger(ctx context.Context) (ledger, error) {
	err := g.onServer.join(ctx, g.home)
	if isRefusal(err) {
		return newInMemory(ctx, g.home)
	} else if err == nil {
		_, err = g.onServer.leave(ctx, g.home, false)
	}
	if err != nil {
		return nil, err
	}
	return g.onServer, g.removeKilledRuns(ctx)
}

func isRefusal(err error) bool {
	_, is := errors.AsType[redis.Error](err)
	return is
}

func (g *Guard) confinesScripts() bool {
	_, does := g.ledger.(onServer)
	return does
}

func (g *Guard) newClient(db int) *redis.Client {
	o := g.options
	return redis.NewClient(&redis.Options{
		Addr: o.Addr, Username: o.Username, Password: o.Password, DB: db, Protocol: 2, MaxRetries: -1,
	})
}

// Addr is the address for all clients of the test. They log in as at the server.
func (g *Guard) Addr() string { return g.listener.Addr().String() }

// Choose makes all later namespaces share a database, which may hold other keys.
func (g *Guard) Choose(db int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.chosen, g.db = true, db
}

// Enter returns the database of a new namespace. If whyShared is empty, it is borrowed: it was empty, and no other namespace gets it.
// The run in ctx hears of trouble until [Guard.Leave].
func (g *Guard) Enter(ctx context.Context, namespace string) (db int, whyShared string, err error) {
	g.using.Lock()
	defer g.using.Unlock()
	g.mu.Lock()
	v, chosen := visit{db: g.db, witness: interference.Of(ctx)}, g.chosen
	g.mu.Unlock()
	if chosen {
		whyShared = "it may hold keys that the code needs"
	} else if !g.confinesScripts() {
		whyShared = "the server's user may not run the kit's scripts"
	} else if db, err := g.onServer.borrow(ctx, g.home); err == nil {
		v.db, v.borrowed, g.joined[db] = db, true, g.newClient(db)
	} else if isRefusal(err) || errors.Is(err, errNoSpareDatabase) {
		whyShared = err.Error()
	} else {
		return 0, "", err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.visits[namespace] = v
	return v.db, whyShared, nil
}

// isBorrowed needs g.mu.
func (g *Guard) isBorrowed(db int) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(g.visits)), func(v visit) bool { return v.borrowed && v.db == db })
}

// Leave deletes the keys in a borrowed database. After the last namespace it deletes the test's keys in all databases.
func (g *Guard) Leave(ctx context.Context, namespace string) (err error) {
	g.using.Lock()
	defer g.using.Unlock()
	g.mu.Lock()
	v, entered := g.visits[namespace]
	last := len(g.visits) == 1
	g.mu.Unlock()
	if entered && last {
		err = g.leaveAll(ctx)
	} else if v.borrowed {
		err = g.leave(ctx, v.db)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.visits, namespace)
	return err
}

// leaveAll also looks into databases that only a script may have selected. The caller has locked g.using.
func (g *Guard) leaveAll(ctx context.Context) (err error) {
	all := slices.Concat(g.usedDatabases(ctx), slices.Collect(maps.Keys(g.joined)))
	slices.Sort(all)
	for _, db := range slices.Compact(all) {
		err = errors.Join(err, g.leave(ctx, db))
	}
	return err
}

func (g *Guard) leave(ctx context.Context, db int) error {
	client, joined := g.joined[db]
	if delete(g.joined, db); !joined {
		client = g.newClient(db)
	}
	notes, err := g.ledger.leave(ctx, client, joined)
	g.tell(db, notes...)
	return errors.Join(err, client.Close())
}

// Close ends all connections, and deletes what they have written since the last [Guard.Leave].
func (g *Guard) Close(ctx context.Context) error {
	err := g.listener.Close()
	g.end()
	g.serving.Wait()
	if len(g.joined) > 0 {
		err = errors.Join(err, g.leaveAll(ctx))
	}
	return errors.Join(err, g.home.Close())
}

func (g *Guard) admit(ctx context.Context, db int, commands []Command) (all []admission, err error) {
	err = g.useJoined(ctx, db, func(client *redis.Client) (notes []note, err error) {
		all, notes, err = g.ledger.admit(ctx, client, commands)
		return notes, err
	})
	return all, err
}

// useJoined joins the database first, if the test has not.
func (g *Guard) useJoined(ctx context.Context, db int, call func(*redis.Client) ([]note, error)) (err error) {
	for done := false; !done && err == nil; {
		if done, err = g.use(db, call); !done {
			err = g.join(ctx, db)
		}
	}
	if err != nil && ctx.Err() == nil {
		g.tell(db, note{failed, err.Error()})
	}
	return err
}

func (g *Guard) settle(ctx context.Context, db int, keys []string) {
	if _, err := g.use(db, func(client *redis.Client) ([]note, error) { return g.ledger.settle(ctx, client, keys) }); err != nil {
		g.tell(db, note{failed, err.Error()})
	}
}

// use calls the ledger, unless the test has not joined the database.
func (g *Guard) use(db int, call func(*redis.Client) ([]note, error)) (joined bool, err error) {
	g.using.RLock()
	defer g.using.RUnlock()
	client, joined := g.joined[db]
	if joined {
		var notes []note
		notes, err = call(client)
		g.tell(db, notes...)
	}
	return joined, err
}

func (g *Guard) join(ctx context.Context, db int) error {
	g.using.Lock()
	defer g.using.Unlock()
	if g.joined[db] != nil {
		return nil
	}
	client := g.newClient(db)
	if err := g.ledger.join(ctx, client); err != nil {
		return errors.Join(fmt.Errorf("begin the ledger: %w", err), client.Close())
	}
	g.joined[db] = client
	return nil
}
