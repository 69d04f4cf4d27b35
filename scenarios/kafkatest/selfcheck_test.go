package kafkatest_test

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

func stopAtError(err error) error { return err }

func TestSelfCheckOfLoop(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	scenarios.SelfCheck(t, kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		return consume(ctx, env, stopAtError)
	}), scenarios.AtLeastOnce())
}

// This loop remembers its messages, so that it must not repeat an effect either.
func TestSelfCheckOfLoopThatRemembers(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	var working, done sync.Map // by message, because all loops of the self-check share them
	scenarios.SelfCheck(t, kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		return consumeWith(ctx, env, func(ctx context.Context, value []byte) error {
			m := env.Message(value)
			if _, isTaken := working.LoadOrStore(m.ID, true); isTaken {
				return errors.New("another consumer works")
			}
			defer working.Delete(m.ID)
			if _, isDone := done.Load(m.ID); isDone {
				return nil
			}
			if err := m.Apply(ctx); err != nil {
				return err
			}
			done.Store(m.ID, true)
			return nil
		}, stopAtError)
	}))
}
