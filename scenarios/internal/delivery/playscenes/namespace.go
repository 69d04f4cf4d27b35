package playscenes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/chaos/proxy"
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

// OpenProxy puts a proxy in front of a worker's servers, and tells env its addresses. One proxy serves them all, because a plan
// counts their requests together. It is nil if there is no server.
func OpenProxy(h *adapters.Harness, env *adapters.Env) (*proxy.Proxy, error) {
	if h.Upstream == "" {
		return nil, nil
	}
	p, err := proxy.Open(proxy.Options{Name: fmt.Sprintf("w%d", env.Worker), Upstream: h.Upstream})
	if err != nil {
		return nil, err
	}
	env.Addr = p.Addr()
	for _, upstream := range h.MoreUpstreams {
		addr, err := p.AddServer(upstream)
		if err != nil {
			return nil, errors.Join(err, p.Close())
		}
		env.MoreAddrs = append(env.MoreAddrs, addr)
	}
	return p, nil
}

// CommittedEffects reads the effects that the user's transactions have left: the numbers of their deliveries, by message.
func CommittedEffects(ctx context.Context, h *adapters.Harness, namespace string) (map[string][]int, error) {
	if h.Effects == nil {
		return nil, nil
	}
	found := map[string][]int{}
	err := timeout.Call(ctx, func(ctx context.Context) error {
		rows, err := h.Effects(ctx, namespace)
		for _, row := range rows {
			var delivery int
			if _, err := fmt.Sscanf(row.Effect.ID, effectName, &delivery); err == nil { // else no delivery of this run has written it
				found[row.MessageID] = append(found[row.MessageID], delivery)
			}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("scenarios: %s: read the effects: %w", h.Name, err)
	}
	return found, nil
}
