package kafkatest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

func newClient(env kafkatest.Env, options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(env.Brokers...), kgo.ConsumeTopics(env.Topic), kgo.ConsumerGroup(env.Group), kgo.DisableAutoCommit(),
		kgo.HeartbeatInterval(100 * time.Millisecond), kgo.MetadataMinAge(100 * time.Millisecond), // the kit waits until a client has recovered
	}, options...)...)
}

// twoMessages begins the steps of most plans, and atSecond adds a fault.
const (
	twoMessages = "publish k1; publish k2"
	atSecond    = twoMessages + "; delivery-fault k2 fault="
)

// onlyPlan replaces the scenes and the random plans by one plan with two messages. Unlike EFFECTONCE_PLAN, it works in parallel tests.
func onlyPlan(steps string) scenarios.Option {
	return func(c *config.Config) {
		c.Plan = fmt.Sprintf(`effectonce plan 1; tier loop; worker w1 zone=0; key k1 "c" "m1"; key k2 "c" "m2"; %s; end %d`, steps, strings.Count(steps, "; ")+1)
	}
}

// twoConsumers follows onlyPlan.
func twoConsumers(c *config.Config) {
	c.Plan = strings.Replace(c.Plan, "; key", "; worker w2 zone=0; key", 1)
}

// expect runs a test. Its outcome must begin with the first part of want, such as "pass", "LOST" or "error", and contain the other
// parts, which " … " separates.
func expect(t *testing.T, want string, h scenarios.Harness, options ...scenarios.Option) {
	t.Helper()
	r, err := testharness.Run(t, h, options...)
	got := fmt.Sprintf("%s: %s %q %q %q", r.Verdict, r.Limit, r.Gaps, r.Observed, r.Doubts)
	if err != nil {
		got = "error: " + err.Error()
	} else if len(r.Reasons) > 0 {
		got = testharness.Unwrapped(r.Explain())
	}
	t.Log(got)
	got = strings.Join(strings.Fields(got), " ")
	for i, part := range strings.Split(want, " … ") {
		if at := strings.Index(got, part); at < 0 || i == 0 && at > 0 {
			t.Errorf("want %q", part)
		}
	}
}
