package redistest_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

func wantInScenes(t *testing.T, h scenarios.Harness, titles, outcome string, opts ...scenarios.Option) {
	t.Helper()
	r, err := testharness.Run(t, h, append(opts, testharness.OnlyScenes(titles))...)
	testharness.WantOutcome(t, outcome, r, err)
}

func TestOnlyTransientErrorsAreInjected(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	d := redistest.Database(t).Watch("order", "HGET order:$1 state")
	for dropsAt, outcome := range map[string]string{"unknown command": "pass", "OOM": "LOST"} {
		h := d.Handler(func(rdb *redis.Client) scenarios.Handler {
			return func(ctx context.Context, m scenarios.Message) error {
				err := rdb.HSet(ctx, "order:"+m.ID, "state", "paid").Err()
				if redis.HasErrorPrefix(err, dropsAt) {
					return nil
				}
				return err
			}
		})
		wantInScenes(t, h, "the server failed", outcome)
	}
}

func TestServerCrashLosesScripts(t *testing.T) {
	testlevel.Long(t, "it injects faults on a real server")
	script := redis.NewScript(`if redis.call('SET', KEYS[1], 'yes', 'NX') then redis.call('INCR', KEYS[2]) end return 0`)
	d := redistest.Database(t).Watch("count", "GET count:$1")
	if d.Server.Kill == nil {
		t.Skip("a crash needs a private server")
	}
	for outcome, reloads := range map[string]bool{"pass": true, "NEVER ENDS … NOSCRIPT": false} {
		h := d.Handler(func(rdb *redis.Client) scenarios.Handler {
			var loaded atomic.Bool
			return func(ctx context.Context, m scenarios.Message) error {
				keys := []string{"done:" + m.ID, "count:" + m.ID}
				if !loaded.Load() {
					if err := script.Load(ctx, rdb).Err(); err != nil {
						return err
					}
					loaded.Store(true)
				}
				err := script.EvalSha(ctx, rdb, keys).Err()
				if reloads && redis.HasErrorPrefix(err, "NOSCRIPT") {
					return script.Eval(ctx, rdb, keys).Err()
				}
				return err
			}
		})
		wantInScenes(t, h, "the server crashed", outcome, scenarios.HandlerLease(scenarios.Lease))
	}
}

func TestLeftOutCrashIsNotBlamedOnServer(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	d := redistest.Database(t).Watch("order", "HGET order:$1 state")
	if d.Server.Kill == nil {
		t.Skip("a crash needs a private server")
	}
	h := d.Handler(func(rdb *redis.Client) scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error {
			return rdb.HSet(ctx, "order:"+m.ID, "state", "paid").Err()
		}
	})
	wantInScenes(t, h, "the server failed", "pass … a crash of the server, because its scene did not run")
}
