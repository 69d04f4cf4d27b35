package adapters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/model"
)

// StoreServer is what a [Database] needs for [Database.Store]. The packages pgtest, mariadbtest and redistest fill it in.
type StoreServer struct {
	// Control and Settled are the fields of [Harness]. They are optional.
	Control func(ctx context.Context, addr string) error
	Settled func(ctx context.Context, namespace string) error
	// Shared reports whether a namespace sees the keys of others. Its keys then get a prefix. Nil means never.
	Shared func(namespace string) bool
	// Size counts the rows of each table, or the entries of each key that does not expire. It is optional.
	Size func(ctx context.Context, namespace string) (map[string]int, error)
	// Precision is that of the server's times.
	Precision time.Duration
	// Gaps say what a pass on this server does not check.
	Gaps []string
	_    struct{}
}

// Retries lets the driver of a [Database.Store] repeat a request n times, as it may in production. Without it the driver's retries
// are off. Only the client of redistest.Database has this setting.
func (d Database[DB]) Retries(n int) Database[DB] {
	d.retries = n
	return d
}

// Store returns a harness for a dedup store or an inbox on this database. open makes the store of one worker, and names its
// functions. It is called several times, because each worker has connections of its own.
//
// Store first makes a few calls, to find out which clock decides, which keys the store refuses, and other facts of the Contract.
// If the functions cannot be tested, the harness returns that error when it is opened.
func (d Database[DB]) Store(open func(DB) Store) Harness {
	var server StoreServer
	var err error
	switch {
	case open == nil:
		err = errors.New("Database.Store needs a function that opens the store")
	case len(d.Upstreams) != 1 || d.Connect == nil:
		err = errors.New("Database.Store needs a database on one server; test a store on two servers in its handler")
	case len(d.hooks) > 0:
		err = errors.New("Database.Store judges the store's answers, so leave out Watch, Seed and their like")
	case d.retries < 0:
		err = fmt.Errorf("Database.Retries is negative: %d", d.retries)
	case d.ForStore != nil:
		server, err = d.ForStore(&d, d.retries)
	}
	if err != nil {
		return unusable(err)
	}
	p := &plug{
		Harness:   Harness{Upstream: d.Upstreams[0], Data: d.Data, Prepare: d.Prepare, Drop: d.Drop, Server: d.Server, Control: server.Control, Settled: server.Settled},
		statement: d.EffectStatement, rows: d.Effects, shared: server.Shared, size: server.Size, precision: server.Precision, gaps: server.Gaps,
		open: func(env Env) (*functions, error) {
			db, err := d.open(env)
			if err != nil {
				return nil, err
			}
			return functionsOf(func() Store { return open(db) })
		},
	}
	return p.harness()
}

// InMemory is [Database.Store] for a store in the test's process. open makes a new, empty store each time. All workers of a plan
// share it.
func InMemory(open func() Store) Harness {
	if open == nil {
		return unusable(errors.New("InMemory needs a function that makes the store"))
	}
	return inMemory(open, nil)
}

// inMemory has one store for each namespace. Without clocks, the stores live in real time.
func inMemory(open func() Store, clocks *Spaces[FakeClock]) Harness {
	var stores sync.Map
	p := &plug{}
	if clocks != nil {
		p.FakeClock = clocks.Get
	}
	p.open = func(env Env) (*functions, error) {
		once, _ := stores.LoadOrStore(env.Namespace, sync.OnceValues(func() (f *functions, err error) {
			onClock(context.Background(), p.clockOf(env.Namespace), func(context.Context) { f, err = functionsOf(open) })
			return f, err
		}))
		return once.(func() (*functions, error))()
	}
	p.Drop = func(ctx context.Context, namespace string) error {
		var f *functions
		if once, opened := stores.LoadAndDelete(namespace); opened {
			f, _ = once.(func() (*functions, error))() // Open has returned the error
		}
		clock := p.clockOf(namespace)
		if f != nil {
			onClock(ctx, clock, func(context.Context) { f.end() })
		}
		if clock == nil {
			return nil
		}
		clock.Stop(f)
		return clocks.Drop(ctx, namespace)
	}
	return p.harness()
}

func unusable(err error) Harness {
	return Harness{Open: func(context.Context, Env) (model.Store, error) { return nil, err }}
}

// functionsOf returns the error of a panic, too, because that is how scenarios.Must reports one.
func functionsOf(open func() Store) (_ *functions, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the function that opens the store panicked: %v", p)
		}
	}()
	s := open()
	if s == nil {
		return nil, errors.New("the function that opens the store returned nil; return a ByKey, a ByClaim or an Inbox")
	}
	f, err := s.functions()
	if err != nil {
		f.end()
		return nil, err
	}
	return f, nil
}

