package dedup

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

// ErrHeld tells the caller to try again later, because the other worker may still fail.
var ErrHeld = errors.New("another worker holds the key")

// After its lease, the key may be free, or have another owner.
const (
	dropClaim = `return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0`
	saveDone  = `return (redis.call('GET', KEYS[1]) or ARGV[1]) == ARGV[1] and redis.call('SETEX', KEYS[1], 86400, 'DONE') or 0`
)

// DoOnce runs the work once for each key, and remembers that for a day.
func DoOnce(ctx context.Context, rdb *redis.Client, key string, work func(context.Context) error) error {
	token := rand.Text()
	held, err := rdb.SetArgs(ctx, key, token, redis.SetArgs{Mode: "NX", Get: true, TTL: time.Minute}).Result()
	switch {
	case errors.Is(err, redis.Nil), held == token: // go-redis may have sent the claim twice
	case err != nil:
		return err
	case held == "DONE":
		return nil
	default:
		return ErrHeld
	}

	afterwards := context.WithoutCancel(ctx) // a shutdown must stop neither the release nor the save
	if err := work(ctx); err != nil {
		rdb.Eval(afterwards, dropClaim, []string{key}, token) // if this fails, the lease frees the key
		return err
	}
	return rdb.Eval(afterwards, saveDone, []string{key}, token).Err()
}
