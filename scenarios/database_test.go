package scenarios_test

import (
	"context"
	"slices"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios"
)

// databaseAt connects to a list of addresses, and notes in calls what becomes of its namespace.
func databaseAt(calls *[]string, upstreams ...string) scenarios.Database[[]string] {
	return scenarios.Database[[]string]{
		Upstreams: upstreams,
		Connect:   func(_ context.Context, _ string, addrs []string) ([]string, error) { return addrs, nil },
		Prepare: func(_ context.Context, namespace string) error {
			*calls = append(*calls, "prepare "+namespace+" on "+upstreams[0])
			return nil
		},
		EffectStatement: func(_, messageID, _ string) string { return "insert " + messageID + " on " + upstreams[0] },
	}
}

func TestBothGivesEachDatabaseItsAddresses(t *testing.T) {
	var calls []string
	redis := databaseAt(&calls, "redis:1")
	redis.Prepare, redis.EffectStatement = nil, nil
	three := scenarios.Both(redis, scenarios.Both(databaseAt(&calls, "postgres:2"), databaseAt(&calls, "mariadb:3")))
	var got scenarios.Two[[]string, scenarios.Two[[]string, []string]]
	h := three.Handler(func(on scenarios.Two[[]string, scenarios.Two[[]string, []string]]) adapters.Handler {
		got = on
		return func(context.Context, adapters.Message) error { return nil }
	})
	if _, err := h.OpenHandler(t.Context(), adapters.Env{Addr: "proxy:1", MoreAddrs: []string{"proxy:2", "proxy:3"}}); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(got.First, []string{"proxy:1"}) || !slices.Equal(got.Second.First, []string{"proxy:2"}) || !slices.Equal(got.Second.Second, []string{"proxy:3"}) {
		t.Errorf("connected to %v", got)
	}
	if h.Upstream != "redis:1" || !slices.Equal(h.MoreUpstreams, []string{"postgres:2", "mariadb:3"}) {
		t.Errorf("upstreams %s and %v", h.Upstream, h.MoreUpstreams)
	}
	if err := h.Prepare(t.Context(), "n"); err != nil || !slices.Equal(calls, []string{"prepare n on postgres:2", "prepare n on mariadb:3"}) {
		t.Errorf("%v %q", err, calls)
	}
	same := scenarios.Both(databaseAt(&calls, "postgres:2"), databaseAt(&calls, "postgres:2"))
	if err := same.Prepare(t.Context(), "n"); err == nil || len(calls) != 2 {
		t.Errorf("two databases with one name: %v", err)
	}
	if got := h.EffectStatement("n", "m1", "e"); got != "insert m1 on postgres:2" {
		t.Error(got)
	}
}
