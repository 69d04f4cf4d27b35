package scenarios_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

// These tests check a whole consumer: package consume over each store, where the store commits the effect together with
// the DONE record.

func TestConsumerOnMemory(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, consumerHarness(memoryHarness()), complete(scenarios.Require("BatchConsumer", "Pruner"))...)
}

func TestConsumerOnRedis(t *testing.T) {
	t.Parallel()
	h := consumerHarness(redisHarness(testservers.StartRedis(t)))
	scenarios.Test(t, h, complete(scenarios.Require("BatchConsumer", "Pruner"))...)
}

func TestConsumerOnPostgres(t *testing.T) {
	t.Parallel()
	h := consumerHarness(postgresHarness(t, testservers.StartPostgres(t)))
	scenarios.Test(t, h, complete(scenarios.Require("BatchConsumer", "Pruner"))...)
}

func consumerHarness(h scenarios.Harness) scenarios.Harness {
	open := h.Open
	h.Name, h.Open = "consumer on "+h.Name, nil
	h.OpenConsumer = func(ctx context.Context, env scenarios.Env) (scenarios.Consumer, error) {
		store, err := open(ctx, env)
		if err != nil {
			return nil, err
		}
		return &consumer{store, env.Now}, nil
	}
	return h
}

type consumer struct {
	store model.Store
	now   func() time.Time
}

func (c *consumer) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	loop, err := consume.New(c.store, m.Consumer, consume.Options{Now: c.now})
	if err != nil {
		return model.ResultInFlight, err
	}
	result, err := loop.DeliverEffect(ctx, m.ID, func(context.Context, consume.Claim) (model.Effect, error) { return m.Effect, m.Effect.Err(ctx) })
	if errors.Is(err, consume.ErrInFlight) {
		return model.ResultInFlight, nil
	}
	return result, err
}

// DeliverBatch handles the messages of one poll. An error of one message does not affect the others.
func (c *consumer) DeliverBatch(ctx context.Context, batch []model.Message) ([]model.Result, error) {
	results := make([]model.Result, len(batch))
	for i, m := range batch {
		result, err := c.Deliver(ctx, m)
		if err != nil {
			result = model.ResultInFlight // the broker delivers it again
		}
		results[i] = result
	}
	return results, nil
}

func (c *consumer) Prune(ctx context.Context, before time.Time) (int, error) {
	return c.store.Prune(ctx, before)
}

func (c *consumer) Close() error {
	switch s := c.store.(type) {
	case interface{ Close() error }:
		return s.Close()
	case interface{ Close() }:
		s.Close()
	}
	return nil
}
