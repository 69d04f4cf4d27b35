//go:build unix

package kafkatest_test

import (
	"context"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

func TestNextRunRemovesKilledRuns(t *testing.T) {
	testlevel.Long(t, "it waits for rebalances and retries in many scenes")
	t.Parallel()
	switch testharness.ChildRole() {
	case "guest":
		g := borrow(t, strings.Split(os.Getenv(kafkatest.EnvBrokers), ","))
		c := clientAt(t, g.brokers, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders", "payments"))
		testharness.Must(t, c.CommitRecords(g.ctx, c.PollFetches(g.ctx).Records()...))
		testharness.WaitForParent()
		g.ctx = t.Context()
		g.wantRecords(t, "orders", 1)
		testharness.Must(t, g.Close())
		return
	case "next":
		expect(t, "pass", handling(t, func(ctx context.Context, env kafkatest.Env, _ *kgo.Client, r *kgo.Record) error {
			return env.Apply(ctx, r.Value)
		}), onlyPlan(twoMessages))
		return
	}
	l := lendCluster(t)
	defer l.wantState(l.state())
	start := func(role string, env ...string) *testharness.Child {
		return testharness.StartChild(t, role, append(env, kafkatest.EnvBrokers+"="+strings.Join(l.brokers, ","))...)
	}
	otherMachine := func() string { return "TMPDIR=" + t.TempDir() }
	start("guest").Ready().End(os.Kill)
	start("guest", otherMachine()).Ready().End(os.Kill)
	running, stopped := start("guest", otherMachine()).Ready(), start("guest").Ready()
	testharness.Must(t, stopped.Signal(syscall.SIGSTOP))
	if output := start("next").Finish(); !strings.Contains(output, "removed the topics and groups of 2 plans") {
		t.Errorf("the next run says:\n%s", output)
	}
	testharness.Must(t, stopped.Signal(syscall.SIGCONT))
	stopped.Finish()
	running.Finish()
}
