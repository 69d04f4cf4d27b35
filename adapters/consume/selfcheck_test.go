package consume_test

import (
	"context"
	"errors"
	"testing"

	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

func TestSelfCheck(t *testing.T) {
	testlevel.Long(t, "it runs a whole test for each planted bug")
	spaces := scenarios.PerNamespace(func() *memory.Space { return memory.New(memory.Options{}) })
	scenarios.SelfCheck(t, scenarios.Harness{
		Name: "consumer on memory", Contract: memory.Contract(), Drop: spaces.Drop,
		OpenConsumer: func(_ context.Context, env scenarios.Env) (scenarios.Consumer, error) {
			return selfChecked{spaces.Get(env.Namespace).Open(), env}, nil
		},
		Effects: func(_ context.Context, namespace string) ([]model.Applied, error) {
			return spaces.Get(namespace).Effects(), nil
		},
	})
}

type selfChecked struct {
	*memory.Handle // its Prune is the consumer's
	env            scenarios.Env
}

func (c selfChecked) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	loop, err := consume.New(c.Handle, m.Consumer, consume.Options{Now: c.env.Now})
	if err != nil {
		return model.ResultInFlight, err
	}
	result, err := loop.DeliverEffect(ctx, m.ID, func(context.Context, consume.Claim) (model.Effect, error) { return m.Effect, nil })
	if errors.Is(err, consume.ErrInFlight) {
		return model.ResultInFlight, nil
	}
	return result, err
}
