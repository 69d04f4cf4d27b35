package consume_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"testing"

	"pgregory.net/rapid"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/adapters/redisttl"
	"github.com/effectonce/effectonce/model"
)

// The first test that needs a server starts it.
var (
	postgresServer = backend.Share(backend.Postgres)
	redisServer    = backend.Share(backend.RealRedis)
)

func TestMain(m *testing.M) {
	if job := os.Getenv(workerVariable); job != "" {
		if err := runWorker(context.Background(), job); err != nil {
			log.Fatal(err)
		}
		return
	}
	code := m.Run()
	if err := errors.Join(postgresServer.Close(), redisServer.Close()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// shippedStore is a store of this module, in a namespace of its own.
type shippedStore struct {
	store interface {
		model.Store
		model.Reader
	}
	ledger       func() ([]model.Applied, error) // nil if the store commits no effects
	expireClaims func(consumer string) error     // nil if the callers' clock ends a lease
	namespace    string
}

func openMemory(*testing.T) shippedStore {
	space := memory.New(memory.Options{})
	return shippedStore{store: space.Open(), ledger: func() ([]model.Applied, error) { return space.Effects(), nil }}
}

func openPostgres(t *testing.T) shippedStore {
	dsn, namespace := postgresServer.Need(t).DSN(), namespaces.New(rand.Uint64(), 1)
	admin, err := postgres.OpenAdmin(t.Context(), dsn)
	must(t, err)
	t.Cleanup(admin.Close)
	must(t, admin.Prepare(t.Context(), namespace))
	t.Cleanup(func() { must(t, admin.Drop(context.Background(), namespace)) })
	store, err := postgres.Open(t.Context(), dsn, postgres.OpenOptions{Options: postgres.Options{Schema: namespace}})
	must(t, err)
	t.Cleanup(store.Close)
	must(t, store.Warm(t.Context()))
	ledger := func() ([]model.Applied, error) { return admin.Effects(t.Context(), namespace) }
	return shippedStore{store: store, ledger: ledger, namespace: namespace}
}

func redisNamespace(t *testing.T) (url, namespace string) {
	url, namespace = redisServer.Need(t).DSN(), namespaces.New(rand.Uint64(), 1)
	t.Cleanup(func() { must(t, redis.Drop(context.Background(), url, namespace)) })
	return url, namespace
}

func openRedis(t *testing.T) shippedStore {
	url, namespace := redisNamespace(t)
	store, err := redis.Open(t.Context(), url, redis.Options{Namespace: namespace})
	must(t, err)
	t.Cleanup(func() { store.Close() }) // a test may have closed it
	ledger := func() ([]model.Applied, error) { return redis.Effects(t.Context(), url, namespace) }
	return shippedStore{store: store, ledger: ledger, namespace: namespace}
}

func openRedisTTL(t *testing.T) shippedStore {
	url, namespace := redisNamespace(t)
	store, err := redisttl.Open(t.Context(), url, redisttl.Options{Namespace: namespace})
	must(t, err)
	t.Cleanup(func() { store.Close() }) // a test may have closed it
	client, err := redis.NewClient(url, redis.Options{Namespace: namespace})
	must(t, err)
	t.Cleanup(func() { must(t, client.Close()) })
	prefix, err := redis.Prefix(namespace)
	must(t, err)
	expireClaims := func(consumer string) error {
		keys := fmt.Sprintf("%st:%d:%s*", prefix, len(consumer), consumer)
		return client.Eval(t.Context(), expireClaimsScript, nil, keys).Err()
	}
	return shippedStore{store: store, expireClaims: expireClaims, namespace: namespace}
}

// expireClaimsScript ends the TTL of each matching key that is not DONE.
const expireClaimsScript = `for _, key in ipairs(redis.call('KEYS', ARGV[1])) do
  if redis.call('GETRANGE', key, 0, 1) ~= 'd:' then redis.call('PEXPIRE', key, 0) end
end
return 0`

// eachDeadLetterer runs a test on each shipped store that keeps dead letters.
func eachDeadLetterer(t *testing.T, test func(*testing.T, shippedStore)) {
	t.Run("memory", func(t *testing.T) { test(t, openMemory(t)) })
	t.Run("postgres", func(t *testing.T) { test(t, openPostgres(t)) })
	t.Run("redis", func(t *testing.T) { test(t, openRedis(t)) })
}

func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
