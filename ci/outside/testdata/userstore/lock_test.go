package dedup

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/redistest"
	"github.com/redis/go-redis/v9"
)

const lease, window = time.Minute, 24 * time.Hour

var errBusy = errors.New("another worker holds the message")

func claim(ctx context.Context, r *redis.Client, key, value string) (granted bool, err error) {
	old, err := r.SetArgs(ctx, key, value, redis.SetArgs{Mode: "NX", Get: true, TTL: lease}).Result()
	switch {
	case errors.Is(err, redis.Nil):
		return true, nil
	case err != nil, old == "DONE":
		return false, err
	}
	return false, errBusy
}

// This test fails, because Release can delete a successor's claim, or the record that says DONE.
func TestLock(t *testing.T) {
	scenarios.Test(t, redistest.Database(t).Store(func(r *redis.Client) scenarios.Store {
		return scenarios.ByKey{Lease: lease, TTL: window, ErrBusy: errBusy,
			Begin:    func(ctx context.Context, c scenarios.Call) (bool, error) { return claim(ctx, r, c.Key(), "PROCESSING") },
			Complete: func(ctx context.Context, c scenarios.Call) error { return r.Set(ctx, c.Key(), "DONE", window).Err() },
			Release:  func(ctx context.Context, c scenarios.Call) error { return r.Del(ctx, c.Key()).Err() },
		}
	}))
}

// This test passes. Each claim has a token, and each write happens only while the key holds that token.
func TestLockWithToken(t *testing.T) {
	scenarios.Test(t, redistest.Database(t).Store(func(r *redis.Client) scenarios.Store {
		const ifOwner = `return redis.call('GET', KEYS[1]) == ARGV[1] and `
		return scenarios.ByClaim[string]{Lease: lease, TTL: window, ErrBusy: errBusy,
			Begin: func(ctx context.Context, c scenarios.Call) (string, bool, error) {
				token := rand.Text()
				granted, err := claim(ctx, r, c.Key(), token)
				return token, granted, err
			},
			Complete: func(ctx context.Context, c scenarios.Call, token string) error {
				return r.Eval(ctx, ifOwner+`redis.call('SETEX', KEYS[1], ARGV[2], 'DONE')`, []string{c.Key()}, token, window.Seconds()).Err()
			},
			Release: func(ctx context.Context, c scenarios.Call, token string) error {
				return r.Eval(ctx, ifOwner+`redis.call('DEL', KEYS[1])`, []string{c.Key()}, token).Err()
			},
		}
	}))
}
