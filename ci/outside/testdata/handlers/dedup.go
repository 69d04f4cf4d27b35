package orders

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"
)

// Dedup claims messages in Redis.
type Dedup struct {
	RDB   *redis.Client
	Lease time.Duration
}

// Claim reports false if the message is done.
func (d Dedup) Claim(ctx context.Context, id string) (bool, error) {
	first, err := d.RDB.SetNX(ctx, id, "working", d.Lease).Result()
	if first || err != nil {
		return first, err
	}
	state, err := d.RDB.Get(ctx, id).Result()
	if err == redis.Nil || err == nil && state != "done" {
		return false, ErrBusy
	}
	return false, err
}

// Done remembers the message for a day.
func (d Dedup) Done(ctx context.Context, id string) error {
	return d.RDB.Set(context.WithoutCancel(ctx), id, "done", 24*time.Hour).Err()
}

// Spent counts an attempt, and reports whether there were too many.
func Spent(ctx context.Context, rdb *redis.Client, id string) (bool, error) {
	attempts, err := rdb.Incr(ctx, "attempts:"+id).Result()
	return attempts > 5, err
}

// Claims names the worker in each claim, so that a worker recognises its own.
type Claims struct {
	RDB    *redis.Client
	Worker string
	Lease  time.Duration
}

// Take claims a message that has no owner. Otherwise it returns the owner: a worker, or "done".
func (c Claims) Take(ctx context.Context, id string) (owner string, err error) {
	if first, err := c.RDB.SetNX(ctx, id, c.Worker, c.Lease).Result(); first || err != nil {
		return "", err
	}
	return c.RDB.Get(ctx, id).Result()
}

// Finish remembers a message for a day. If its work has failed, Finish gives the claim back.
func (c Claims) Finish(ctx context.Context, id string, failed error) error {
	if failed != nil {
		c.RDB.Del(context.WithoutCancel(ctx), id)
		return failed
	}
	return c.RDB.Set(context.WithoutCancel(ctx), id, "done", 24*time.Hour).Err()
}
