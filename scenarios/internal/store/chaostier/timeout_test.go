package chaostier_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// shortTimeout is a correct store with a timeout of its own for each call. The server may still execute the call after the
// timeout.
type shortTimeout struct {
	store  model.Store
	fencer model.Fencer
	after  time.Duration
	calls  *atomic.Int64
}

func (h *shortTimeout) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	ctx, cancel := context.WithTimeout(ctx, h.after)
	defer cancel()
	record, claimed, err := h.store.Begin(ctx, consumer, id, now, lease)
	if h.after < time.Millisecond && h.calls.Add(1)%8 == 0 { // Go's timers are coarser than that, so each reply could win
		return model.Record{}, false, context.DeadlineExceeded
	}
	return record, claimed, err
}

func (h *shortTimeout) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, h.after)
	defer cancel()
	return h.store.Complete(ctx, consumer, id, now)
}

func (h *shortTimeout) CompleteClaim(ctx context.Context, consumer, id string, claim model.Record, now time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, h.after)
	defer cancel()
	return h.fencer.CompleteClaim(ctx, consumer, id, claim, now)
}

func (h *shortTimeout) Prune(ctx context.Context, before time.Time) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, h.after)
	defer cancel()
	return h.store.Prune(ctx, before)
}

func (h *shortTimeout) Close() { _ = h.store.(interface{ Close() error }).Close() }

func TestStoreTimeoutIsNoViolation(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	const shorterThanCall, short = 50 * time.Microsecond, 15 * time.Millisecond
	for _, c := range []struct {
		after   time.Duration
		tier    scenarios.Tier
		classes []scenarios.FaultClass
	}{
		{shorterThanCall, scenarios.Stepped, nil},
		{shorterThanCall, scenarios.Concurrent, nil},
		{short, scenarios.Chaos, []scenarios.FaultClass{scenarios.ClassNetwork, scenarios.ClassServerPause, scenarios.ClassRequest}},
	} {
		t.Run(fmt.Sprintf("%v, %s", c.after, c.tier), func(t *testing.T) {
			h := servers.Redis(t)
			if s := servers.NeedRedis(t); s.Kind == backend.KindMiniredis {
				t.Skip("miniredis answers before the timeout; install redis-server; then add -count=1")
			}
			open, calls := h.Open, &atomic.Int64{}
			h.Name = "redis with a short timeout"
			h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
				s, err := open(ctx, env)
				if err != nil {
					return nil, err
				}
				return &shortTimeout{s, s.(model.Fencer), c.after, calls}, nil
			}
			r, err := scenarios.Explore(t.Context(), h, scenarios.Only(c.tier), scenarios.Classes(c.classes...), scenarios.Budget(time.Second), scenarios.Plans(30))
			if c.after == shorterThanCall && strings.Contains(fmt.Sprint(err), "fails for every new message, without any fault") {
				return // on this machine no Begin, or no Complete, is fast enough
			}
			if err != nil || r.Verdict == checker.Violated {
				t.Fatal(err, r.Explain())
			}
			if r.Counts.Unknown == 0 {
				t.Errorf("%d calls, and no timeout", r.Counts.Operations)
			}
		})
	}
}

// sqlError is an error as Postgres drivers return it.
type sqlError string

func (s sqlError) Error() string    { return "ERROR: (SQLSTATE " + string(s) + ")" }
func (s sqlError) SQLState() string { return string(s) }

// failingBegin returns an error from every 20th Begin.
type failingBegin struct {
	*memory.Handle
	err   sqlError
	calls *atomic.Int64
}

func (s failingBegin) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	if s.calls.Add(1)%20 == 0 {
		return model.Record{}, false, fmt.Errorf("begin: %w", s.err)
	}
	return s.Handle.Begin(ctx, consumer, id, now, lease)
}

// 57014 is the error of a statement_timeout, which the store has chosen itself. 40001 is a serialization failure, which
// the store has to retry.
func TestStatementTimeoutIsNoViolation(t *testing.T) {
	testlevel.Long(t, "it runs many chaos plans, and waits for timeouts or restarts")
	for code, want := range map[sqlError]checker.Verdict{"57014": checker.Pass, "40001": checker.Violated} {
		spaces := scenarios.PerNamespace(func() *memory.Space { return memory.New(memory.Options{}) })
		r := testharness.Explore(t, scenarios.Harness{
			Name: "fails with " + string(code), Contract: memory.Contract(), Drop: spaces.Drop,
			Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
				return failingBegin{spaces.Get(env.Namespace).Open(), code, new(atomic.Int64)}, nil
			},
			Effects: func(_ context.Context, namespace string) ([]model.Applied, error) {
				return spaces.Get(namespace).Effects(), nil
			},
		}, scenarios.Only(scenarios.Stepped, scenarios.Concurrent), scenarios.Plans(300))
		if r.Verdict != want {
			t.Errorf("%s: %s, want %s\n%s", code, r.Verdict, want, r.Explain())
		}
	}
}
