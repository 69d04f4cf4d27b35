package looptest

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// handle decides about one message of a loop: commit its offset, or end the loop.
type handle func(ctx context.Context, m adapters.Message, c *memoryConsumer) error

const stuckInTest = time.Second

// played plays one plan with a loop that commits each message for which handle returns nil.
func played(t *testing.T, steps string, h handle, c config.Config) *playscenes.Outcome {
	t.Helper()
	loop := &adapters.Loop{
		Faults: ownFaults(),
		Broker: func(context.Context, int) (adapters.Broker, error) { return &memoryBroker{}, nil },
		Body:   func(id string) []byte { return []byte("order " + id) },
		Run: func(ctx context.Context, env adapters.LoopEnv) error {
			from := env.Client.(*memoryConsumer)
			for {
				offset, body, err := from.read(ctx)
				if err == nil {
					err = h(ctx, env.Message(body), from)
				}
				if err == nil {
					err = from.commit(offset)
				}
				if err != nil {
					return err
				}
			}
		},
	}
	c.Lease, c.Loop.Recovery = time.Minute, max(c.Loop.Recovery, stuckInTest)
	s := newSuite(&adapters.Harness{Name: "loop", Loop: loop}, &c)
	if err := s.SetUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.isLearned, s.repeats, s.outputs = true, 0, outputs{"paid": false}
	s.commits.Store(true)
	s.stopsAtEffects.Store(true)
	text := fmt.Sprintf("%s; tier loop; worker w1 zone=0; key k1 \"customer\" \"m1\"; key k2 \"customer\" \"m2\"; %s", plan.Header, steps)
	p, err := plan.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	o, err := s.PlayAlone(t.Context(), playscenes.SceneOf(s, p), playscenes.NoShortcuts)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// found returns the word for what went wrong in a plan.
func found(t *testing.T, steps string, h handle, c config.Config) string {
	t.Helper()
	o := played(t, steps, h, c)
	if o.Report.Verdict == checker.Inconclusive {
		return o.Report.Limit
	}
	if !o.Violated() {
		return ""
	}
	t.Log(o.Report.Explain())
	return o.Report.Reasons[0].Wrong
}

func apply(ctx context.Context, m adapters.Message, _ *memoryConsumer) error { return m.Apply(ctx) }

// claim handles each message once. lasts says whether a claim stays if its consumer has crashed.
func claim(lasts bool) handle {
	var mu sync.Mutex
	claimed := map[string]bool{}
	return func(ctx context.Context, m adapters.Message, _ *memoryConsumer) error {
		mu.Lock()
		taken := claimed[m.ID]
		claimed[m.ID] = lasts
		mu.Unlock()
		if taken {
			return fmt.Errorf("another consumer has the message")
		}
		return m.Apply(ctx)
	}
}

// aside moves each message to another topic, after an error or at once.
func aside(atOnce bool) handle {
	return asideIn("dead", atOnce, func(body []byte) []byte { return body })
}

func asideIn(topic string, atOnce bool, wrap func(body []byte) []byte) handle {
	return func(ctx context.Context, m adapters.Message, c *memoryConsumer) error {
		if !atOnce && m.Apply(ctx) == nil {
			return nil
		}
		c.broker.mu.Lock()
		defer c.broker.mu.Unlock()
		c.broker.elsewhere = append(c.broker.elsewhere, adapters.Elsewhere{Topic: topic, Body: wrap(m.Body)})
		return nil
	}
}

func inBase64JSON(body []byte) []byte {
	wrapped, _ := json.Marshal(map[string]any{"offset": 1, "payload": body})
	return wrapped
}

func unreadable([]byte) []byte { return []byte("compressed") }

// reports writes the id of a message to another topic at each failure, and tries again.
func reports(ctx context.Context, m adapters.Message, c *memoryConsumer) error {
	for {
		err := m.Apply(ctx)
		if err == nil || ctx.Err() != nil {
			return err
		}
		c.broker.mu.Lock()
		c.broker.elsewhere = append(c.broker.elsewhere, adapters.Elsewhere{Topic: "errors", Body: []byte("failed: " + m.ID)})
		c.broker.mu.Unlock()
	}
}

// askFirst asks whether a message is done, works, and marks it. lock is held meanwhile.
func askFirst(lock sync.Locker) handle {
	var done sync.Map
	return func(ctx context.Context, m adapters.Message, _ *memoryConsumer) error {
		lock.Lock()
		defer lock.Unlock()
		if _, is := done.Load(m.ID); is {
			return nil
		}
		err := m.Apply(ctx)
		if err == nil {
			done.Store(m.ID, true)
		}
		return err
	}
}

type noLock struct{}

func (noLock) Lock()   {}
func (noLock) Unlock() {}

// later handles the first message after the second one.
func later() handle {
	var first *adapters.Message
	return func(ctx context.Context, m adapters.Message, _ *memoryConsumer) error {
		if first == nil {
			first = &m
			return nil
		}
		err := m.Apply(ctx)
		if first.ID != "" {
			err = first.Apply(ctx)
			first.ID = ""
		}
		return err
	}
}

// retries handles a failed message again after a pause; 0: never.
func retries(after time.Duration) handle {
	return func(ctx context.Context, m adapters.Message, _ *memoryConsumer) error {
		for m.Apply(ctx) != nil {
			if after == 0 {
				<-ctx.Done()
			}
			timeout.Pause(ctx, after)
			if ctx.Err() != nil {
				return ctx.Err()
			}
		}
		return nil
	}
}

// Each word has a wrong loop and a right one beside it.
func TestVerdicts(t *testing.T) {
	const (
		two       = "publish k1; publish k2; "
		fails     = two + "delivery-fault k1 fault=handler-failed rounds=1; end 3"
		crash     = two + "delivery-fault k1 fault=crash point=before-effect; end 3"
		overtaken = two + "delivery-fault k1 fault=taken-over point=before-effect; end 3"
		resets    = two + "delivery-fault k1 fault=offsets-reset; end 3"
	)
	for _, c := range []struct {
		name, steps string
		handle      handle
		config      config.Config
		want        string
	}{
		{"ends at an error", fails, apply, config.Config{}, ""},
		{"goes on after an error", fails, func(ctx context.Context, m adapters.Message, _ *memoryConsumer) error { _ = m.Apply(ctx); return nil }, config.Config{}, "LOST"},
		{"tries again after a pause", fails, retries(stuckInTest / 2), config.Config{}, ""},
		{"never tries again", fails, retries(0), config.Config{}, "STUCK"},
		{"a claim stays after a crash", crash, claim(true), config.Config{}, "STUCK"},
		{"a claim ends with a crash", crash, claim(false), config.Config{}, ""},
		{"puts everything aside", two + "end 2", aside(true), config.Config{}, "PUT ASIDE"},
		{"puts a failed message aside", fails, aside(false), config.Config{}, ""},
		{"puts a failed message aside in an envelope", fails, asideIn("dead", false, inBase64JSON), config.Config{}, ""},
		{"puts a failed message aside in a form that nobody knows", fails, asideIn("dead", false, unreadable), config.Config{},
			"your loop wrote to the topic dead, but no message of this test can be found in it; if it is for dead letters, call env.PutAside"},
		{"loses a failed message and writes to an output topic", fails, asideIn("paid", false, unreadable), config.Config{}, "LOST"},
		{"reports each failure", strings.Replace(fails, "rounds=1", "rounds=3", 1), reports, config.Config{}, ""},
		{"asks, works and marks", overtaken, askFirst(noLock{}), config.Config{}, "DOUBLED"},
		{"lets the second consumer wait", overtaken, askFirst(&sync.Mutex{}), config.Config{}, ""},
		{"repeats effects", resets, apply, config.Config{}, "DOUBLED"},
		{"may repeat effects", resets, apply, config.Config{MayRepeat: true}, ""},
		{"in the wrong order", two + "end 2", later(), config.Config{KeepsOrder: true}, "OUT OF ORDER"},
		{"in order", two + "end 2", apply, config.Config{KeepsOrder: true}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if got := found(t, c.steps, c.handle, c.config); got != c.want {
				t.Errorf("found %q, want %q", got, c.want)
			}
		})
	}
}

func TestLastingFaultOutlastsSlowRestart(t *testing.T) {
	t.Parallel()
	closesSlowly := func(ctx context.Context, m adapters.Message, _ *memoryConsumer) error {
		err := m.Apply(ctx)
		if err != nil {
			timeout.Pause(ctx, 3*quietPeriod)
		}
		return err
	}
	var c config.Config
	c.Loop.Recovery = time.Minute
	o := played(t, `key k3 "customer" "m3"; `+atSecond+"poisoned; end 4", closesSlowly, c)
	if o.Missed || o.Violated() || o.Log.Scene != "the handler failed at a message again and again" {
		t.Error(o.Log.Print())
	}
}
