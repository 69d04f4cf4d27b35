package redis

import (
	"context"
	"errors"
	"testing"

	"github.com/alicebob/miniredis/v2"
	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/model"
)

func TestNewClientSettings(t *testing.T) {
	client, err := NewClient("redis://127.0.0.1:1", Options{Namespace: "n", PoolSize: 3})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := CheckClient(client); err != nil {
		t.Error(err)
	}
	if o := client.Options(); o.ClientName != "n" || o.PoolSize != 3 || !o.ContextTimeoutEnabled {
		t.Errorf("name %q, pool of %d, context honoured %v", o.ClientName, o.PoolSize, o.ContextTimeoutEnabled)
	}
	if _, err := NewClient("redis://host?max_retries=2", Options{Namespace: "n"}); !errors.Is(err, ErrRetries) {
		t.Errorf("%v, want ErrRetries", err)
	}
	if _, err := Prefix("a{b"); err == nil {
		t.Error("Prefix accepts an invalid namespace")
	}
}

func TestPoolSizeOfURL(t *testing.T) {
	for _, c := range []struct {
		query        string
		option, want int
	}{{"", 0, 16}, {"?pool_size=100", 0, 100}, {"?pool_size=100", 3, 3}} {
		client, err := NewClient("redis://127.0.0.1:1"+c.query, Options{Namespace: "n", PoolSize: c.option})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if got := client.Options().PoolSize; got != c.want {
			t.Errorf("%q with PoolSize %d gives a pool of %d, want %d", c.query, c.option, got, c.want)
		}
	}
}

// warmer is a store whose Warm returns err.
type warmer struct{ err error }

func (w *warmer) Warm(context.Context) error { return w.err }

func TestWarmOrCloseClosesTheClientAfterAnError(t *testing.T) {
	server := miniredis.RunT(t)
	cold, unmade := errors.New("cold"), errors.New("unmade")
	for _, c := range []struct {
		store     *warmer
		err, want error
	}{
		{&warmer{}, nil, nil},
		{&warmer{cold}, nil, cold},
		{nil, unmade, unmade},
	} {
		client, err := NewClient("redis://"+server.Addr(), Options{Namespace: "n"})
		if err != nil {
			t.Fatal(err)
		}
		s, err := WarmOrClose(t.Context(), client, c.store, c.err)
		if !errors.Is(err, c.want) || (s != nil) != (c.want == nil) {
			t.Errorf("got %v, %v; want error %v", s, err, c.want)
		}
		if closed := errors.Is(client.Ping(t.Context()).Err(), goredis.ErrClosed); closed != (c.want != nil) {
			t.Errorf("error %v, client closed: %v", c.want, closed)
		}
		_ = client.Close() // WarmOrClose has already closed it in two of the cases
	}
}

func TestOutcomeClassifiesErrors(t *testing.T) {
	server := miniredis.RunT(t)
	client, err := NewClient("redis://"+server.Addr(), Options{Namespace: "n"})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for answer, want := range map[string]model.Outcome{"OOM x": model.NotApplied, "ERR x": model.Unknown} {
		server.SetError(answer)
		if got := Outcome(client.Set(t.Context(), "k", "v", 0).Err()); got != want {
			t.Errorf("%s: %v, want %v", answer, got, want)
		}
	}
	if Outcome(nil) != model.OK || Outcome(model.ErrFenced) != model.NotApplied {
		t.Error("Outcome differs from model.OutcomeOf for nil or ErrFenced")
	}
}
