package scenarios_test

import (
	"context"
	"fmt"
	"sync"

	"github.com/effectonce/effectonce/scenarios"
)

// This handler needs no server. It holds a lock while it checks, works and marks, so a duplicate has no effect.
func ExampleInProcess() {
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
	harness := scenarios.InProcess(func() scenarios.Handler { return handle })

	// In a test, write scenarios.Test(t, harness, scenarios.OneInstance()). The other option keeps this example quick.
	report, err := scenarios.Explore(context.Background(), harness, scenarios.OneInstance(), scenarios.Only(scenarios.Handwritten))
	fmt.Println(report.Verdict, err)
	// Output: pass <nil>
}
