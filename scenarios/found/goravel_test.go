package found_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/goravel/framework/cache"
	contract "github.com/goravel/framework/contracts/cache"
	"github.com/goravel/framework/contracts/config"

	"github.com/effectonce/effectonce/scenarios"
)

// noPrefix is a configuration for goravel's memory cache, which reads only the prefix of its keys.
type noPrefix struct{ config.Config }

func (noPrefix) GetString(string, ...string) string { return "" }

func TestGoravelReleasesLockOfSuccessor(t *testing.T) {
	const lease = 30 * time.Second
	mustFind(t, "violated invariant StaleClaimRefused", scenarios.InMemoryWithFakeClock(t, func() scenarios.Store {
		memory := scenarios.Must(cache.NewMemory(noPrefix{}))
		var done sync.Map // a lock does not remember finished work
		return scenarios.ByClaim[contract.Lock]{
			Lease:   lease,
			Forever: true,
			Begin: func(_ context.Context, c scenarios.Call) (contract.Lock, bool, error) {
				lock := memory.Lock(c.Key(), lease)
				if !lock.Get() {
					return nil, false, nil
				}
				_, isDone := done.Load(c.Key())
				return lock, !isDone, nil
			},
			CompleteByKey: func(_ context.Context, c scenarios.Call) error {
				done.Store(c.Key(), true)
				return nil
			},
			Release: func(_ context.Context, _ scenarios.Call, lock contract.Lock) error {
				lock.Release()
				return nil
			},
		}
	}), scenarios.Accept(scenarios.LateWorker, "the test's own DONE record ignores the lock"))
}

func TestGoravelBugShowsWithoutKit(t *testing.T) {
	memory, err := cache.NewMemory(noPrefix{})
	if err != nil {
		t.Fatal(err)
	}
	const lease = 10 * time.Millisecond
	first := memory.Lock("order", lease)
	second := memory.Lock("order", time.Hour)
	third := memory.Lock("order", time.Hour)

	if !first.Get() {
		t.Fatal("the first caller did not get the free lock")
	}
	time.Sleep(2 * lease)
	if !second.Get() {
		t.Fatal("the second caller did not get the expired lock")
	}
	if third.Get() {
		t.Fatal("the third caller got the lock before any release")
	}
	first.Release()
	if !third.Get() {
		t.Error("the second caller's lock has survived the first caller's release")
	}
}
