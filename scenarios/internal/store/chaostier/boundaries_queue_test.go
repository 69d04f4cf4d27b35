package chaostier_test

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// Without a store, each lost acknowledgement adds one effect.
func TestQueueWithoutStoreRepeatsEffect(t *testing.T) {
	c := chaosPlan{class: "broker", effects: []string{"at-least-once", "committed", "at-least-once"}}
	lost := c.with("delivery-fault k1 delivery=1 fault=ack-lost", "delivery-fault k2 delivery=1 fault=ack-lost")
	runPlan(t, testharness.Memory(), lost).want(t, checker.Pass, 2, 1, 1)
	runPlan(t, testharness.Memory(), c.with()).want(t, checker.Pass, 1, 1, 1)
}

// If a worker acknowledges first and crashes before the effect, the broker never redelivers the message.
func TestAckBeforeProcessingLosesEffect(t *testing.T) {
	c := chaosPlan{class: "worker-crash", effects: []string{"at-most-once", "at-least-once", "committed"}}
	const at = " delivery=1 fault=crash point="
	before := c.with("delivery-fault k1"+at+"before-effect", "delivery-fault k2"+at+"before-effect", "delivery-fault k3"+at+"before-effect")
	p := runPlan(t, testharness.Memory(), before)
	p.want(t, checker.Pass, 0, 1, 1)
	for _, cell := range p.Matrix {
		if lost := map[string]int{"at-most-once": 1}[cell.EffectMode]; cell.Lost != lost || cell.Extra != 0 {
			t.Errorf("%+v, want %d lost\n%s", cell, lost, p.Matrix)
		}
	}
	after := c.with("delivery-fault k1"+at+"after-complete", "delivery-fault k2"+at+"after-complete", "delivery-fault k3"+at+"after-complete")
	runPlan(t, testharness.Memory(), after).want(t, checker.Pass, 1, 2, 1)
}

// The first message of a partition fails at every delivery until the handler is repaired, after the rounds of the plan.
// Without dead letters the messages behind it wait until then.
func TestPoisonedMessageBlocksPartitionWithoutDeadLetters(t *testing.T) {
	const (
		rounds        = 40
		repairedAfter = rounds * 10 * time.Second
	)
	poison := func(deadAfter, partitions int) *planResult {
		c := chaosPlan{class: "handler", rounds: rounds, deadAfter: deadAfter, partitions: partitions, effects: []string{"committed", "committed", "committed"}}
		p := runPlan(t, testharness.Memory(), c.with("delivery-fault k1 fault=poisoned"))
		p.want(t, checker.Pass, 1, 1, 1) // after the repair no message is lost
		return p
	}
	for _, c := range []struct {
		name                  string
		deadAfter, partitions int
		blocked               bool
	}{
		{"no dead letters", 0, 1, true},
		{"dead letters", 3, 1, false},
		{"no dead letters, no order", 0, 0, false},
	} {
		p := poison(c.deadAfter, c.partitions)
		for k := 2; k <= 3; k++ {
			if at := p.claimedAt(t, k, 1); (at > repairedAfter) != c.blocked {
				t.Errorf("%s: m%d was claimed at %v, the repair came after %v; want blocked %t\n%s", c.name, k, at, repairedAfter, c.blocked, p.History)
			}
		}
		if deadLetters := len(p.operations(1, model.Bury)); (deadLetters > 0) != (c.deadAfter > 0) {
			t.Errorf("%s: %d dead letters", c.name, deadLetters)
		}
	}
}

// A dead letter that is replayed after the repair has one effect. Without the replay it has none.
func TestDeadLetterHasEffectOnlyAfterReplay(t *testing.T) {
	c := chaosPlan{class: "handler", rounds: 20, deadAfter: 3, effects: []string{"committed", "unguarded"}}
	p := runPlan(t, testharness.Memory(), c.with("delivery-fault k1 fault=poisoned", "delivery-fault k2 fault=poisoned"))
	p.want(t, checker.Pass, 1, 1)
	for k := 1; k <= 2; k++ {
		if bury, replay := p.operations(k, model.Bury), p.operations(k, model.Replay); len(bury) != 1 || len(replay) != 1 || replay[0].Call < bury[0].Return {
			t.Errorf("m%d became a dead letter %d times and was replayed %d times, want each once, in this order\n%s", k, len(bury), len(replay), p.History)
		}
	}
	runPlan(t, testharness.Memory(), steppedPlan(2,
		"w1 begin k1 lease=30s", "w1 bury k1", "w1 begin k2 lease=30s", "w1 bury k2", "clock by=24h0m0s", "w1 replay k1",
		"w2 begin k1 lease=30s", "w2 commit-effect k1 amount=1", "w2 begin k2 lease=30s", "w2 commit-effect k2 amount=2",
		"w1 begin k1 lease=30s", "w1 commit-effect k1 amount=1")).want(t, checker.Pass, 1, 0)
}
