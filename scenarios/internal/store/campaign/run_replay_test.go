package campaign_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// marker loses a message if its worker crashes after the mark.
func marker() scenarios.Harness {
	return scenarios.InMemory(func() scenarios.Store {
		var seen sync.Map
		return scenarios.Marker{Forever: true, Mark: func(_ context.Context, c scenarios.Call) (bool, error) {
			_, known := seen.LoadOrStore(c.Key(), true)
			return !known, nil
		}}
	})
}

func TestBlockedMessageFailsAgain(t *testing.T) {
	for tier, option := range map[string]scenarios.Option{
		"stepped": scenarios.Only(scenarios.Chaos),
		"chaos":   scenarios.Classes(scenarios.ClassHandler), // without crashes of workers, only a random plan loses a message
	} {
		t.Run(tier, func(t *testing.T) {
			options := []scenarios.Option{option, scenarios.Without(scenarios.Handwritten, scenarios.Concurrent), scenarios.Plans(50), scenarios.Seed(1)}
			r, err := testharness.Run(t, marker(), options...)
			if err != nil || r.Verdict != checker.Violated || strings.Contains(r.Plan, "tier chaos") != (tier == "chaos") {
				t.Fatalf("%v\n%s\n%s", err, r.Explain(), r.Plan)
			}
			again := testharness.Replay(t, marker(), r.Plan, options...)
			if again.Verdict != r.Verdict || !strings.Contains(again.Explain(), r.Findings[0].Lines[0]) {
				t.Errorf("the replay says:\n%s", again.Explain())
			}

			accepting := append(options, scenarios.Accept(scenarios.CrashBlocksMessage, "a lost message is cheap"))
			if accepted := testharness.Replay(t, marker(), r.Plan, accepting...); accepted.Verdict != checker.Pass {
				t.Errorf("with the accepted risk, the replay says:\n%s", accepted.Explain())
			}
		})
	}
}

// Only a run that demands a complete pass fails for such a lease. That demand can come from a variable, which the replay lacks.
func TestLeaseOfWholeWindowFailsAgain(t *testing.T) {
	h := scenarios.InMemory(func() scenarios.Store {
		var mu sync.Mutex
		ends := map[string]time.Time{}
		const ttl = 24 * time.Hour
		return scenarios.ByKey{Lease: ttl, TTL: ttl,
			Begin: func(_ context.Context, c scenarios.Call) (bool, error) {
				mu.Lock()
				defer mu.Unlock()
				if c.Now().Before(ends[c.Key()]) {
					return false, nil
				}
				ends[c.Key()] = c.Now().Add(ttl)
				return true, nil
			},
			Complete: func(context.Context, scenarios.Call) error { return nil },
		}
	})
	r, err := testharness.Run(t, h, scenarios.Complete(), func(c *config.Config) { c.FailFast = true })
	if err != nil || r.Verdict != checker.Violated {
		t.Fatalf("%v\n%s", err, r.Explain())
	}
	testharness.WantSameFailure(t, h, &r)
}
