package adapters_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

// mark is what an inbox knows about one message. Its lock is held during a call.
type mark struct {
	sync.Mutex
	done     bool
	failures int
	retryAt  time.Time
}

// inboxWith returns an inbox that calls first for a message that is not DONE.
func inboxWith(first func(m *mark, now time.Time, handle func() error) (bool, error)) func() adapters.Harness {
	return func() adapters.Harness {
		return adapters.InMemory(func() adapters.Store {
			var marks sync.Map
			return adapters.Inbox{Forever: true, Once: func(ctx context.Context, c adapters.Call) (bool, error) {
				found, _ := marks.LoadOrStore(c.Key(), new(mark))
				m := found.(*mark)
				m.Lock()
				defer m.Unlock()
				if m.done {
					return false, nil
				}
				return first(m, c.Now(), func() error { return c.Apply(ctx) })
			}}
		})
	}
}

func (m *mark) after(err error) (bool, error) {
	m.done = err == nil
	return m.done, err
}

// committing returns a store whose Complete makes the effect, and calls failed if that returns an error.
func committing(failed func(s *seats, c adapters.Call, claim *seat)) func() adapters.Harness {
	return func() adapters.Harness {
		return seatsWith(func(s *seats, f *seatFunctions) {
			f.Complete = func(ctx context.Context, c adapters.Call, claim *seat) error {
				var failure error
				stale := s.change(c, claim, func() {
					failure = c.Apply(ctx)
					claim.done = failure == nil
					if failure != nil {
						failed(s, c, claim)
					}
				})
				return cmp.Or(stale, failure)
			}
		})
	}
}

// ledgerConsumer is a consumer with a set of seen messages.
type ledgerConsumer struct {
	design consumerDesign

	mu      sync.Mutex
	seen    map[model.Key]bool
	effects []model.Applied
}

type consumerDesign struct{ infallible, marksFirst, acksWholeBatch bool }

func (c *ledgerConsumer) Deliver(ctx context.Context, m model.Message) (model.Result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := model.Key{Consumer: m.Consumer, ID: m.ID}
	if c.seen[key] {
		return model.ResultDuplicate, nil
	}
	c.seen[key] = c.design.marksFirst
	if !c.design.infallible {
		if err := m.Effect.Err(ctx); err != nil {
			return model.ResultInFlight, err
		}
	}
	c.seen[key] = true
	c.effects = append(c.effects, model.Applied{Consumer: m.Consumer, MessageID: m.ID, Effect: m.Effect})
	return model.ResultApplied, nil
}

func (c *ledgerConsumer) DeliverBatch(ctx context.Context, batch []model.Message) ([]model.Result, error) {
	results := make([]model.Result, len(batch))
	for i, m := range batch {
		result, err := c.Deliver(ctx, m)
		if err == nil {
			results[i] = result
		} else if !c.design.acksWholeBatch {
			return nil, err
		}
	}
	return results, nil
}

func (d consumerDesign) harness() adapters.Harness {
	all := adapters.PerNamespace(func() *ledgerConsumer { return &ledgerConsumer{design: d, seen: map[model.Key]bool{}} })
	return adapters.Harness{
		Drop: all.Drop,
		OpenConsumer: func(_ context.Context, env adapters.Env) (adapters.Consumer, error) {
			return all.Get(env.Namespace), nil
		},
		Effects: func(_ context.Context, namespace string) ([]model.Applied, error) {
			c := all.Get(namespace)
			c.mu.Lock()
			defer c.mu.Unlock()
			return slices.Clone(c.effects), nil
		},
	}
}