// plug completes a harness for the functions of a store.
type plug struct {
	Harness
	open      func(Env) (*functions, error)
	statement func(namespace, messageID, effectID string) string
	rows      func(ctx context.Context, namespace string) ([]model.Applied, error)
	shared    func(namespace string) bool
	size      func(ctx context.Context, namespace string) (map[string]int, error)
	precision time.Duration
	gaps      []string
}

func (p *plug) harness() Harness {
	o, err := p.observe()
	if err != nil {
		return unusable(err)
	}
	h, spaces := p.Harness, PerNamespace(func() *space { return new(space) })
	h.Contract, h.Drop = o.facts, each(p.Drop, spaces.Drop)
	h.Prepare = each(p.Prepare, func(_ context.Context, namespace string) error {
		spaces.Get(namespace).ledger.statement = p.statementIn(namespace)
		return nil
	})
	open := func(env Env) (storeOrInbox, error) {
		f, err := p.open(env)
		opened := &handle{f, &o.observed, spaces.Get(env.Namespace), p.prefixIn(env.Namespace), p.Upstream == ""}
		if clock := p.clockOf(env.Namespace); clock != nil {
			return clockedHandle{opened, clock}, err
		}
		return opened, err
	}
	if o.isInbox {
		h.OpenInbox = func(_ context.Context, env Env) (model.Inbox, error) { return orNil[model.Inbox](open(env)) }
	} else {
		h.Open = func(_ context.Context, env Env) (model.Store, error) { return orNil[model.Store](open(env)) }
	}
	if o.isInbox || o.commits || o.commitsByKey {
		h.Effects = func(ctx context.Context, namespace string) (rows []model.Applied, err error) {
			if p.rows != nil {
				if rows, err = p.rows(ctx, namespace); err != nil {
					return nil, err
				}
			}
			return spaces.Get(namespace).ledger.with(rows)
		}
	}
	return h
}

type storeOrInbox interface {
	model.Store
	model.Inbox
}

// clockOf returns nil for a store in real time.
func (p *plug) clockOf(namespace string) FakeClock {
	if p.FakeClock == nil {
		return nil
	}
	return p.FakeClock(namespace)
}

func orNil[S any](s S, err error) (none S, _ error) {
	if err != nil {
		return none, err
	}
	return s, nil
}

func (p *plug) statementIn(namespace string) func(number string) string {
	if p.statement == nil {
		return nil
	}
	return func(number string) string { return p.statement(namespace, "store", number) }
}

func (p *plug) prefixIn(namespace string) string {
	if p.shared != nil && p.shared(namespace) {
		return namespace + "."
	}
	return ""
}

// observeTimeout allows for a migration on a busy machine.
const observeTimeout = 2 * time.Minute

// observe opens the store in a namespace of its own, without a proxy.
func (p *plug) observe() (_ *observer, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), observeTimeout)
	namespace := namespaces.New(uint64(rand.Uint32()), 0)
	defer func() {
		cancel()
		ending, cancel := context.WithTimeout(context.Background(), observeTimeout)
		defer cancel()
		if clock := p.clockOf(namespace); err != nil && clock != nil && clock.IsStuck() {
			return // the store could not be closed
		}
		err = cmp.Or(err, each(p.Drop)(ending, namespace))
	}()
	if err := each(p.Prepare)(ctx, namespace); err != nil {
		return nil, err
	}
	open := func() (*functions, error) { return p.open(Env{Alive: ctx, Namespace: namespace, Addr: p.Upstream}) }
	f, err := open()
	if err != nil {
		return nil, err
	}
	o := &observer{functions: f, ledger: &ledger{statement: p.statementIn(namespace)}, prefix: p.prefixIn(namespace), reopen: open, isInMemory: p.Upstream == ""}
	if p.size != nil {
		o.size = func() (map[string]int, error) { return p.size(ctx, namespace) }
	}
	if len(p.Data) == 1 && p.Data[0].Age != nil {
		o.age = func(by time.Duration) error { return p.Data[0].Age(ctx, namespace, by) }
	}
	o.facts, o.gaps = f.statedContract(p.precision), p.gaps[:len(p.gaps):len(p.gaps)]
	o.facts.SharedNamespace = o.facts.SharedNamespace || o.prefix != "" && f.prune != nil
	if p.Upstream != "" {
		defer f.end()
	}
	if clock := p.clockOf(namespace); clock != nil {
		return o, o.observeOn(ctx, clock)
	}
	return o, guarded(ctx, o.observe)
}

// guarded returns an error if the store panics or hangs.
func guarded(ctx context.Context, calls func(context.Context) error) error {
	done := make(chan error, 1)
	go func() {
		err := errors.New("a function of the store ended its goroutine, as t.Fatal does; return an error instead")
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("the store panicked in its first calls: %v\n%s", p, debug.Stack())
			}
			done <- err
		}()
		err = calls(ctx)
	}()
	select {
	case err := <-done:
		return cmp.Or(err, ctx.Err())
	case <-ctx.Done():
		return fmt.Errorf("one of the store's first calls has not returned after %v", observeTimeout)
	}
}
