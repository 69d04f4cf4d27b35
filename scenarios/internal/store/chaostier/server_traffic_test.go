package chaostier_test

import (
	"context"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// batchConsumer is right, and empties a queue in few rounds.
type batchConsumer struct {
	store *redis.Store
	now   func() time.Time
}

func (c batchConsumer) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	loop, err := consume.New(c.store, m.Consumer, consume.Options{Now: c.now})
	if err != nil {
		return model.ResultInFlight, err
	}
	result, err := loop.DeliverEffect(ctx, m.ID, func(context.Context, consume.Claim) (model.Effect, error) { return m.Effect, m.Effect.Err(ctx) })
	if err != nil {
		return model.ResultInFlight, nil // the broker delivers it again
	}
	return result, nil
}

func (c batchConsumer) DeliverBatch(ctx context.Context, batch []model.Message) (results []model.Result, _ error) {
	for _, m := range batch {
		result, err := c.Deliver(ctx, m)
		if err != nil {
			return nil, err
		}
		results = append(results, result)
	}
	return results, nil
}

func (c batchConsumer) Close() error { return c.store.Close() }

// Redis answers for a moment after it is told to stop, so only the calls of a later round meet the fault for certain.
func TestEachRestartMeetsACall(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	h := servers.Redis(t)
	if h.Server.Stop == nil {
		t.Skip("this server cannot be stopped")
	}
	open := h.Open
	h.Open = nil
	h.OpenConsumer = func(ctx context.Context, env scenarios.Env) (scenarios.Consumer, error) {
		store, err := open(ctx, env)
		if err != nil {
			return nil, err
		}
		return batchConsumer{store.(*redis.Store), env.Now}, nil
	}
	restarts := []scenarios.Option{scenarios.Only(scenarios.Chaos), scenarios.Classes(scenarios.ClassServerRestart)}
	r := testharness.Explore(t, h, append(restarts, scenarios.Seed(1), scenarios.Plans(40), scenarios.Budget(5*time.Minute))...)
	if c := cellsOf(r)["own server-restart"]; r.Verdict != checker.Pass || c.Plans < 8 || c.Faults != c.Plans {
		t.Errorf("%d of %d restarts met a call\n%s", c.Faults, c.Plans, r.Explain())
	}
}
