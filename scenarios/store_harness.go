package scenarios

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
	"github.com/effectonce/effectonce/scenarios/internal/store/storehandle"
	"github.com/effectonce/effectonce/scenarios/internal/store/storeprobe"
)

// Retries lets the driver of a [Database.Store] repeat a request n times, as it may in production. Without it the driver's retries
// are off. Only the client of redistest.Database has this setting.
func (d Database[DB]) Retries(n int) Database[DB] {
	d.retries = n
	return d
}

// Store returns a harness for a dedup store or an inbox on this database. open makes the store of one worker, and names its
// functions.
//
// If the functions cannot be tested, the harness returns that error when it is opened.
func (d Database[DB]) Store(open func(DB) Store) Harness {
	var server adapters.StoreServer
	var err error
	switch {
	case open == nil:
		err = errors.New("Database.Store needs a function that opens the store")
	case len(d.Upstreams) > 1, d.Connect == nil, len(d.Upstreams) == 0 && d.ForStore == nil:
		err = errors.New("Database.Store needs a database on one server; test a store on two servers in its handler, or with scenarios.Idempotent")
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
	b := &harnessBuilder{
		Harness: Harness{
			Upstream: cmp.Or(d.Upstreams...),
			File:     server.File,
			Data:     d.Data,
			Prepare:  d.Prepare,
			Drop:     d.Drop,
			Server:   d.Server,
			Control:  server.Control,
			Settled:  server.Settled,
		},
		statement: d.EffectStatement,
		rows:      d.Effects,
		server:    server,
		open: func(env Env) (*storefuncs.Functions, error) {
			db, err := d.open(env)
			if err != nil {
				return nil, err
			}
			return functionsOf(func() Store { return open(db) })
		},
	}
	if b.isInMemory() {
		b.shareStores()
	}
	return b.harness()
}

// InMemory is [Database.Store] for a store in the test's process. open makes a new, empty store each time. All workers of a plan
// share it.
func InMemory(open func() Store) Harness {
	if open == nil {
		return unusable(errors.New("InMemory needs a function that makes the store"))
	}
	return inMemory(open, nil)
}

func inMemory(open func() Store, clocks *Spaces[adapters.FakeClock]) Harness {
	b := &harnessBuilder{open: func(Env) (*storefuncs.Functions, error) { return functionsOf(open) }}
	if clocks != nil {
		b.FakeClock = clocks.Get
		b.Drop = clocks.Drop
	}
	b.shareStores()
	return b.harness()
}

func (b *harnessBuilder) shareStores() {
	type openOnce = func() (*storefuncs.Functions, error)
	var stores sync.Map // of openOnce, by namespace
	open := b.open
	b.open = func(env Env) (*storefuncs.Functions, error) {
		openOnClock := func() (f *storefuncs.Functions, err error) {
			onClock(context.Background(), b.clockOf(env.Namespace), func(context.Context) { f, err = open(env) })
			return f, err
		}
		once, _ := stores.LoadOrStore(env.Namespace, sync.OnceValues(openOnClock))
		return once.(openOnce)()
	}
	closeStore := func(ctx context.Context, namespace string) error {
		var f *storefuncs.Functions
		if once, opened := stores.LoadAndDelete(namespace); opened {
			f, _ = once.(openOnce)() // Open has returned the error
		}
		clock := b.clockOf(namespace)
		if f != nil {
			onClock(ctx, clock, func(context.Context) { f.CloseStore() })
		}
		if clock != nil {
			clock.Stop(f)
		}
		return nil
	}
	b.Drop = each(closeStore, b.Drop)
}

func unusable(err error) Harness {
	return Harness{Open: func(context.Context, Env) (model.Store, error) { return nil, err }}
}

// functionsOf opens a store. It turns a panic into an error, because scenarios.Must reports errors by panicking.
func functionsOf(open func() Store) (_ *storefuncs.Functions, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the function that opens the store panicked: %v", p)
		}
	}()
	s := open()
	if s == nil {
		return nil, errors.New("the function that opens the store returned nil; return a ByKey, a ByClaim, a Marker or an Inbox")
	}
	f, err := s.functions()
	if err != nil {
		f.CloseStore()
		return nil, err
	}
	return f, nil
}

type harnessBuilder struct {
	Harness
	open      func(Env) (*storefuncs.Functions, error)
	statement func(namespace, messageID, effectID string) string
	rows      func(ctx context.Context, namespace string) ([]model.Applied, error)
	server    adapters.StoreServer
}

