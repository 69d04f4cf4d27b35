package chaostier_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// redeliveredAfter is a plan that redelivers each DONE message after the given time, while the worker prunes by the
// window of the contract.
func redeliveredAfter(after string, modes ...string) string {
	c := chaosPlan{class: "window", rounds: 2 * (len(modes) + 1), effects: modes}
	var lines []string
	for k := range modes {
		lines = append(lines, fmt.Sprintf("delivery-fault k%d by=%s delivery=1 fault=redelivered", k+1, after))
	}
	first := len(modes) + 1 // round of the redeliveries
	lines = append(lines, fmt.Sprintf("environment-fault by=%s fault=clock-jumped round=%d", after, first))
	for round := range modes {
		lines = append(lines, fmt.Sprintf("w1 environment-fault fault=prune-runs round=%d", first+round))
	}
	return c.with(lines...)
}

// After the dedup window the record is gone, so that a second effect is allowed. Only a unique key in the business table
// remembers the message forever.
func TestRedeliveryAfterWindowRepeatsEffect(t *testing.T) {
	day6, day8 := redeliveredAfter("144h0m0s", "committed", "unguarded", "unique-key"), redeliveredAfter("192h0m0s", "committed", "unguarded", "unique-key")
	t.Run("memory", func(t *testing.T) {
		runPlan(t, testharness.Memory(), day6).want(t, checker.Pass, 1, 1, 1)
		runPlan(t, testharness.Memory(), day8).want(t, checker.Pass, 2, 2, 1)
	})
	t.Run("redis", func(t *testing.T) {
		runPlan(t, servers.Redis(t), day6).want(t, checker.Pass, 1, 1, 1)
		runPlan(t, servers.Redis(t), day8).want(t, checker.Pass, 2, 2, 1)
	})
	t.Run("postgres", func(t *testing.T) { runPlan(t, servers.Postgres(t), day8).want(t, checker.Pass, 2, 2, 1) })
}

func TestWindowShorterThanRedeliveryIsRefused(t *testing.T) {
	for _, c := range []struct {
		window, redelivery time.Duration
		refused            bool
	}{
		{7 * 24 * time.Hour, 8 * 24 * time.Hour, true},
		{8 * 24 * time.Hour, 8 * 24 * time.Hour, true},
		{0, 8 * 24 * time.Hour, true}, // the default is 7 days
		{8*24*time.Hour + time.Second, 8 * 24 * time.Hour, false},
	} {
		h := testharness.Memory()
		h.Contract.Window, h.Contract.Redelivery = c.window, c.redelivery
		_, err := scenarios.Explore(t.Context(), h, scenarios.Plans(1), scenarios.Only(scenarios.Stepped))
		if refused := err != nil && strings.Contains(err.Error(), "is not longer than Redelivery 192h0m0s"); refused != c.refused || (err != nil) != c.refused {
			t.Errorf("window %v, redelivery %v: %v, want refused %t", c.window, c.redelivery, err, c.refused)
		}
	}
}

// The contract says that the broker redelivers within ten minutes, but it takes two hours. No invariant is violated, and
// the money is booked twice.
func TestRedeliveryLaterThanContractRepeatsEffect(t *testing.T) {
	for window, effects := range map[time.Duration]int{time.Hour: 2, 3 * time.Hour: 1} {
		h := testharness.Memory()
		h.Contract = model.Contract{Window: window, Redelivery: 10 * time.Minute}
		p := runPlan(t, h, redeliveredAfter("2h0m0s", "committed"))
		p.want(t, checker.Pass, effects)
		if p.Effects.Amount != int64(effects) {
			t.Errorf("window %v: the balance is %d, want %d", window, p.Effects.Amount, effects)
		}
	}
}
