package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/effectonce/effectonce/scenarios"
)

var errHeld = errors.New("another worker has the message")

// This store claims a message by its key alone. It cannot refuse a worker that comes back after its lease, so the test has to
// accept that risk.
func ExampleByKey() {
	const window = 24 * time.Hour
	type record struct {
		until time.Time
		done  bool
	}
	harness := scenarios.InMemory(func() scenarios.Store {
		var mu sync.Mutex
		records := map[string]record{}
		return scenarios.ByKey{
			TTL:     window,
			ErrBusy: errHeld,
			Begin: func(_ context.Context, c scenarios.Call) (bool, error) {
				mu.Lock()
				defer mu.Unlock()
				switch old := records[c.Key()]; {
				case !c.Now().Before(old.until):
					records[c.Key()] = record{until: c.Now().Add(c.Lease())}
					return true, nil
				case old.done:
					return false, nil
				}
				return false, errHeld
			},
			Complete: func(_ context.Context, c scenarios.Call) error {
				mu.Lock()
				defer mu.Unlock()
				records[c.Key()] = record{until: c.Now().Add(window), done: true}
				return nil
			},
		}
	})
	risk := scenarios.Accept(scenarios.LateWorker, "handlers time out long before their lease ends")

	// In a test, write scenarios.Test(t, harness, risk). The other options make this example quick and repeatable.
	report, err := scenarios.Explore(context.Background(), harness, risk,
		scenarios.Only(scenarios.Stepped), scenarios.Plans(300), scenarios.Seed(1))
	fmt.Println(report.Verdict, err)
	// Output: pass <nil>
}

// Each claim of this store has a new token, so Complete can refuse a worker whose message was taken over.
func ExampleByClaim() {
	type record struct {
		token      int
		leaseUntil time.Time
		done       bool
	}
	harness := scenarios.InMemory(func() scenarios.Store {
		var mu sync.Mutex
		records := map[string]record{}
		return scenarios.ByClaim[int]{
			Forever: true,
			ErrBusy: errHeld,
			Begin: func(_ context.Context, c scenarios.Call) (int, bool, error) {
				mu.Lock()
				defer mu.Unlock()
				old := records[c.Key()]
				if old.done {
					return 0, false, nil
				}
				if c.Now().Before(old.leaseUntil) {
					return 0, false, errHeld
				}
				token := old.token + 1
				records[c.Key()] = record{token: token, leaseUntil: c.Now().Add(c.Lease())}
				return token, true, nil
			},
			Complete: func(_ context.Context, c scenarios.Call, token int) error {
				mu.Lock()
				defer mu.Unlock()
				if records[c.Key()].token != token {
					return errors.New("another worker has taken the message over")
				}
				records[c.Key()] = record{token: token, done: true}
				return nil
			},
		}
	})

	// In a test, write scenarios.Test(t, harness). The other options make this example quick and repeatable.
	report, err := scenarios.Explore(context.Background(), harness,
		scenarios.Only(scenarios.Stepped), scenarios.Plans(300), scenarios.Seed(1))
	fmt.Println(report.Verdict, err)
	// Output: pass <nil>
}

// One call checks and marks the message, and the work follows. A crash between the two loses the message, so the test has to
// accept that risk.
func ExampleMarker() {
	harness := scenarios.InMemory(func() scenarios.Store {
		var marks sync.Map
		return scenarios.Marker{
			Forever: true,
			Mark: func(_ context.Context, c scenarios.Call) (bool, error) {
				_, seen := marks.LoadOrStore(c.Key(), true)
				return !seen, nil
			},
		}
	})
	risk := scenarios.Accept(scenarios.CrashBlocksMessage, "a lost notification is better than a second one")

	// In a test, write scenarios.Test(t, harness, risk). The other options make this example quick and repeatable.
	report, err := scenarios.Explore(context.Background(), harness, risk,
		scenarios.Only(scenarios.Stepped), scenarios.Plans(300), scenarios.Seed(1))
	fmt.Println(report.Verdict, err)
	// Output: pass <nil>
}

// An inbox records the message together with its effect. Here a mutex joins the two. On a database, a transaction does that, and
// Once calls c.ApplyTx.
func ExampleInbox() {
	harness := scenarios.InMemory(func() scenarios.Store {
		var mu sync.Mutex
		done := map[string]bool{}
		return scenarios.Inbox{
			Forever: true,
			Once: func(ctx context.Context, c scenarios.Call) (bool, error) {
				mu.Lock()
				defer mu.Unlock()
				if done[c.Key()] {
					return false, nil
				}
				if err := c.Apply(ctx); err != nil { // in place of the handler's work
					return false, err
				}
				done[c.Key()] = true
				return true, nil
			},
		}
	})

	// In a test, write scenarios.Test(t, harness). The other options make this example quick and repeatable.
	report, err := scenarios.Explore(context.Background(), harness,
		scenarios.Only(scenarios.Stepped), scenarios.Plans(300), scenarios.Seed(1))
	fmt.Println(report.Verdict, err)
	// Output: pass <nil>
}
