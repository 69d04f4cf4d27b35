package kafkatest_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

// forwarding is a loop that writes to another topic: each message once it is done, or those that failed.
func forwarding(t *testing.T, done, failed func(value []byte) []byte, options ...kgo.Opt) scenarios.Harness {
	return kafkatest.Loop(t, func(ctx context.Context, env kafkatest.Env) error {
		client, err := newClient(env, options...)
		if err != nil {
			return err
		}
		defer client.Close()
		for {
			fetches := client.PollRecords(ctx, 1)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			for _, r := range fetches.Records() {
				write, topic := done, "paid"
				if err := env.Apply(ctx, r.Value); err != nil {
					write, topic = failed, "dead"
				}
				if ctx.Err() != nil {
					return ctx.Err()
				}
				if write != nil {
					if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: write(r.Value)}).FirstErr(); err != nil {
						return err
					}
				}
				if err := client.CommitRecords(ctx, r); err != nil {
					return err
				}
			}
		}
	})
}

func TestDeadLetters(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	envelope := func(value []byte) []byte {
		b, _ := json.Marshal(map[string]any{"error": "no", "payload": value})
		return b
	}
	compressed := func(value []byte) []byte {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		_, _ = w.Write(append(bytes.Repeat([]byte(" "), 1000), value...)) // gzip stores a short text as it is
		_ = w.Close()
		return b.Bytes()
	}
	for name, c := range map[string]struct {
		done, failed func([]byte) []byte
		options      []kgo.Opt
		want         string
	}{
		"in an envelope":           {nil, envelope, []kgo.Opt{kgo.AllowAutoTopicCreation()}, "pass"},
		"compressed":               {nil, compressed, []kgo.Opt{kgo.AllowAutoTopicCreation()}, "inconclusive: your loop wrote to the topic dead, but no message of this test can be found in it"},
		"only an output topic":     {compressed, nil, []kgo.Opt{kgo.AllowAutoTopicCreation()}, "LOST"},
		"the topic does not exist": {nil, envelope, nil, "pass, without a dead letter"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, err := testharness.Run(t, forwarding(t, c.done, c.failed, c.options...), scenarios.AtLeastOnce(), scenarios.Only(scenarios.Handwritten))
			if err != nil {
				t.Fatal(err)
			}
			got := string(r.Verdict)
			switch {
			case len(r.Reasons) > 0:
				got = r.Reasons[0].Wrong
			case r.Limit != "":
				got += ": " + r.Limit
			case strings.Contains(strings.Join(r.Gaps, "\n"), "a dead letter: "):
				got += ", without a dead letter"
			}
			if !strings.HasPrefix(got, c.want) || c.want == "pass" && got != c.want {
				t.Errorf("%s, want %s\n%s", got, c.want, r.Explain())
			}
		})
	}
}
