package dedup

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

// Responses is the store of an idempotency middleware: SET NX for the lease, SET for the response, DEL after a failure.
type Responses struct{ Client *redis.Client }

var ErrInFlight = errors.New("dedup: another worker has the request")

const (
	Lease = 30 * time.Second
	TTL   = 24 * time.Hour
)

// Lock claims a key, or returns its stored response.
func (r Responses) Lock(ctx context.Context, key string) (response []byte, locked bool, err error) {
	if locked, err = r.Client.SetNX(ctx, key, "working", Lease).Result(); locked || err != nil {
		return nil, locked, err
	}
	value, err := r.Client.Get(ctx, key).Bytes()
	if err != nil && !errors.Is(err, redis.Nil) {
		return nil, false, err
	}
	response, done := bytes.CutPrefix(value, []byte("done:"))
	if !done {
		return nil, false, ErrInFlight
	}
	return response, false, nil
}

// Save stores the response.
func (r Responses) Save(ctx context.Context, key string, response []byte) error {
	return r.Client.Set(ctx, key, append([]byte("done:"), response...), TTL).Err()
}

// Unlock lets the request be retried.
func (r Responses) Unlock(ctx context.Context, key string) error { return r.Client.Del(ctx, key).Err() }
