package redistest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// A token that holds a time must not age with the lease.
func TestTokenWithTimeKeepsTimesOfProduction(t *testing.T) {
	testlevel.CI(t, "it runs the handwritten plans of two stores")
	const lease, window = 30 * time.Second, 24 * time.Hour
	for realLease, want := range map[time.Duration]checker.Verdict{lease: checker.Pass, lease / 2: checker.Violated} {
		h := redistest.Database(t).Store(func(r *redis.Client) scenarios.Store {
			return scenarios.ByClaim[string]{Lease: lease, TTL: window,
				Begin: func(ctx context.Context, c scenarios.Call) (string, bool, error) {
					token := fmt.Sprint("worker-", time.Now().UnixNano())
					granted, err := r.SetNX(ctx, c.Key(), token, realLease).Result()
					return token, granted, err
				},
				Complete: func(ctx context.Context, c scenarios.Call, token string) error {
					const ifOwner = `return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('SETEX', KEYS[1], ARGV[2], 'DONE')`
					return r.Eval(ctx, ifOwner, []string{c.Key()}, token, window.Seconds()).Err()
				},
			}
		})
		r, err := scenarios.Explore(t.Context(), h, testharness.BareRefusal, scenarios.Only(scenarios.Handwritten), func(c *config.Config) { c.StopsAtFirst = true })
		if err != nil || r.Verdict != want {
			t.Errorf("a lease of %v: want %s, got %v:\n%s", realLease, want, err, r.Explain())
		}
	}
}
