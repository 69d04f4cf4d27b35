package scenarios_test

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/effectonce/effectonce/scenarios"
)

// This file compiles the listings of store_functions.go. TestDocListingsCompile in package ci keeps the two equal.

var errBusy = errors.New("another worker has the message")

type claimStore interface {
	Begin(ctx context.Context, key string, lease time.Duration) (string, bool, error)
	Complete(ctx context.Context, key, token string) error
	Release(ctx context.Context, key, token string) error
	Prune(ctx context.Context, before time.Time) (int, error)
}

func _(store claimStore) scenarios.Store {
	return scenarios.ByClaim[string]{
		ErrBusy: errBusy, // Begin returns it while another worker has the message
		Begin: func(ctx context.Context, c scenarios.Call) (token string, granted bool, err error) {
			return store.Begin(ctx, c.Key(), c.Lease())
		},
		Complete: func(ctx context.Context, c scenarios.Call, token string) error {
			return store.Complete(ctx, c.Key(), token)
		},
		Release: func(ctx context.Context, c scenarios.Call, token string) error {
			return store.Release(ctx, c.Key(), token)
		},
		Prune: func(ctx context.Context, before time.Time) (removed int, err error) {
			return store.Prune(ctx, before)
		},
	}
}

type keyStore interface {
	Begin(ctx context.Context, key string, lease time.Duration) (bool, error)
	Complete(ctx context.Context, key string) error
	Release(ctx context.Context, key string) error
}

func _(store keyStore) scenarios.Store {
	return scenarios.ByKey{
		ErrBusy: errBusy, // Begin returns it while another worker has the message
		Begin: func(ctx context.Context, c scenarios.Call) (granted bool, err error) {
			return store.Begin(ctx, c.Key(), c.Lease())
		},
		Complete: func(ctx context.Context, c scenarios.Call) error {
			return store.Complete(ctx, c.Key())
		},
		Release: func(ctx context.Context, c scenarios.Call) error {
			return store.Release(ctx, c.Key())
		},
		TTL: 24 * time.Hour,
	}
}

type markStore interface {
	Mark(ctx context.Context, key string) (bool, error)
	Release(ctx context.Context, key string) error
}

func _(store markStore) scenarios.Store {
	return scenarios.Marker{
		Mark: func(ctx context.Context, c scenarios.Call) (isNew bool, err error) {
			return store.Mark(ctx, c.Key())
		},
		Release: func(ctx context.Context, c scenarios.Call) error {
			return store.Release(ctx, c.Key())
		},
		TTL: 24 * time.Hour,
	}
}

type inboxStore interface {
	Once(ctx context.Context, key string, work func(*sql.Tx) error) (bool, error)
	Prune(ctx context.Context, before time.Time) (int, error)
}

func _(store inboxStore) scenarios.Store {
	return scenarios.Inbox{
		Once: func(ctx context.Context, c scenarios.Call) (applied bool, err error) {
			return store.Once(ctx, c.Key(), func(tx *sql.Tx) error { return c.ApplyTx(ctx, tx) })
		},
		Prune: func(ctx context.Context, before time.Time) (removed int, err error) {
			return store.Prune(ctx, before)
		},
	}
}

type callMethods interface {
	Key() string          // identifies the message
	Consumer() string     // the first half of a key in two parts
	ID() string           // the second half
	Now() time.Time       // the worker's time
	Lease() time.Duration // how long the claim of a Begin or an Extend lasts

	Fingerprint() string  // a hash of the payload
	Result() []byte       // the handler's response, for a Complete that stores it
	Replay(result []byte) // takes the stored response that Begin has found

	ApplyTx(ctx context.Context, tx any) error // makes the effect in the store's transaction
	Apply(ctx context.Context) error           // makes the effect of a store in memory
	SQL() string                               // the effect as a statement
}

var _ callMethods = scenarios.Call{}
