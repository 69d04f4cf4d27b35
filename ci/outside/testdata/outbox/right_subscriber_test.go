package shop

import (
	"context"
	"testing"

	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/rabbittest"
)

func TestSubscriber(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, rabbittest.Loop(t, func(ctx context.Context, env rabbittest.Env) error {
		return Subscribe(ctx, amqp.NewDurableQueueConfig(env.URL), env.Queue, env.Apply)
	}), scenarios.AtLeastOnce())
}
