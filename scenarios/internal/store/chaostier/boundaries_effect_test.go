package chaostier_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// The worker sends a text message, but DONE is not written, because the worker crashes or the request is lost. The
// redelivery sends it again, unless the provider remembers idempotency keys or the receiving record only moves forward.
func TestLostCompletionRepeatsExternalEffect(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	plan := chaosPlan{class: "worker-crash", rounds: 12, effects: []string{"unguarded", "idempotency-key", "forward-only", "committed"}}
	each := func(fault string) string {
		var lines []string
		for k := range plan.effects {
			lines = append(lines, fmt.Sprintf("delivery-fault k%d delivery=1 %s", k+1, fault))
		}
		return plan.with(lines...)
	}
	crashed, lost := each("fault=crash point=after-effect"), each("fault=request-lost request=1 point=after-effect")
	afterwards := each("fault=crash point=after-complete")
	t.Run("memory", func(t *testing.T) {
		p := runPlan(t, testharness.Memory(), crashed)
		p.want(t, checker.Pass, 2, 1, 1, 1)
		if got := p.Matrix[1]; got.EffectMode != "unguarded" || got.Guaranteed || got.Extra != 1 || got.Verdict() != "1 duplicate of 1" {
			t.Errorf("%+v, want the one duplicate, in a cell without a guarantee\n%s", got, p.Matrix)
		}
		// The message comes before the crash, after it, and once more when it is DONE.
		if got := p.Matrix[1]; got.Deliveries != 3 || got.Unavoidable != 1 || p.Counts.ChaosFaults != 4 {
			t.Errorf("%+v under %d faults, want 3 deliveries, 1 unavoidable repeat, and a crash for each of 4 messages", got, p.Counts.ChaosFaults)
		}
		runPlan(t, testharness.Memory(), afterwards).want(t, checker.Pass, 1, 1, 1, 1)
	})
	t.Run("redis", func(t *testing.T) {
		runPlan(t, servers.Redis(t), lost).want(t, checker.Pass, 2, 1, 1, 1)
		runPlan(t, servers.Redis(t), afterwards).want(t, checker.Pass, 1, 1, 1, 1)
	})
	t.Run("postgres", func(t *testing.T) { runPlan(t, servers.Postgres(t), lost).want(t, checker.Pass, 2, 1, 1, 1) })
}

// twoDatabases is the harness of a consumer in memory whose record and effect are in two databases. doubts counts the
// deliveries that found a record "sending".
func twoDatabases(flaw flawed.Flaw) (h scenarios.Harness, doubts *int) {
	books, doubts := scenarios.PerNamespace(func() *flawed.TwoDatabases { return flawed.NewTwoDatabases(flaw) }), new(int)
	var mu sync.Mutex // the kit drops several namespaces at once
	return scenarios.Harness{
		Name: "two databases " + string(flaw),
		OpenConsumer: func(_ context.Context, env scenarios.Env) (scenarios.Consumer, error) {
			return flawed.NewTwoDatabaseConsumer(books.Get(env.Namespace), env.Alive), nil
		},
		Effects: func(_ context.Context, namespace string) ([]model.Applied, error) {
			return books.Get(namespace).Effects(), nil
		},
		Drop: func(ctx context.Context, namespace string) error {
			mu.Lock()
			defer mu.Unlock()
			*doubts += books.Get(namespace).Doubts()
			return books.Drop(ctx, namespace)
		},
	}, doubts
}

// crashAtEachStep delivers one message for each step of the consumer's work. The worker crashes before that step, and the
// broker redelivers the message to the other worker. The last message has no crash.
func crashAtEachStep(steps int) string {
	var first, again []string
	for k := 1; k <= steps; k++ {
		first = append(first, fmt.Sprintf("w1 deliver k%d amount=%d fault=crash-within request=%d", k, k, k))
	}
	first = append(first, fmt.Sprintf("w1 deliver k%d amount=%d", steps+1, steps+1), "clock by=24h0m0s")
	for k := 1; k <= steps+1; k++ {
		again = append(again, fmt.Sprintf("w2 deliver k%d amount=%d", k, k))
	}
	return steppedPlan(steps+1, append(first, again...)...)
}

