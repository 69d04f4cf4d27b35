package found_test

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gogf/gf/v2/os/gcache"

	"github.com/effectonce/effectonce/scenarios"
)

func TestGfKeyIsNewToTwoCallers(t *testing.T) {
	needTwoCores(t)
	const window = 24 * time.Hour
	mustFind(t, "DOUBLED: When two workers race", scenarios.InMemoryWithFakeClock(t, func() scenarios.Store {
		cache := gcache.New()
		return scenarios.Marker{
			TTL:   window,
			Close: func() { _ = cache.Close(context.Background()) },
			Mark: func(ctx context.Context, c scenarios.Call) (bool, error) {
				return cache.SetIfNotExist(ctx, c.Key(), true, window)
			},
		}
	}), scenarios.Complete(), scenarios.Accept(scenarios.CrashBlocksMessage, "a mark has no lease"))
}

func TestGfBugShowsWithoutKit(t *testing.T) {
	needTwoCores(t)
	cache := gcache.New()
	defer cache.Close(t.Context())
	const keys, callers = 2_000_000, 4
	for key := range keys {
		var winners atomic.Int32
		var calls sync.WaitGroup
		for range callers {
			calls.Go(func() {
				isNew, err := cache.SetIfNotExist(t.Context(), key, true, time.Hour)
				if isNew && err == nil {
					winners.Add(1)
				}
			})
		}
		calls.Wait()
		if winners.Load() > 1 {
			t.Logf("key %d was new to %d callers", key, winners.Load())
			return
		}
	}
	t.Errorf("each of %d keys was new to only one caller", keys)
}

func needTwoCores(t *testing.T) {
	t.Helper()
	if min(runtime.NumCPU(), runtime.GOMAXPROCS(0)) < 2 {
		t.Skip("this race needs two cores")
	}
}
