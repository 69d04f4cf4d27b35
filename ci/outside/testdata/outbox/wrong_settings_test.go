package shop

import (
	"context"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/rabbittest"
)

// MISSING: by default the publisher waits for no confirm, so the forwarder passes an event that the broker has refused.
func TestForwarderWithoutConfirms(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, forwarding(t, false), scenarios.RecoversWithin(3*time.Second))
}

// LOST: the queue has no dead-letter exchange.
func TestSubscriberWithoutRequeue(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, rabbittest.Loop(t, func(ctx context.Context, env rabbittest.Env) error {
		config := amqp.NewDurableQueueConfig(env.URL)
		config.Consume.NoRequeueOnNack = true
		return Subscribe(ctx, config, env.Queue, env.Apply)
	}), scenarios.AtLeastOnce())
}
