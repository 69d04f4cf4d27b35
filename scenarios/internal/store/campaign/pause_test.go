package campaign_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// pausingStore has a clock of its own. Once it pauses in a call, and then claims a DONE message.
type pausingStore struct {
	store     *memory.Handle
	hasPaused *atomic.Bool
	keyOf     func(string) string
}

func (s pausingStore) Begin(ctx context.Context, consumer, id string, _ time.Time, lease time.Duration) (model.Record, bool, error) {
	r, claimed, err := s.store.Begin(ctx, consumer, s.keyOf(id), time.Now(), lease)
	if r.State == model.Done && strings.Contains(id, "-m") && !s.hasPaused.Swap(true) {
		time.Sleep(time.Second)
		claimed = true
	}
	return model.Record{}, claimed, err
}

func (s pausingStore) Complete(ctx context.Context, consumer, id string, _ time.Time) error {
	return s.store.Complete(ctx, consumer, s.keyOf(id), time.Now())
}

func (s pausingStore) Prune(ctx context.Context, before time.Time) (int, error) {
	return s.store.Prune(ctx, before)
}

func TestViolationAfterPauseYieldsToOneThatRepeats(t *testing.T) {
	testlevel.Alone(t, "it needs punctual timers")
	for want, keyOf := range map[model.InvariantID]func(string) string{
		model.DoneStaysDone:   strings.Clone,
		model.KeysIndependent: strings.ToLower,
	} {
		synctest.Test(t, func(t *testing.T) {
			spaces := scenarios.PerNamespace(func() *memory.Space { return memory.New(memory.Options{}) })
			var hasPaused atomic.Bool
			h := scenarios.Harness{
				Name: "pausing", Drop: spaces.Drop,
				Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
					return pausingStore{spaces.Get(env.Namespace).Open(), &hasPaused, keyOf}, nil
				},
			}
			h.Contract = model.Contract{Clock: model.ServerClock, ClockError: time.Millisecond, NoRecord: true}
			r := testharness.Explore(t, h, scenarios.Only(scenarios.Handwritten), idleMachine)
			if !hasPaused.Load() || len(r.Reasons) == 0 || r.Reasons[0].Invariant != want {
				t.Errorf("paused: %v, want %s:\n%s", hasPaused.Load(), want, r.Explain())
			}
		})
	}
}
