package adapters

import (
	"context"
	"sync"

	"github.com/effectonce/effectonce/model"
)

// Spaces keeps one value for each namespace. Use it for anything that lives in the test's process: a store, a
// consumer's database, or the ledger of effects. It is safe for concurrent use.
type Spaces[S any] struct {
	open func() S
	mu   sync.Mutex
	of   map[string]S
}

// PerNamespace returns Spaces that call open to make the value of a namespace, the first time it is needed.
func PerNamespace[S any](open func() S) *Spaces[S] {
	return &Spaces[S]{open: open, of: map[string]S{}}
}

// Get returns the value of a namespace.
func (s *Spaces[S]) Get(namespace string) S {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, known := s.of[namespace]
	if !known {
		value = s.open()
		s.of[namespace] = value
	}
	return value
}

// Drop forgets the value of a namespace. Set it as [Harness].Drop.
func (s *Spaces[S]) Drop(_ context.Context, namespace string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.of, namespace)
	return nil
}

// Shared returns a [Harness].Open for a store that lives in the test's process. It calls open once for each namespace,
// and all workers of the namespace share that store. The stores stay in memory until the test ends. If that is too
// much, use [PerNamespace] and its Drop.
func Shared[S model.Store](open func() S) func(context.Context, Env) (model.Store, error) {
	stores := PerNamespace(open)
	return func(_ context.Context, env Env) (model.Store, error) { return stores.Get(env.Namespace), nil }
}
