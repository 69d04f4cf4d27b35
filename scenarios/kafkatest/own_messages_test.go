package kafkatest_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// Each loop has fixed names, finds the id at one place, and writes a failed message to a dead-letter topic.
func TestIDAnywhereInMessage(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	constant := kafkatest.Body(func(string) []byte { return []byte("\x08\x01") })
	for name, c := range map[string]struct {
		format kafkatest.Option
		id     func(*kgo.Record) []byte
		want   string
	}{
		"key": {kafkatest.Key(func(id string) []byte { return []byte("order/" + id) }), func(r *kgo.Record) []byte { return r.Key }, "pass"},
		"header": {
			kafkatest.Headers(func(id string) map[string]string { return map[string]string{"ce_id": id} }),
			func(r *kgo.Record) []byte { return r.Headers[0].Value }, "pass",
		},
		"encoded body": {kafkatest.Body(func(id string) []byte { return fmt.Appendf(nil, "%X", id) }), func(r *kgo.Record) []byte { return r.Value }, "pass"},
		"nowhere":      {constant, nil, "error … put the id into the body, the key or a header"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expect(t, c.want, handling(t, func(ctx context.Context, env kafkatest.Env, client *kgo.Client, r *kgo.Record) error {
				if r.Topic != "payments" || env.Group != "billing" {
					return fmt.Errorf("topic %s, group %s", r.Topic, env.Group)
				}
				if env.Apply(ctx, c.id(r)) == nil {
					return nil
				}
				return client.ProduceSync(ctx, &kgo.Record{Topic: "payments.dead", Key: r.Key, Value: r.Value, Headers: r.Headers}).FirstErr()
			}, constant, c.format, kafkatest.Topic("payments"), kafkatest.Group("billing")), onlyPlan(atSecond+"handler-failed"))
		})
	}
}
