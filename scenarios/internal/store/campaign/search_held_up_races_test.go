package campaign_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// busyMachine holds up the one race that shows a missing second look: a rival completes and unlocks while a Begin is under way.
type busyMachine struct {
	before string // the event that comes late
	holdUp func()
	times  int // how often each order of events is held up

	mu        sync.Mutex
	lastEvent time.Time
	events    map[string]string // so far, by key
	heldUp    map[string]int    // by the events before
}

func newBusyMachine(before string, times int, holdUp func()) *busyMachine {
	return &busyMachine{before: before, holdUp: holdUp, times: times, events: map[string]string{}, heldUp: map[string]int{}}
}

func (m *busyMachine) sinceLastEvent() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.lastEvent)
}

func (m *busyMachine) reach(key, event string) {
	if m.holdsUp(key, event) {
		m.holdUp()
	}
}

func (m *busyMachine) holdsUp(key, event string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lastEvent = time.Now()
	soFar := m.events[key]
	m.events[key] += event + " "
	untilRival, _, hasRival := strings.Cut(m.events[key], "complete unlock")
	beginWasOpen := strings.Count(untilRival, "ask") > strings.Count(untilRival, "answer")
	isOvertaken := hasRival && beginWasOpen
	isLaterBegin := strings.HasSuffix(soFar, "ask ")
	if event != m.before || !isOvertaken || isLaterBegin {
		return false
	}
	m.heldUp[soFar]++
	return m.heldUp[soFar] <= m.times
}

// lockAndResult is right only if Begin looks for the result again when it has the lock.
type lockAndResult struct {
	lease, ttl time.Duration
	looksTwice bool
	machine    *busyMachine
}

func (s lockAndResult) open(client *redis.Client) scenarios.Store {
	unlock := func(ctx context.Context, key, token string) error {
		const script = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`
		return client.Eval(ctx, script, []string{"lock:" + key}, token).Err()
	}
	return scenarios.ByClaim[string]{Lease: s.lease, TTL: s.ttl,
		Begin: func(ctx context.Context, c scenarios.Call) (string, bool, error) {
			s.machine.reach(c.Key(), "ask")
			defer s.machine.reach(c.Key(), "answer")
			results, err := client.Exists(ctx, "result:"+c.Key()).Result()
			if err != nil || results > 0 {
				return "", false, err
			}
			token := rand.Text()
			locked, err := client.SetNX(ctx, "lock:"+c.Key(), token, s.lease).Result()
			if err != nil || !locked || !s.looksTwice {
				return token, locked, err
			}
			results, err = client.Exists(ctx, "result:"+c.Key()).Result()
			if err != nil || results > 0 {
				_ = unlock(ctx, c.Key(), token) // if this fails, the lock ends with its lease
				return "", false, err
			}
			return token, true, nil
		},
		CompleteByKey: func(ctx context.Context, c scenarios.Call) error {
			s.machine.reach(c.Key(), "complete")
			return client.Set(ctx, "result:"+c.Key(), "done", s.ttl).Err()
		},
		Release: func(ctx context.Context, c scenarios.Call, token string) error {
			s.machine.reach(c.Key(), "unlock")
			return unlock(ctx, c.Key(), token)
		},
	}
}

func TestBusyMachineHidesNoOvertaking(t *testing.T) {
	testlevel.Long(t, "it waits for slow calls")
	testlevel.Alone(t, "its leases end in real time")
	const fewTimes, always = 4, 1_000_000
	for _, c := range []struct {
		name       string
		lease, ttl time.Duration
		before     string
		times      int
	}{
		{"a slow rival seems to wait", 30 * time.Second, 24 * time.Hour, "unlock", fewTimes},
		{"the record ends before the answer", 400 * time.Millisecond, time.Second, "answer", fewTimes},
		{"no try is in time", 30 * time.Second, 24 * time.Hour, "unlock", always},
	} {
		for _, isRight := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, right=%t", c.name, isRight), func(t *testing.T) {
				t.Parallel()
				machine := newBusyMachine(c.before, c.times, func() { time.Sleep(time.Second) })
				store := lockAndResult{lease: c.lease, ttl: c.ttl, looksTwice: isRight, machine: machine}
				r := testharness.Explore(t, redistest.Database(t).Store(store.open), testharness.EveryRisk,
					scenarios.Only(scenarios.Handwritten), scenarios.Without(scenarios.Concurrent), scenarios.Complete(), scenarios.Budget(time.Second))

				isViolated := r.Verdict == checker.Violated
				namesGap := strings.Contains(strings.Join(r.Gaps, "\n"), "some races")
				switch {
				case isRight && isViolated:
					t.Errorf("a right store is accused: %s", r.Explain())
				case c.times == always && !isViolated && !namesGap:
					t.Errorf("the pass does not name the races that it has missed: %q", r.Gaps)
				case c.times == fewTimes && !isRight && !isViolated:
					t.Errorf("want a violation, got %s, with the gaps %q", r.Verdict, r.Gaps)
				}
			})
		}
	}
}
