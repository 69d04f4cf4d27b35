package found_test

import (
	"context"
	"crypto/rand"
	"sync"
	"testing"
	"time"

	"github.com/centrifugal/centrifuge"

	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// publisher publishes each message once. The consumer is the channel, and the message's id is the idempotency key.
type publisher struct {
	node      *centrifuge.Node
	mu        sync.Mutex
	published []model.Applied
}

func (p *publisher) ApplyOnce(_ context.Context, channel, id string, _ time.Time, effect model.Effect) (bool, error) {
	r, err := p.node.Publish(channel, []byte(effect.ID), centrifuge.WithIdempotencyKey(id), centrifuge.WithHistory(10, time.Minute))
	if err != nil || r.Suppressed {
		return false, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.published = append(p.published, model.Applied{Consumer: channel, MessageID: id, Effect: effect})
	return true, nil
}

// Prune does nothing, because centrifuge forgets keys by itself.
func (*publisher) Prune(context.Context, time.Time) (int, error) { return 0, nil }

// publish tests a centrifuge node. prepare runs before the node starts.
func publish(prepare func(*centrifuge.Node) error) scenarios.Harness {
	spaces := scenarios.PerNamespace(func() *publisher {
		node := scenarios.Must(centrifuge.New(centrifuge.Config{}))
		scenarios.Must(node, prepare(node))
		return &publisher{node: scenarios.Must(node, node.Run())}
	})
	return scenarios.Harness{
		Contract: model.Contract{
			Clock: model.ServerClock, Retention: model.ByItself, Window: 5 * time.Minute, Redelivery: time.Minute, NoLease: true,
		},
		OpenInbox: func(_ context.Context, env scenarios.Env) (model.Inbox, error) { return spaces.Get(env.Namespace), nil },
		Effects: func(_ context.Context, namespace string) ([]model.Applied, error) {
			return spaces.Get(namespace).published, nil
		},
	}
}

func TestCentrifugeMemoryBrokerMixesChannels(t *testing.T) {
	t.Parallel()
	mustFind(t, "KeysIndependent", publish(func(*centrifuge.Node) error { return nil }), scenarios.Only(scenarios.Handwritten)) // the memory broker is the default
}

func TestCentrifugeRedisBrokerMixesChannels(t *testing.T) {
	t.Parallel()
	server := redistest.Database(t)
	name := namespaces.New(1, 1) // without one, a parallel test may crash the server
	if err := server.Prepare(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := server.Drop(context.Background(), name); err != nil {
			t.Error(err)
		}
	})
	o := scenarios.Must(server.Connect(t.Context(), name, server.Upstreams)).Options()
	mustFind(t, "KeysIndependent", publish(func(node *centrifuge.Node) error {
		shard, err := centrifuge.NewRedisShard(node, centrifuge.RedisShardConfig{Address: o.Addr, Password: o.Password, DB: o.DB})
		if err != nil {
			return err
		}
		broker, err := centrifuge.NewRedisBroker(node, centrifuge.RedisBrokerConfig{Shards: []*centrifuge.RedisShard{shard}, Prefix: rand.Text()})
		node.SetBroker(broker)
		return err
	}), scenarios.Only(scenarios.Handwritten))
}
