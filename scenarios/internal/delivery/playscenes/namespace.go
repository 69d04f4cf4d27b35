package playscenes

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// Prepare creates the namespace of a test. The returned function removes it. All messages have ids of their own, so all plans
// run in one namespace.
func Prepare(ctx context.Context, h *adapters.Harness) (namespace string, drop func() error, err error) {
	namespace = namespaces.New(uint64(rand.Uint32()), 1)
	drop = func() error {
		if h.Drop == nil {
			return nil
		}
		return timeout.Call(context.WithoutCancel(ctx), func(ctx context.Context) error { return h.Drop(ctx, namespace) })
	}
	if h.Prepare != nil {
		if err := timeout.Call(ctx, func(ctx context.Context) error { return h.Prepare(ctx, namespace) }); err != nil {
			_ = drop() // a part may exist
			return "", nil, fmt.Errorf("scenarios: %s: prepare: %w", h.Name, err)
		}
	}
	return namespace, drop, nil
}
