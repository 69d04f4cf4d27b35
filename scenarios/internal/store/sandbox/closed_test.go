package sandbox_test

import (
	"context"
	"sync"
	"testing"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// closable is a handle that reports its end.
type closable struct {
	*memory.Handle
	close func()
}

func (c closable) Close() { c.close() }

// A crash leaves the worker's handle open. It is closed after its namespace was dropped, because the connections of crashed
// workers would add up in a long run.
func TestCrashedHandlesAreClosedAfterDrop(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	spaces := scenarios.PerNamespace(func() *memory.Space { return memory.New(memory.Options{}) })
	var mu sync.Mutex
	opened, closed, afterDrop, dropped := 0, 0, 0, map[string]bool{}
	h := testharness.Memory()
	h.Open = func(_ context.Context, env scenarios.Env) (model.Store, error) {
		mu.Lock()
		defer mu.Unlock()
		opened++
		return closable{spaces.Get(env.Namespace).Open(), func() {
			mu.Lock()
			defer mu.Unlock()
			if closed++; dropped[env.Namespace] {
				afterDrop++
			}
		}}, nil
	}
	h.Effects = func(_ context.Context, namespace string) ([]model.Applied, error) {
		return spaces.Get(namespace).Effects(), nil
	}
	h.Drop = func(ctx context.Context, namespace string) error {
		mu.Lock()
		defer mu.Unlock()
		dropped[namespace] = true
		return spaces.Drop(ctx, namespace)
	}
	testharness.Explore(t, h, scenarios.Plans(50), scenarios.Without(scenarios.Handwritten))
	if opened != closed || afterDrop == 0 || afterDrop == closed {
		t.Errorf("%d handles were opened and %d closed, %d of them after the drop", opened, closed, afterDrop)
	}
}
