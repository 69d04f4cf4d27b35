package orders

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/scenarios"
)

// LOST: the message is dropped after some attempts, and is in no dead-letter table.
func TestAttemptsThenDropped(t *testing.T) {
	withRedis(t, func(ctx context.Context, rdb *redis.Client, m scenarios.Message) error {
		if spent, err := Spent(ctx, rdb, m.ID); err != nil || spent {
			return err
		}
		return handleOnce(ctx, Dedup{rdb, scenarios.Lease}, m.ID, m)
	})
}

// LOST: two ids can begin with the same characters, above all if they begin with the time.
func TestShortID(t *testing.T) {
	withRedis(t, func(ctx context.Context, rdb *redis.Client, m scenarios.Message) error {
		return handleOnce(ctx, Dedup{rdb, scenarios.Lease}, m.ID[:8], m)
	})
}

// LOST: TxFailedErr says that another worker was faster, and not that it has done the work.
func TestLostRaceIsDone(t *testing.T) {
	withRedis(t, func(ctx context.Context, rdb *redis.Client, m scenarios.Message) error {
		done := false
		err := rdb.Watch(ctx, func(tx *redis.Tx) error {
			state, err := tx.Get(ctx, m.ID).Result()
			if done = state == "done"; done || err != nil && err != redis.Nil {
				return err
			}
			if state != "" {
				return ErrBusy
			}
			_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, m.ID, "working", scenarios.Lease).Err() })
			return err
		}, m.ID)
		if err == redis.TxFailedErr || done {
			return nil
		}
		if err != nil {
			return err
		}
		if err := m.Apply(ctx); err != nil {
			return err
		}
		return rdb.Set(context.WithoutCancel(ctx), m.ID, "done", 24*time.Hour).Err()
	})
}

func handleOnce(ctx context.Context, dedup Dedup, id string, m scenarios.Message) error {
	if mine, err := dedup.Claim(ctx, id); err != nil || !mine {
		return err
	}
	if err := m.Apply(ctx); err != nil {
		return err
	}
	return dedup.Done(ctx, id)
}
