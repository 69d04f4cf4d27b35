package dedup

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

// Redis stores each message in one key. The key holds the claim's token until the lease ends. After completion it holds DONE
// until the dedup window ends.
type Redis struct {
	client     *redis.Client
	lease, ttl time.Duration
}

var (
	ErrInFlight  = errors.New("dedup: another worker has the message")
	ErrProcessed = errors.New("dedup: the message was processed")
)

func NewRedis(client *redis.Client, lease, ttl time.Duration) *Redis {
	return &Redis{client, lease, ttl}
}

var (
	acquire = redis.NewScript(`redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) return redis.call('GET', KEYS[1])`)
	commit  = redis.NewScript(`
		if redis.call('GET', KEYS[1]) ~= ARGV[1] then return redis.error_reply('LATE the claim is not current any more') end
		return redis.call('SET', KEYS[1], 'done', 'PX', ARGV[2])`)
	abort = redis.NewScript(`
		if redis.call('GET', KEYS[1]) ~= ARGV[1] then return redis.error_reply('LATE the claim is not current any more') end
		return redis.call('DEL', KEYS[1])`)
)

// Acquire claims a message until the lease ends by the server's clock.
func (r *Redis) Acquire(ctx context.Context, key string) (token string, err error) {
	token = rand.Text()
	switch holds, err := acquire.Run(ctx, r.client, []string{key}, token, r.lease.Milliseconds()).Text(); {
	case err != nil:
		return "", err
	case holds == "done":
		return "", ErrProcessed
	case holds != token:
		return "", ErrInFlight
	}
	return token, nil
}

// Commit makes a message DONE if the claim is current.
func (r *Redis) Commit(ctx context.Context, key, token string) error {
	return commit.Run(ctx, r.client, []string{key}, token, r.ttl.Milliseconds()).Err()
}

// Abort gives a current claim back.
func (r *Redis) Abort(ctx context.Context, key, token string) error {
	return abort.Run(ctx, r.client, []string{key}, token).Err()
}