// crashAt delivers one message and crashes the worker before one step of its work.
func crashAt(step int) string {
	return steppedPlan(1, fmt.Sprintf("w1 deliver k1 amount=1 fault=crash-within request=%d", step), "clock by=24h0m0s", "w2 deliver k1 amount=1")
}

// A consumer that records "sending" before the call has as many duplicates as one that does not, if it sends again in
// doubt. But the doubt is visible and can be counted. A waiver then accepts the duplicates, and the report shows them.
func TestSendingRecordShowsDoubt(t *testing.T) {
	const before, sending, sent, done = 1, 1, 2, 1 // effects, by the last step before the crash
	h, doubts := twoDatabases(flawed.SendsInDoubt)
	runPlan(t, h, crashAtEachStep(4)).wantViolated(t, model.AtMostOneEffect, before, sending, sent, done, 1)
	const runs = 6 // a violated plan runs five more times, and once with the violated message alone
	if *doubts != 2*runs+1 {
		t.Errorf("%d doubts in %d runs, want two in each run: one message was sent, the other was not", *doubts, runs)
	}
	h, doubts = twoDatabases(flawed.EffectFirst) // it records nothing before the call
	runPlan(t, h, crashAtEachStep(3)).wantViolated(t, model.AtMostOneEffect, 1, 2, 1, 1)
	if *doubts != 0 {
		t.Errorf("%d doubts, want none without a record", *doubts)
	}
	h, _ = twoDatabases(flawed.SendsInDoubt)
	h.Contract.Waivers = []model.Waiver{
		{Invariant: model.AtMostOneEffect, Reason: "a text message in doubt is sent again"},
		{Invariant: model.BalanceKept, Reason: "a text message in doubt is sent again"},
	}
	p := runPlan(t, h, crashAtEachStep(4))
	p.want(t, checker.Pass, before, sending, sent, done, 1)
	if p.Effects.Extra != 1 || p.Effects.More != 1 {
		t.Errorf("%+v, want the accepted duplicate counted", p.Effects)
	}
}

// After a failure, a released message is claimed again at the time that the handler chose. A message that is not released
// has to wait for the end of its lease.
func TestReleasedMessageIsRetriedBeforeLeaseEnds(t *testing.T) {
	const (
		lease = 30 * time.Second
		tick  = 10 * time.Second
	)
	plan := chaosPlan{class: "handler", effects: []string{"committed"}}.with("delivery-fault k1 delivery=1 fault=handler-failed")
	again := func(t *testing.T, h scenarios.Harness) time.Duration {
		p := runPlan(t, h, plan)
		p.want(t, checker.Pass, 1)
		return p.claimedAt(t, 1, 2) - p.claimedAt(t, 1, 1)
	}
	if got := again(t, testharness.Memory()); got != tick {
		t.Errorf("released, it was claimed again after %v, want after %v", got, tick)
	}
	t.Run("redis", func(t *testing.T) {
		if got := again(t, servers.Redis(t)); got != tick {
			t.Errorf("released, it was claimed again after %v, want after %v", got, tick)
		}
	})
	if got := again(t, withoutRelease(testharness.Memory())); got != lease {
		t.Errorf("not released, it was claimed again after %v, want after %v, when the lease ends", got, lease)
	}
	p := runPlan(t, testharness.Memory(), steppedPlan(2,
		"w1 begin k1 lease=30s", "w1 begin k2 lease=30s", "w1 release k1 by=1s", "clock by=1s", "w2 begin k1 lease=30s", "w2 begin k2 lease=30s",
		"clock by=28.999999999s", "w2 begin k2 lease=30s", "clock by=1ns", "w2 begin k2 lease=30s"))
	if released, left := p.claimedAt(t, 1, 2), p.claimedAt(t, 2, 2); released != time.Second || left != lease {
		t.Errorf("claimed again after %v if released and %v if not, want 1s and %v", released, left, lease)
	}
}

// withoutRelease hides the store's Release method.
func withoutRelease(h scenarios.Harness) scenarios.Harness {
	type committing interface {
		model.Store
		model.Fencer
		model.EffectCommitter
	}
	open := h.Open
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		s, err := open(ctx, env)
		if err != nil {
			return nil, err
		}
		return struct{ committing }{s.(committing)}, nil
	}
	return h
}
