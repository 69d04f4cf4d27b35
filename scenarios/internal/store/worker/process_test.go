package worker_test

import (
	"context"
	"net"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// isWorker reports whether this process is a worker process, so that a harness can behave differently there.
func isWorker() bool { return os.Getenv("EFFECTONCE_WORKER") != "" }

// ownMemory is the harness of a store in the memory of each worker process. Its server is a listener that never answers.
func ownMemory(t *testing.T, open func(env scenarios.Env, s *memory.Handle) (model.Store, error), env ...string) scenarios.Harness {
	t.Helper()
	const variable = "UPSTREAM_OF_PARENT"
	upstream := os.Getenv(variable)
	if upstream == "" {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		upstream = l.Addr().String()
	}
	return scenarios.Harness{
		Name: "own memory", Upstream: upstream, Control: func(context.Context, string) error { return nil },
		Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
			return open(env, memory.New(memory.Options{}).Open())
		},
		Effects: func(context.Context, string) ([]model.Applied, error) { return nil, nil },
		Process: &scenarios.Process{
			Args: []string{"-test.run=^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"},
			Env:  append(env, variable+"="+upstream),
		},
	}
}

// onePlan replays a plan in worker processes. A replay does not ask for requests at the server, and this store sends none.
func onePlan() []scenarios.Option {
	const text = `effectonce plan 1; tier concurrent; worker w1 zone=0; key k1 "orders" "m"; w1 begin k1 lease=1s; end 1`
	return []scenarios.Option{scenarios.Workers(scenarios.Processes), func(c *config.Config) { c.Plan = text }}
}

// panicking is a store that panics when the message "m" completes. The kit's warm-up has other messages.
type panicking struct{ model.Store }

func (p panicking) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	if id == "m" {
		var none map[string]int
		none[id]++
	}
	return p.Store.Complete(ctx, consumer, id, now)
}

func TestPanicInWorkerProcessPrintsPlan(t *testing.T) {
	h := ownMemory(t, func(_ scenarios.Env, s *memory.Handle) (model.Store, error) {
		if isWorker() {
			return panicking{struct{ model.Store }{s}}, nil
		}
		return struct{ model.Store }{s}, nil
	})
	t.Setenv("EFFECTONCE_PLAN", `effectonce plan 1; tier concurrent; worker w1 zone=0; key k1 "orders" "m"; w1 begin k1 lease=1s; w1 complete k1; end 2`)
	begun := time.Now()
	r, err := scenarios.Explore(t.Context(), h, scenarios.Workers(scenarios.Processes))
	if err == nil {
		t.Fatal(r.Verdict, r.Explain())
	}
	printed := err.Error()
	for _, want := range []string{"worker process w1 ended by itself (exit status 2)", "assignment to entry in nil map", ".Complete(", "EFFECTONCE_WORKERS=process "} {
		if !strings.Contains(printed, want) {
			t.Errorf("want %q in:\n%s", want, printed)
		}
	}
	_, after, _ := strings.Cut(printed, "EFFECTONCE_PLAN='")
	text, _, found := strings.Cut(after, "'")
	if _, err := plan.Parse(text); !found || err != nil {
		t.Errorf("no plan to run again (%v):\n%s", err, printed)
	}
	if took := time.Since(begun); took > time.Minute {
		t.Errorf("the panic was noticed after %v", took)
	}
}

// exiting is a store that ends its goroutine when the message "m" completes, as t.Fatal does.
type exiting struct{ model.Store }

func (e exiting) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	if id == "m" {
		runtime.Goexit()
	}
	return e.Store.Complete(ctx, consumer, id, now)
}

func TestGoexitInWorkerProcessIsReported(t *testing.T) {
	h := ownMemory(t, func(_ scenarios.Env, s *memory.Handle) (model.Store, error) {
		return exiting{struct{ model.Store }{s}}, nil
	})
	t.Setenv("EFFECTONCE_PLAN", `effectonce plan 1; tier concurrent; worker w1 zone=0; key k1 "orders" "m"; w1 begin k1 lease=1s; w1 complete k1; end 2`)
	r, err := scenarios.Explore(t.Context(), h, scenarios.Workers(scenarios.Processes))
	if err == nil {
		t.Fatal(r.Verdict, r.Explain())
	}
	for _, want := range []string{"called runtime.Goexit in worker_test.exiting.Complete (process_test.go:", "EFFECTONCE_WORKERS=process ", `w1 complete k1`} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("want %q in:\n%v", want, err)
		}
	}
}

func TestDifferentWorkerProcessIsRefused(t *testing.T) {
	sameStore := func(_ scenarios.Env, s *memory.Handle) (model.Store, error) { return s, nil }
	t.Run("fewer capabilities", func(t *testing.T) {
		h := ownMemory(t, func(_ scenarios.Env, s *memory.Handle) (model.Store, error) {
			if isWorker() {
				return struct{ model.Store }{s}, nil
			}
			return s, nil
		})
		testharness.WantRefused(t, h, "opened another store than this process", onePlan()...)
	})
	t.Run("cannot open the store", func(t *testing.T) {
		h := ownMemory(t, func(_ scenarios.Env, s *memory.Handle) (model.Store, error) {
			if isWorker() {
				return nil, net.ErrClosed
			}
			return s, nil
		})
		testharness.WantRefused(t, h, "in worker process w1: \""+net.ErrClosed.Error(), onePlan()...)
	})
	t.Run("does not call the kit", func(t *testing.T) {
		h := ownMemory(t, sameStore)
		h.Process.Args = []string{"-test.list=^$"}
		testharness.WantRefused(t, h, "ended before it opened the store (exit status 0)", onePlan()...)
	})
	t.Run("has another harness", func(t *testing.T) {
		h := ownMemory(t, sameStore)
		if isWorker() {
			h.Name = "another harness"
			if r := testharness.Explore(t, h); r.Verdict != checker.Inconclusive || !strings.Contains(r.Limit, "a worker of own memory") || r.Counts.Plans != 0 {
				t.Fatalf("%s, %s", r.Verdict, r.Limit)
			}
			t.Fatal("went on to the next harness")
		}
		testharness.WantRefused(t, h, "went on to the next harness", onePlan()...)
	})
}
