package target

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
)

// WithoutStore returns the target without its store, for consumers that remember nothing. It saves the store's
// connections, but keeps the external system that receives the effects.
func (t Target) WithoutStore() Target {
	bare := &adapters.Harness{Name: t.Name, Open: func(context.Context, adapters.Env) (model.Store, error) { return noStore{}, nil }}
	if t.ExternalSystem != nil {
		bare.ExternalSystem, bare.Effects, bare.Prepare, bare.Drop = t.ExternalSystem, t.Effects, t.Prepare, t.Drop
	}
	return Target{Harness: bare}
}

// noStore takes the place of a store that is never called.
type noStore struct{}

var errNoStore = errors.New("there is no store")

func (noStore) Begin(context.Context, string, string, time.Time, time.Duration) (model.Record, bool, error) {
	return model.Record{}, false, errNoStore
}

func (noStore) Complete(context.Context, string, string, time.Time) error { return errNoStore }

func (noStore) Prune(context.Context, time.Time) (int, error) { return 0, errNoStore }
