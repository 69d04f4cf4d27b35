package redistest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// A job queue reads its subscription until its own shutdown is over, and takes a closed channel for a message.
func TestSubscriptionOutlivesItsWorker(t *testing.T) {
	var client *redis.Client
	h := redistest.Handler(t, func(rdb *redis.Client) scenarios.Handler {
		client = rdb
		return func(context.Context, scenarios.Message) error { return nil }
	})
	const namespace = "eo_subscriber"
	if err := h.Prepare(t.Context(), namespace); err != nil {
		t.Fatal(err)
	}
	defer h.Drop(t.Context(), namespace)
	alive, crash := context.WithCancel(t.Context())
	defer crash()
	if _, err := h.OpenHandler(alive, adapters.Env{Alive: alive, Namespace: namespace, Addr: h.Upstream}); err != nil {
		t.Fatal(err)
	}
	subscription := client.Subscribe(t.Context(), "cancel")
	defer subscription.Close()
	messages := subscription.Channel()

	crash()
	if err := client.Ping(t.Context()).Err(); !errors.Is(err, redis.ErrClosed) {
		t.Errorf("a command of the ended worker returned %v", err)
	}
	select {
	case <-messages:
		t.Error("the subscription has ended")
	case <-time.After(time.Second):
	}
}