func exploreHandlerFaults(t *testing.T, h adapters.Harness) checker.Report {
	t.Helper()
	r, err := scenarios.Explore(t.Context(), h, scenarios.Classes(scenarios.ClassHandler), scenarios.Plans(200), scenarios.Seed(1))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestMishandledFailureIsLostEffect(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	const kept, hidden = "counted as handled although its effect failed", "its effect had failed, and the error is missing"
	for name, c := range map[string]struct {
		says    string
		harness func() adapters.Harness
	}{
		"the mark stays": {kept, inboxWith(func(m *mark, _ time.Time, handle func() error) (bool, error) {
			m.done = true
			return true, handle()
		})},
		"the mark of a retry stays": {kept, inboxWith(func(m *mark, _ time.Time, handle func() error) (bool, error) {
			err := handle()
			m.done = err == nil || m.failures > 0
			m.failures++
			return err == nil, err
		})},
		"the mark stays after the last try": {kept, inboxWith(func(m *mark, _ time.Time, handle func() error) (bool, error) {
			m.done = true
			if handle() == nil {
				return true, nil
			}
			return true, handle()
		})},
		"a duplicate sees the mark before it is taken back": {"", inboxWith(func(m *mark, _ time.Time, handle func() error) (bool, error) {
			m.done = true
			m.Unlock()
			err := handle()
			m.Lock()
			return m.after(err)
		})},
		"a failure is called a duplicate": {hidden, inboxWith(func(m *mark, _ time.Time, handle func() error) (bool, error) {
			m.done = handle() == nil
			return m.done, nil
		})},
		"Complete keeps DONE":       {kept, committing(func(_ *seats, _ adapters.Call, claim *seat) { claim.done = true })},
		"a consumer marks first":    {"the effect was not written", consumerDesign{marksFirst: true}.harness},
		"a batch hides its failure": {hidden, consumerDesign{acksWholeBatch: true}.harness},
	} {
		t.Run(name, func(t *testing.T) {
			r := exploreHandlerFaults(t, c.harness())
			if r.Verdict != checker.Violated || r.Reasons[0].Invariant != model.NoLostEffect || !strings.Contains(r.Reasons[0].Sentence, c.says) {
				t.Fatalf("want NoLostEffect with %q:\n%s", c.says, r.Explain())
			}
			stored, err := model.Parse(r.History)
			if err != nil {
				t.Fatal(err)
			}
			if again := checker.Check(stored); again.Verdict != checker.Violated || again.Reasons[0].Invariant != model.NoLostEffect {
				t.Errorf("the stored history has another verdict:\n%s", again.Explain())
			}
		})
	}
}

func TestHandledFailurePasses(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of stores")
	for name, harness := range map[string]func() adapters.Harness{
		"the mark follows the effect": inboxWith(func(m *mark, _ time.Time, handle func() error) (bool, error) { return m.after(handle()) }),
		"retries without end": inboxWith(func(m *mark, _ time.Time, handle func() error) (bool, error) {
			for handle() != nil {
				m.failures++
			}
			return m.after(nil)
		}),
		"a dead letter at the third failure": inboxWith(func(m *mark, _ time.Time, handle func() error) (bool, error) {
			err := handle()
			m.failures++
			m.done = err == nil || m.failures == 3
			return err == nil, err
		}),
		"Complete keeps the claim":   committing(func(*seats, adapters.Call, *seat) {}),
		"Complete deletes the claim": committing(func(s *seats, c adapters.Call, _ *seat) { delete(s.of, c.Key()) }),
		"a consumer marks last":      consumerDesign{}.harness,
	} {
		t.Run(name, func(t *testing.T) {
			r := exploreHandlerFaults(t, harness())
			if r.Verdict != checker.Pass || r.Matrix[0].Faults == 0 || strings.Contains(r.Gaps[0], "handler faults") {
				t.Errorf("want a pass with handler faults:\n%s\n%v\n%v", r.Explain(), r.Matrix, r.Gaps)
			}
		})
	}
}

func TestInfallibleEffectIsNotChecked(t *testing.T) {
	testlevel.CI(t, "it runs a whole test of a store")
	for why, harness := range map[string]func() adapters.Harness{
		"reported success": inboxWith(func(m *mark, _ time.Time, handle func() error) (bool, error) {
			_ = handle()
			return m.after(nil)
		}),
		"panicked": inboxWith(func(m *mark, _ time.Time, handle func() error) (bool, error) {
			return scenarios.Must(m.after(handle())), nil
		}),
		"holds a failed message back": inboxWith(func(m *mark, now time.Time, handle func() error) (bool, error) {
			if now.Before(m.retryAt) {
				return false, errors.New("try again later")
			}
			m.retryAt = now.Add(time.Minute)
			if handle() == nil {
				return m.after(nil)
			}
			return m.after(handle())
		}),
		"model.Effect.Err": consumerDesign{infallible: true}.harness,
	} {
		t.Run(why, func(t *testing.T) {
			r := exploreHandlerFaults(t, harness())
			if r.Verdict != checker.Pass || r.Matrix[0].NotTried == "" || !strings.Contains(r.Gaps[0], why) {
				t.Errorf("want a pass without handler faults:\n%s\n%v\n%v", r.Explain(), r.Matrix, r.Gaps)
			}
			for _, s := range r.Shortfalls {
				if s.FaultClass == string(scenarios.ClassHandler) || strings.Contains(s.What, "hand-written") {
					t.Errorf("the pass can never be complete: %s", s.What)
				}
			}
		})
	}
}

func TestRefusalForEverIsNoBackOff(t *testing.T) {
	r := exploreHandlerFaults(t, inboxWith(func(m *mark, _ time.Time, handle func() error) (bool, error) {
		if m.failures > 0 {
			return false, errors.New("in progress")
		}
		m.failures++
		return m.after(handle())
	})())
	if r.Verdict != checker.Violated {
		t.Error(r.Explain())
	}
}
