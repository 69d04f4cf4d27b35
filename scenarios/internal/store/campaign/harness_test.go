package campaign_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func neverOpened(context.Context, scenarios.Env) (model.Store, error) {
	return nil, errors.New("the store was opened before the harness was checked")
}

func TestInvalidHarnessIsRefused(t *testing.T) {
	inbox := func(context.Context, scenarios.Env) (model.Inbox, error) { return nil, nil }
	withContract := func(c model.Contract) scenarios.Harness {
		return scenarios.Harness{Name: "h", Open: neverOpened, Contract: c}
	}
	for name, c := range map[string]struct {
		h    scenarios.Harness
		want string
	}{
		"no open function":      {scenarios.Harness{Name: "h"}, "none of Open, OpenInbox, OpenConsumer, OpenHandler, Loop is set"},
		"two open functions":    {scenarios.Harness{Name: "h", Open: neverOpened, OpenInbox: inbox}, "2 of Open, OpenInbox, OpenConsumer, OpenHandler, Loop are set"},
		"inbox without effects": {scenarios.Harness{Name: "h", OpenInbox: inbox}, "by counting its effects"},
		"short window":          {withContract(model.Contract{Window: time.Hour}), "Window 1h0m0s is not longer than Redelivery 24h0m0s"},
		"negative precision":    {withContract(model.Contract{Precision: -1}), "Precision -1ns is negative"},
		"negative lease":        {withContract(model.Contract{MinLease: -1}), "MinLease -1ns is negative"},
		"waiver of nothing":     {withContract(model.Contract{Waivers: []model.Waiver{{Invariant: "Nonsense", Reason: "r"}}}), `unknown invariant "Nonsense"`},
		"waiver without reason": {withContract(model.Contract{Waivers: []model.Waiver{{Invariant: model.NoEarlySteal}}}), "has no reason"},
		"upstream without port": {scenarios.Harness{Name: "h", Open: neverOpened, Upstream: "localhost"}, `Upstream "localhost" is not host:port`},
	} {
		t.Run(name, func(t *testing.T) { testharness.WantRefused(t, c.h, c.want) })
	}
}

func TestStoreWithEffectsNeedsEffectsFunction(t *testing.T) {
	h := testharness.Memory()
	h.Effects = nil
	testharness.WantRefused(t, h, "Effects is not set")
}

func TestNamespacesMustBeSeparate(t *testing.T) {
	testlevel.Long(t, "it searches all races, or does all of the least work")
	store := flawed.NewMemory(flawed.None)
	h := scenarios.Harness{
		Name:    "one map for all",
		Open:    func(context.Context, scenarios.Env) (model.Store, error) { return store, nil },
		Effects: func(context.Context, string) ([]model.Applied, error) { return store.Effects(), nil },
	}
	testharness.WantRefused(t, h, "use Env.Namespace in Open, or set Contract.SharedNamespace")
	h.Contract.SharedNamespace = true
	for range 2 { // the second run must not meet records of the first one
		if r := testharness.Explore(t, h, scenarios.Plans(100), scenarios.Without(scenarios.Chaos, scenarios.Handwritten)); r.Verdict == checker.Violated {
			t.Fatal(r.Explain(), r.Plan)
		}
	}
}

func TestMissingServerIsReportedWithinSeconds(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	h := scenarios.Harness{Name: "h", Open: neverOpened, Upstream: l.Addr().String()}
	l.Close()
	testharness.WantRefused(t, h, "cannot connect to the server")
}
