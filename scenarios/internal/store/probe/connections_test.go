package probe_test

import (
	"context"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
	"github.com/effectonce/effectonce/scenarios/internal/store/probe"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

var servers = testservers.NewServers()

func TestMain(m *testing.M) { os.Exit(servers.RunTests(m)) }

// probed probes a harness without running a plan.
func probed(t *testing.T, h scenarios.Harness) (gaps string, err error) {
	t.Helper()
	found, err := probe.Store(t.Context(), target.Target{Harness: &h}, &sandbox.Server{Run: uint64(time.Now().UnixNano())}, &config.Config{})
	return strings.Join(found.Gaps, "\n"), err
}

type openStore = func(context.Context, scenarios.Env) (model.Store, error)

// openRedis opens the Redis store at an address; an empty one is the server's own.
func openRedis(t *testing.T) (open func(ctx context.Context, namespace, addr string) (*redis.Store, error)) {
	server := servers.NeedRedis(t)
	return func(ctx context.Context, namespace, addr string) (*redis.Store, error) {
		return redis.Open(ctx, server.DSN(), redis.Options{Namespace: namespace, Addr: addr})
	}
}

func TestStoreThatMissesEnvAddrIsRefused(t *testing.T) {
	testlevel.CI(t, "it waits for requests that never come")
	open := openRedis(t)
	shared := func(key func(scenarios.Env) string) openStore {
		var mu sync.Mutex
		clients := map[string]model.Store{}
		return func(ctx context.Context, env scenarios.Env) (model.Store, error) {
			mu.Lock()
			defer mu.Unlock()
			if s := clients[key(env)]; s != nil {
				return s, nil
			}
			s, err := open(context.WithoutCancel(ctx), env.Namespace, env.Addr)
			if err == nil {
				clients[key(env)] = unclosed{s}
			}
			return clients[key(env)], err
		}
	}
	for name, c := range map[string]struct {
		open openStore
		want string
	}{
		"dials the server": {func(ctx context.Context, env scenarios.Env) (model.Store, error) {
			return open(ctx, env.Namespace, "")
		}, "sent nothing to Env.Addr"},
		"pings Env.Addr, then dials the server": {func(ctx context.Context, env scenarios.Env) (model.Store, error) {
			if s, err := open(ctx, env.Namespace, env.Addr); err != nil {
				return nil, err
			} else if err := s.Close(); err != nil {
				return nil, err
			}
			return open(ctx, env.Namespace, "")
		}, "sent nothing to Env.Addr"},
		"one client for all workers": {shared(func(env scenarios.Env) string { return env.Namespace }), "a second worker sent nothing to its own Env.Addr"},
		"dials nobody": {func(context.Context, scenarios.Env) (model.Store, error) {
			return &lazy{open: func(ctx context.Context) (*redis.Store, error) { return open(ctx, "n", "127.0.0.1:1") }}, nil
		}, "no request of the store came to Env.Addr, and its calls fail: "},
	} {
		t.Run(name, func(t *testing.T) {
			h := servers.Redis(t)
			h.Open = c.open
			if _, err := probed(t, h); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error %v, want %q in it", err, c.want)
			}
		})
	}
}

// Each of these stores uses Env.Addr, but not in the first moment.
func TestStoreThatConnectsLateIsAccepted(t *testing.T) {
	open := openRedis(t)
	for name, openLate := range map[string]func(*lazy) model.Store{
		"at the first call":            func(s *lazy) model.Store { return s },
		"the first claim from a cache": func(s *lazy) model.Store { return &firstFromCache{Store: s} },
		"completions are sent later":   func(s *lazy) model.Store { return &completesLater{Store: s} },
	} {
		t.Run(name, func(t *testing.T) {
			h := servers.Redis(t)
			h.Open = func(_ context.Context, env scenarios.Env) (model.Store, error) {
				return openLate(&lazy{open: func(ctx context.Context) (*redis.Store, error) { return open(ctx, env.Namespace, env.Addr) }}), nil
			}
			if gaps, err := probed(t, h); err != nil || strings.Contains(gaps, "Env.Addr") {
				t.Errorf("error %v, gaps %q; want none about Env.Addr", err, gaps)
			}
		})
	}
}

// A store may keep claims on one server and completions on another. The report then says what was not broken.
func TestMethodThatMissesEnvAddrIsAGap(t *testing.T) {
	open := openRedis(t)
	h := servers.Redis(t)
	h.Open = func(ctx context.Context, env scenarios.Env) (model.Store, error) {
		proxied, err := open(ctx, env.Namespace, env.Addr)
		if err != nil {
			return nil, err
		}
		direct, err := open(ctx, env.Namespace, "")
		return completesElsewhere{proxied, direct}, err
	}
	if gaps, err := probed(t, h); err != nil || !strings.Contains(gaps, "Env.Addr: Complete sent no request to it") {
		t.Errorf("error %v, gaps %q; want one about Complete", err, gaps)
	}
}

// unclosed is a store whose client outlives each worker.
type unclosed struct{ model.Store }

// lazy connects at its first call.
type lazy struct {
	open  func(context.Context) (*redis.Store, error)
	mu    sync.Mutex
	store *redis.Store
}

func (l *lazy) connected(ctx context.Context) (*redis.Store, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.store != nil {
		return l.store, nil
	}
	s, err := l.open(ctx)
	if err == nil {
		l.store = s
	}
	return s, err
}

func (l *lazy) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (model.Record, bool, error) {
	s, err := l.connected(ctx)
	if err != nil {
		return model.Record{}, false, err
	}
	return s.Begin(ctx, consumer, id, now, lease)
}

func (l *lazy) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	s, err := l.connected(ctx)
	if err != nil {
		return err
	}
	return s.Complete(ctx, consumer, id, now)
}

func (l *lazy) Prune(ctx context.Context, before time.Time) (int, error) {
	s, err := l.connected(ctx)
	if err != nil {
		return 0, err
	}
	return s.Prune(ctx, before)
}

func (l *lazy) Close() error {
	if l.store == nil {
		return nil
	}
	return l.store.Close()
}

// firstFromCache answers one claim without its server.
type firstFromCache struct {
	model.Store
	once sync.Once
}

func (f *firstFromCache) Begin(ctx context.Context, consumer, id string, now time.Time, lease time.Duration) (r model.Record, ok bool, err error) {
	cached := false
	f.once.Do(func() { cached = true })
	if cached {
		return model.Record{State: model.Processing, Attempts: 1, LeaseUntil: now.Add(lease), UpdatedAt: now, Token: "1"}, true, nil
	}
	return f.Store.Begin(ctx, consumer, id, now, lease)
}

// completesLater answers before it has told its server. This is a bug for the plans to find.
type completesLater struct{ model.Store }

func (c *completesLater) Complete(_ context.Context, consumer, id string, now time.Time) error {
	time.AfterFunc(20*time.Millisecond, func() { _ = c.Store.Complete(context.Background(), consumer, id, now) })
	return nil
}

type completesElsewhere struct {
	model.Store
	direct *redis.Store
}

func (c completesElsewhere) Complete(ctx context.Context, consumer, id string, now time.Time) error {
	return c.direct.Complete(ctx, consumer, id, now)
}

func (c completesElsewhere) Close() error { return c.direct.Close() }
