package scenarios_test

import (
	"context"
	"sync"

	"github.com/effectonce/effectonce/scenarios"
)

// This handler needs no server. It holds a lock while it checks, works and marks, so a duplicate has no effect. The same call
// tests a loop, a relay or a store; the packages below this one have examples.
func ExampleTest() {
	t := testOfExample // in your code, the argument of the test

	var mu sync.Mutex
	done := map[string]bool{}
	handle := func(ctx context.Context, m scenarios.Message) error {
		mu.Lock()
		defer mu.Unlock()
		if done[m.ID] {
			return nil
		}
		if err := m.Apply(ctx); err != nil { // in place of your work
			return err
		}
		done[m.ID] = true
		return nil
	}
	scenarios.Test(t, scenarios.InProcess(func() scenarios.Handler { return handle }), scenarios.OneInstance())
}
