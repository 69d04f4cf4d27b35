package redis_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/redis"
	"github.com/effectonce/effectonce/adapters/redisttl"
	"github.com/effectonce/effectonce/model"
)

// These tests hold both stores against the settings of a server.

type warmable interface {
	model.Store
	Warm(context.Context) error
}

// ownServer starts a server whose settings the test may change.
func ownServer(t *testing.T) (*backend.Server, *goredis.Client) {
	own := backend.Share(func(ctx context.Context, o backend.Options) (*backend.Server, error) {
		o.Force = backend.KindProcess
		return backend.RealRedis(ctx, o)
	})
	t.Cleanup(func() { own.Close() })
	server := own.Need(t)
	client, err := redis.NewClient(server.DSN(), redis.Options{Namespace: "n"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return server, client
}

func configure(t *testing.T, client *goredis.Client, settings string) {
	t.Helper()
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		if err := client.ConfigSet(t.Context(), name, value).Err(); err != nil {
			t.Fatal(err)
		}
	}
}

// newStores returns both stores, which nobody has warmed.
func newStores(t *testing.T, client *goredis.Client, o redis.Options) (indexed *redis.Store, expiring *redisttl.Store) {
	o.Namespace = "n"
	indexed, err := redis.New(client, o)
	if err != nil {
		t.Fatal(err)
	}
	expiring, err = redisttl.New(client, redisttl.Options{Namespace: "n", AllowEviction: o.AllowEviction, AllowLossOnCrash: o.AllowLossOnCrash})
	if err != nil {
		t.Fatal(err)
	}
	return indexed, expiring
}

func beginOn(t *testing.T, s model.Store) error {
	_, _, err := s.Begin(t.Context(), "c", t.Name(), time.Now(), time.Minute)
	return err
}

// wantRefusal checks the first Begin, and Warm. An empty option means that both succeed.
func wantRefusal(t *testing.T, s warmable, option string) {
	t.Helper()
	begun := beginOn(t, s)
	for _, err := range []error{begun, s.Warm(t.Context())} {
		if (err == nil) != (option == "") || !strings.Contains(fmt.Sprint(err), option) {
			t.Errorf("%T: got %v, want a refusal that names %q", s, err, option)
		}
	}
	// ErrRefused would blame the message, and package consume would bury it.
	if errors.Is(begun, model.ErrRefused) || model.OutcomeOf(begun) == model.Unknown {
		t.Errorf("%T: Begin's error has the wrong kind: %v", s, begun)
	}
}

func TestServerThatLosesRecordsIsRefused(t *testing.T) {
	_, client := ownServer(t)
	const eviction, crash = "AllowEviction", "AllowLossOnCrash"
	for _, c := range []struct {
		settings          string
		options           redis.Options
		indexed, expiring string // the option that each store names
	}{
		{settings: "maxmemory=1gb maxmemory-policy=noeviction"},
		{settings: "maxmemory-policy=volatile-lru", expiring: eviction},
		{settings: "maxmemory-policy=allkeys-lfu", indexed: eviction, expiring: eviction},
		{options: redis.Options{AllowLossOnCrash: true}, indexed: eviction, expiring: eviction},
		{options: redis.Options{AllowEviction: true}},
		{settings: "maxmemory=0"},
		{settings: "appendonly=no", indexed: crash, expiring: crash},
		{options: redis.Options{AllowEviction: true}, indexed: crash, expiring: crash},
		{options: redis.Options{AllowLossOnCrash: true}},
	} {
		configure(t, client, c.settings) // the settings of earlier rows stay
		indexed, expiring := newStores(t, client, c.options)
		wantRefusal(t, indexed, c.indexed)
		wantRefusal(t, expiring, c.expiring)
	}
}

func TestServerThatHidesSettingsAndTimeIsAccepted(t *testing.T) {
	_, client := ownServer(t)
	configure(t, client, "appendonly=no")
	indexed, expiring := newStores(t, client, redis.Options{})
	if now, err := indexed.ServerTime(t.Context()); err != nil || time.Since(now).Abs() > time.Minute {
		t.Errorf("the server's time is %v, %v", now, err)
	}
	if err := client.Do(t.Context(), "acl", "setuser", "default", "-info", "-time").Err(); err != nil {
		t.Fatal(err)
	}
	wantRefusal(t, indexed, "")
	wantRefusal(t, expiring, "")
	if _, err := indexed.ServerTime(t.Context()); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("got %v, want ErrUnsupported", err)
	}
}

func TestServerThatWasDownIsCheckedLater(t *testing.T) {
	server, client := ownServer(t)
	store, _ := newStores(t, client, redis.Options{})
	if err := server.Kill(t.Context()); err != nil {
		t.Fatal(err)
	}
	if beginOn(t, store) == nil {
		t.Fatal("Begin works without a server")
	}
	if err := server.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	configure(t, client, "appendonly=no")
	wantRefusal(t, store, "AllowLossOnCrash")
}

func TestServerThatPassedIsNotAskedAgain(t *testing.T) {
	_, client := ownServer(t)
	store, _ := newStores(t, client, redis.Options{})
	first := beginOn(t, store)
	configure(t, client, "appendonly=no")
	if err := errors.Join(first, beginOn(t, store)); err != nil {
		t.Error(err)
	}
}

func TestWorkerStartsOnFullServer(t *testing.T) {
	_, client := ownServer(t)
	configure(t, client, "maxmemory=1")
	_, expiring := newStores(t, client, redis.Options{})
	if err := expiring.Warm(t.Context()); err != nil {
		t.Error(err)
	}
}