func (b *harnessBuilder) harness() Harness {
	o, err := b.observe()
	if err != nil {
		return unusable(err)
	}
	states := PerNamespace(func() *storehandle.NamespaceState { return new(storehandle.NamespaceState) })
	h := b.Harness
	h.Contract = o.Facts
	if o.MovesText != nil {
		h.Data = slices.Clone(h.Data)
		h.Data[0].Age = func(ctx context.Context, namespace string, by time.Duration) error {
			return b.server.AgeTexts(ctx, namespace, by, o.MovesText)
		}
	}
	h.Drop = each(b.Drop, states.Drop)
	h.Prepare = each(b.Prepare, func(_ context.Context, namespace string) error {
		states.Get(namespace).Ledger.Statement = b.statementIn(namespace)
		return nil
	})
	open := func(env Env) (storehandle.StoreOrInbox, error) {
		f, err := b.open(env)
		w := storehandle.Worker{
			State:  states.Get(env.Namespace),
			Prefix: b.prefixIn(env.Namespace),
			Shared: b.isInMemory(),
			Clock:  b.clockOf(env.Namespace),
		}
		return storehandle.New(f, o, w), err
	}
	if o.IsInbox {
		h.OpenInbox = func(_ context.Context, env Env) (model.Inbox, error) { return nilOnError[model.Inbox](open(env)) }
	} else {
		h.Open = func(_ context.Context, env Env) (model.Store, error) { return nilOnError[model.Store](open(env)) }
	}
	if o.IsInbox || o.Commits || o.ByKeyEffect == storeprobe.EffectInTransaction {
		h.Effects = func(ctx context.Context, namespace string) (rows []model.Applied, err error) {
			if b.rows != nil {
				if rows, err = b.rows(ctx, namespace); err != nil {
					return nil, err
				}
			}
			return states.Get(namespace).Ledger.Effects(rows)
		}
	}
	return h
}

func (b *harnessBuilder) isInMemory() bool { return b.Upstream == "" }

func (b *harnessBuilder) clockOf(namespace string) adapters.FakeClock {
	if b.FakeClock == nil {
		return nil
	}
	return b.FakeClock(namespace)
}

func nilOnError[S any](s S, err error) (none S, _ error) {
	if err != nil {
		return none, err
	}
	return s, nil
}

func (b *harnessBuilder) statementIn(namespace string) func(number string) string {
	if b.statement == nil {
		return nil
	}
	return func(number string) string { return b.statement(namespace, "store", number) }
}

func (b *harnessBuilder) prefixIn(namespace string) string {
	if b.server.Shared != nil && b.server.Shared(namespace) {
		return namespace + "."
	}
	return ""
}

func (b *harnessBuilder) observe() (_ *storeprobe.Observed, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), storeprobe.ObserveTimeout)
	namespace := namespaces.New(uint64(rand.Uint32()), 0)
	defer func() {
		cancel()
		clock := b.clockOf(namespace)
		if err != nil && clock != nil && clock.IsStuck() {
			return // Drop would have to close the store on that clock
		}
		dropCtx, cancelDrop := context.WithTimeout(context.Background(), storeprobe.ObserveTimeout)
		defer cancelDrop()
		dropErr := each(b.Drop)(dropCtx, namespace)
		if err == nil {
			err = dropErr
		}
	}()
	if err := each(b.Prepare)(ctx, namespace); err != nil {
		return nil, err
	}
	open := func() (*storefuncs.Functions, error) {
		return b.open(Env{Alive: ctx, Namespace: namespace, Addr: b.Upstream})
	}
	f, err := open()
	if err != nil {
		return nil, err
	}
	if !b.isInMemory() { // Drop closes a store in memory
		defer f.CloseStore()
	}
	return storeprobe.Observe(ctx, b.subject(ctx, namespace, f, open))
}

func (b *harnessBuilder) subject(ctx context.Context, namespace string, f *storefuncs.Functions, reopen func() (*storefuncs.Functions, error)) storeprobe.Subject {
	s := storeprobe.Subject{
		Functions:  f,
		Reopen:     reopen,
		Prefix:     b.prefixIn(namespace),
		IsInMemory: b.isInMemory(),
		Clock:      b.clockOf(namespace),
		Statement:  b.statementIn(namespace),
		Precision:  b.server.Precision,
		Gaps:       b.server.Gaps,
	}
	if b.Settled != nil && b.statement != nil {
		s.Settled = func(ctx context.Context) error { return b.Settled(ctx, namespace) }
	}
	if b.server.Size != nil {
		s.Size = func() (map[string]int, error) { return b.server.Size(ctx, namespace) }
	}
	if len(b.Data) == 1 && b.Data[0].Checksums != nil && b.Data[0].Table != nil {
		s.Values = func() (map[string]int, error) { return countValues(ctx, b.Data[0], namespace) }
	}
	if len(b.Data) == 1 && b.Data[0].Age != nil {
		s.Age = func(by time.Duration) error { return b.Data[0].Age(ctx, namespace, by) }
	}
	if b.server.AgeTexts != nil {
		s.AgeTexts = func(by time.Duration, moves func(place string) bool) error {
			return b.server.AgeTexts(ctx, namespace, by, moves)
		}
	}
	return s
}

func countValues(ctx context.Context, data adapters.Data, namespace string) (map[string]int, error) {
	tables, err := data.Checksums(ctx, namespace)
	if err != nil {
		return nil, err
	}
	counts := map[string]int{}
	for name := range tables {
		rows, err := data.Table(ctx, namespace, name)
		if err != nil {
			return nil, err
		}
		for _, value := range slices.Concat(rows.Values...) {
			counts[value]++
		}
	}
	return counts, nil
}
