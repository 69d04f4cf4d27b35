package orders

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/scenarios"
)

// LOST: the mark comes before the work and outlives its failure.
func TestRedisMarkForADay(t *testing.T) {
	withRedis(t, func(ctx context.Context, rdb *redis.Client, m scenarios.Message) error {
		if first, err := rdb.SetNX(ctx, m.ID, "", 24*time.Hour).Result(); err != nil || !first {
			return err
		}
		return m.Apply(ctx)
	})
}

// DOUBLED: two workers can both ask before one of them marks.
func TestRedisAskThenMark(t *testing.T) {
	withRedis(t, func(ctx context.Context, rdb *redis.Client, m scenarios.Message) error {
		if n, err := rdb.Exists(ctx, m.ID).Result(); err != nil || n > 0 {
			return err
		}
		if err := m.Apply(ctx); err != nil {
			return err
		}
		return rdb.Set(ctx, m.ID, "", 24*time.Hour).Err()
	})
}

// STUCK: if the second command is lost, the claim never ends.
func TestRedisExpireAfterSetNX(t *testing.T) {
	withRedis(t, func(ctx context.Context, rdb *redis.Client, m scenarios.Message) error {
		dedup := Dedup{rdb, 0}
		if mine, err := dedup.Claim(ctx, m.ID); err != nil || !mine {
			return err
		}
		if err := rdb.PExpire(ctx, m.ID, scenarios.Lease).Err(); err != nil {
			return err
		}
		if err := m.Apply(ctx); err != nil {
			return err
		}
		return dedup.Done(ctx, m.ID)
	})
}

// DOUBLED: KeepTTL keeps the lease of the claim, so Redis forgets the message when that is over.
func TestRedisDoneKeepsLease(t *testing.T) {
	withRedis(t, func(ctx context.Context, rdb *redis.Client, m scenarios.Message) error {
		if mine, err := (Dedup{rdb, scenarios.Lease}).Claim(ctx, m.ID); err != nil || !mine {
			return err
		}
		if err := m.Apply(ctx); err != nil {
			return err
		}
		return rdb.Set(context.WithoutCancel(ctx), m.ID, "done", redis.KeepTTL).Err()
	})
}

// DOUBLED: GET and SET are two steps, and another worker can claim the message between them.
func TestRedisGetThenSet(t *testing.T) {
	withRedis(t, func(ctx context.Context, rdb *redis.Client, m scenarios.Message) error {
		switch state, err := rdb.Get(ctx, m.ID).Result(); {
		case err != nil && err != redis.Nil:
			return err
		case state == "done":
			return nil
		case state != "":
			return ErrBusy
		}
		if err := rdb.Set(ctx, m.ID, "working", scenarios.Lease).Err(); err != nil {
			return err
		}
		if err := m.Apply(ctx); err != nil {
			return err
		}
		return Dedup{RDB: rdb}.Done(ctx, m.ID)
	})
}

// DOUBLED: Done can fail, and nobody reads its error.
func TestRedisDoneUnchecked(t *testing.T) {
	withRedis(t, func(ctx context.Context, rdb *redis.Client, m scenarios.Message) error {
		dedup := Dedup{rdb, scenarios.Lease}
		if mine, err := dedup.Claim(ctx, m.ID); err != nil || !mine {
			return err
		}
		if err := m.Apply(ctx); err != nil {
			return err
		}
		dedup.Done(ctx, m.ID)
		return nil
	})
}
