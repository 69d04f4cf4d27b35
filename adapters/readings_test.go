package adapters_test

import (
	"context"
	"errors"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

const day = 24 * time.Hour

// marks is an inbox in memory that goes by Call.Now. Its fields are the ways in which the tests vary it.
type marks struct {
	unit   time.Duration                                 // of its times
	isLazy bool                                          // Once ignores an expired mark
	cutOff func(given time.Time) time.Time               // of its job
	before func(adapters.Call) (forgets bool, err error) // runs first in each Once
	facts  model.Contract

	isQueue bool // the job stops at the first young mark
	trimsTo int  // the job keeps no more marks; 0: it keeps any number
}

func (m marks) harness() adapters.Harness {
	return adapters.InMemory(func() adapters.Store {
		var mu sync.Mutex
		marked := map[string]time.Time{}
		var order []string
		once := func(ctx context.Context, c adapters.Call) (bool, error) {
			mu.Lock()
			defer mu.Unlock()
			at, isKnown := marked[c.Key()]
			if m.before != nil && isKnown {
				forgets, err := m.before(c)
				if err != nil {
					return false, err
				}
				isKnown = !forgets
			}
			isIgnored := m.isLazy && c.Now().Sub(at) >= day
			if isKnown && !isIgnored {
				return false, nil
			}
			if err := c.Apply(ctx); err != nil {
				return false, err
			}
			marked[c.Key()] = c.Now().Truncate(m.unit)
			order = append(order, c.Key())
			return true, nil
		}
		job := func(_ context.Context, cutOff time.Time) (int, error) {
			mu.Lock()
			defer mu.Unlock()
			if m.cutOff != nil {
				cutOff = m.cutOff(cutOff)
			}
			if !m.isQueue {
				maps.DeleteFunc(marked, func(_ string, at time.Time) bool { return at.Before(cutOff) })
				return 0, nil
			}
			for len(order) > 0 && (marked[order[0]].Before(cutOff) || 0 < m.trimsTo && m.trimsTo < len(order)) {
				delete(marked, order[0])
				order = order[1:]
			}
			return 0, nil
		}
		return adapters.Inbox{Once: once, Prune: job, TTL: day, Contract: m.facts}
	})
}

// onFirstDuplicate acts once in a whole test, in its first plan.
func onFirstDuplicate(forgets bool, err error) func(adapters.Call) (bool, error) {
	var hasActed atomic.Bool
	return func(c adapters.Call) (bool, error) {
		if !strings.HasSuffix(c.ID(), "-m1") || hasActed.Swap(true) {
			return false, nil
		}
		return forgets, err
	}
}

func TestReadings(t *testing.T) {
	testlevel.CI(t, "it runs tests of many stores")
	tooShort := func(given time.Time) time.Time { return given.Add(time.Hour) }
	byRealClock := func(time.Time) time.Time { return time.Now().Add(-day) }
	errTimeout := errors.New("connect: the timeout has expired")
	failsInPlans := func(c adapters.Call) (bool, error) {
		if strings.Contains(c.ID(), "m1") {
			return false, errTimeout
		}
		return false, nil
	}
	for name, c := range map[string]struct {
		store marks
		want  checker.Verdict
		says  string
	}{
		"only the job forgets":      {marks{}, checker.Pass, "a record ends only when Prune runs"},
		"the job has a queue":       {marks{isQueue: true}, checker.Pass, "a record ends only when Prune runs"},
		"the job trims it":          {marks{isQueue: true, trimsTo: 3000}, checker.Pass, "the store forgot a message inside its window"},
		"the test forbids that":     {marks{facts: model.Contract{Retention: model.ByItself}}, checker.Violated, "Let a claim replace an expired record"},
		"the job comes too early":   {marks{cutOff: tooShort}, checker.Violated, "Let Prune spare"},
		"a claim forgets, too":      {marks{isLazy: true}, checker.Pass, "a record has to end by itself"},
		"its job comes too early":   {marks{isLazy: true, cutOff: tooShort}, checker.Violated, "Let Prune spare"},
		"its job has another clock": {marks{isLazy: true, cutOff: byRealClock}, checker.Pass, "what Prune removes, because it goes by the real clock"},
		"whole seconds":             {marks{unit: time.Second}, checker.Pass, "to the second"},
		"whole minutes":             {marks{unit: time.Minute}, checker.Violated, ""},
		"one timeout":               {marks{before: onFirstDuplicate(false, errTimeout)}, checker.Inconclusive, "may be a busy machine"},
		"an error each time":        {marks{before: failsInPlans}, checker.Violated, errTimeout.Error()},
		"one second grant":          {marks{before: onFirstDuplicate(true, nil)}, checker.Violated, ""},
	} {
		t.Run(name, func(t *testing.T) {
			options := []scenarios.Option{scenarios.Without(scenarios.Concurrent, scenarios.Chaos), scenarios.Plans(200), scenarios.Seed(1)}
			r := scenarios.Must(scenarios.Explore(t.Context(), c.store.harness(), options...))
			text := r.Explain() + r.Reading + strings.Join(append(r.Gaps, r.Observed...), "\n")
			if r.Verdict != c.want || !strings.Contains(text, c.says) {
				t.Errorf("want %s with %q:\n%s", c.want, c.says, text)
			}
		})
	}
}
