package orders

import (
	"context"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// STUCK: Consume returns at each rebalance, and nothing calls it again.
func TestSaramaConsumesOnce(t *testing.T) {
	t.Parallel()
	scenarios.Test(t, kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		g, err := sarama.NewConsumerGroup(env.Brokers, env.Group, nil)
		if err != nil {
			return err
		}
		defer g.Close()
		err = g.Consume(ctx, []string{env.Topic}, Claims{func(ctx context.Context, value []byte) error {
			for env.Apply(ctx, value) != nil && ctx.Err() == nil {
				time.Sleep(10 * time.Millisecond)
			}
			return ctx.Err()
		}})
		<-ctx.Done()
		return err
	}), scenarios.AtLeastOnce(), scenarios.RecoversWithin(5*time.Second))
}
