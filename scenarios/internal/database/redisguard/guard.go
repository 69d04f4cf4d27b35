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

	options   *redis.Options // of the server's URL
	home      *redis.Client  // for the database of that URL
	onServer  onServer
	ledger    ledger     // onServer, unless the server refuses it
	code      string     // see prelude
	poppingMu sync.Mutex // see connection.tryPop
	scripts   sync.Map   // texts, by their hash
	listener  net.Listener
	cancel    context.CancelFunc // ends all connections
	serving   sync.WaitGroup

	joinedMu sync.RWMutex          // is locked for writing while the test joins or leaves a database
	joined   map[int]*redis.Client // the databases in which the test has a ledger

	mu     sync.Mutex
	visits map[string]visit // by namespace
	chosen bool             // all namespaces share the database db
	db     int
}

// visit is the use of a database by one namespace, from Enter to Leave.
type visit struct {
	db       int
	borrowed bool
	witness  *interference.Witness
}

// Open starts a guard for the server, and removes what killed runs left there.
func Open(ctx context.Context, server *redis.Options) (_ *Guard, err error) {
	test := namespaces.New(uint64(rand.Uint32()), 0)
	g := &Guard{
		options:  server,
		db:       server.DB,
		onServer: newOnServer(test, server.DB),
		code:     codeOnOneLine(),
		joined:   map[int]*redis.Client{},
		visits:   map[string]visit{},
	}
	g.home = g.newClient(server.DB)
	g.ledger, err = g.chooseLedger(ctx)
	if err != nil {
		return nil, errors.Join(err, g.home.Close())
	}
	g.listener, err = net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, errors.Join(err, g.home.Close())
	}
	ctx, g.cancel = context.WithCancel(context.WithoutCancel(ctx))
	g.serving.Go(func() { g.accept(ctx) })
	return g, nil
}

func (g *Guard) accept(ctx context.Context) {
	for client := range shortage.Clients(g.listener) {
		g.serving.Go(func() { g.serve(ctx, client) })
	}
}

// chooseLedger tries the ledger on the server. If the server refuses it, the ledger is kept in memory.
func (g *Guard) chooseLedger(ctx context.Context) (ledger, error) {
	err := g.onServer.join(ctx, g.home)
	if isRefusal(err) {
		return newInMemory(ctx, g.home)
	}
	if err != nil {
		return nil, err
	}
	if _, err := g.onServer.leave(ctx, g.home, false); err != nil {
		return nil, err
	}
	return g.onServer, g.removeKilledRuns(ctx)
}

// isRefusal reports whether the error is a reply of the server, and not a failure of the connection.
func isRefusal(err error) bool {
	_, ok := errors.AsType[redis.Error](err)
	return ok
}

func (g *Guard) confinesScripts() bool {
	_, ok := g.ledger.(onServer)
	return ok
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
	g.chosen = true
	g.db = db
}

// Enter returns the database of a new namespace. If whyShared is empty, the database is borrowed: it was empty, and no other
// namespace gets it. Until [Guard.Leave], the guard reports to the run in ctx what the ledger notices.
func (g *Guard) Enter(ctx context.Context, namespace string) (db int, whyShared string, err error) {
	g.joinedMu.Lock()
	defer g.joinedMu.Unlock()
	g.mu.Lock()
	v := visit{db: g.db, witness: interference.Of(ctx)}
	chosen := g.chosen
	g.mu.Unlock()
	switch {
	case chosen:
		whyShared = "it may hold keys that the code needs"
	case !g.confinesScripts():
		whyShared = "the server's user may not run the kit's scripts"
	default:
		spare, err := g.onServer.borrow(ctx, g.home)
		switch {
		case err == nil:
			v.db = spare
			v.borrowed = true
			g.joined[spare] = g.newClient(spare)
		case isRefusal(err), errors.Is(err, errNoSpareDatabase):
			whyShared = err.Error()
		default:
			return 0, "", err
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.visits[namespace] = v
	return v.db, whyShared, nil
}

// isBorrowed reports whether a namespace has the database to itself. The caller holds g.mu.
func (g *Guard) isBorrowed(db int) bool {
	for _, v := range g.visits {
		if v.borrowed && v.db == db {
			return true
		}
	}
	return false
}

// Leave deletes the keys in a borrowed database. After the last namespace it deletes the test's keys in all databases.
func (g *Guard) Leave(ctx context.Context, namespace string) (err error) {
	g.joinedMu.Lock()
	defer g.joinedMu.Unlock()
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

// leaveAll also looks into databases that only a script may have selected. The caller has locked g.joinedMu.
func (g *Guard) leaveAll(ctx context.Context) (err error) {
	databases := slices.Concat(g.usedDatabases(ctx), slices.Collect(maps.Keys(g.joined)))
	slices.Sort(databases)
	for _, db := range slices.Compact(databases) {
		err = errors.Join(err, g.leave(ctx, db))
	}
	return err
}

func (g *Guard) leave(ctx context.Context, db int) error {
	client, joined := g.joined[db]
	delete(g.joined, db)
	if !joined {
		client = g.newClient(db)
	}
	notes, err := g.ledger.leave(ctx, client, joined)
	g.tell(db, notes...)
	return errors.Join(err, client.Close())
}

// Close ends all connections, and deletes what they have written since the last [Guard.Leave].
func (g *Guard) Close(ctx context.Context) error {
	err := g.listener.Close()
	g.cancel()
	g.serving.Wait()
	if len(g.joined) > 0 {
		err = errors.Join(err, g.leaveAll(ctx))
	}
	return errors.Join(err, g.home.Close())
}

func (g *Guard) admit(ctx context.Context, db int, commands []Command) (admissions []admission, err error) {
	err = g.joinAndUse(ctx, db, func(client *redis.Client) (notes []note, err error) {
		admissions, notes, err = g.ledger.admit(ctx, client, commands)
		return notes, err
	})
	return admissions, err
}

// joinAndUse is useIfJoined, but it joins the database first if necessary. It also reports an error to the runs.
func (g *Guard) joinAndUse(ctx context.Context, db int, call func(*redis.Client) ([]note, error)) (err error) {
	for err == nil { // a Leave may come between the join and the call
		var joined bool
		joined, err = g.useIfJoined(db, call)
		if joined {
			break
		}
		err = g.join(ctx, db)
	}
	if err != nil && ctx.Err() == nil {
		g.tell(db, note{failed, err.Error()})
	}
	return err
}

func (g *Guard) settle(ctx context.Context, db int, keys []string) {
	_, err := g.useIfJoined(db, func(client *redis.Client) ([]note, error) { return g.ledger.settle(ctx, client, keys) })
	if err != nil {
		g.tell(db, note{failed, err.Error()})
	}
}

// useIfJoined runs a call of the ledger and passes its notes on. It does nothing if the test has not joined the database.
func (g *Guard) useIfJoined(db int, call func(*redis.Client) ([]note, error)) (joined bool, err error) {
	g.joinedMu.RLock()
	defer g.joinedMu.RUnlock()
	client, joined := g.joined[db]
	if !joined {
		return false, nil
	}
	notes, err := call(client)
	g.tell(db, notes...)
	return true, err
}

func (g *Guard) join(ctx context.Context, db int) error {
	g.joinedMu.Lock()
	defer g.joinedMu.Unlock()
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
