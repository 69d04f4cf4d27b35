package probe_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/adapters/memory"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

func TestEffectsOfAllNamespacesAreRefused(t *testing.T) {
	spaces := map[string]*memory.Space{}
	h := scenarios.Harness{
		Name: "one ledger",
		Open: func(_ context.Context, env scenarios.Env) (model.Store, error) {
			if spaces[env.Namespace] == nil {
				spaces[env.Namespace] = memory.New(memory.Options{})
			}
			return spaces[env.Namespace].Open(), nil
		},
		Effects: func(context.Context, string) (all []model.Applied, _ error) {
			for _, s := range spaces {
				all = append(all, s.Effects()...)
			}
			return all, nil
		},
	}
	const want = "Effects returns effects of namespace"
	if _, err := probed(t, h); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %q in it", err, want)
	}
	h.Effects = func(_ context.Context, namespace string) ([]model.Applied, error) {
		return spaces[namespace].Effects(), nil
	}
	if _, err := probed(t, h); err != nil {
		t.Errorf("effects of one namespace: %v", err)
	}
}

func TestWaiversForMostInvariantsAreRefused(t *testing.T) {
	waive := func(ids ...model.InvariantID) scenarios.Harness {
		h := testharness.Memory()
		for _, id := range ids {
			h.Contract.Waivers = append(h.Contract.Waivers, model.Waiver{Invariant: id, Reason: "ticket 12"})
		}
		return h
	}
	var all []model.InvariantID
	for _, i := range model.Invariants() {
		all = append(all, i.ID)
	}
	if _, err := probed(t, waive(all...)); err == nil || !strings.Contains(err.Error(), "Waivers name 17 of the 17") {
		t.Errorf("all invariants waived: %v", err)
	}
	if _, err := probed(t, waive(model.DoneStaysDone, model.ForgottenAfterWindow, model.AttemptsCountClaims)); err != nil {
		t.Errorf("three invariants waived: %v", err)
	}
}

func TestRefusedKeysAreAGap(t *testing.T) {
	h := testharness.Memory()
	for name, c := range map[string]struct {
		accepts func(consumer, id string) error
		gap     bool
	}{
		"one form of id": {func(_, id string) error {
			if strings.Trim(id, "0123456789-m") != "" {
				return errors.New("no order number")
			}
			return nil
		}, true},
		"no NUL": {func(consumer, id string) error {
			if strings.Contains(consumer+id, "\x00") {
				return errors.New("has a NUL")
			}
			return nil
		}, false},
	} {
		h.Contract.AcceptsKey = c.accepts
		if gaps, err := probed(t, h); err != nil || strings.Contains(gaps, "Contract.AcceptsKey refuses most keys") != c.gap {
			t.Errorf("%s: error %v, gaps %q, want one about AcceptsKey: %v", name, err, gaps, c.gap)
		}
	}
}

func TestFieldThatIsNotSetIsAGap(t *testing.T) {
	onServer := servers.Redis(t)
	onServer.Settled, onServer.Drop = nil, nil
	for want, h := range map[string]scenarios.Harness{
		"Upstream is not set": testharness.Memory(), "Settled is not set": onServer, "Drop is not set": onServer,
	} {
		if gaps, err := probed(t, h); err != nil || strings.Count(gaps, want) != 1 {
			t.Errorf("error %v, gaps %q, want %q once", err, gaps, want)
		}
	}
	whole := servers.Redis(t)
	if whole.Settled == nil {
		t.Skip("miniredis has no Settled, so only a real Redis sets every field; install redis-server; then add -count=1")
	}
	if gaps, err := probed(t, whole); err != nil || gaps != "" {
		t.Errorf("everything is set: error %v, gaps %q", err, gaps)
	}
}

func TestControlThatFailsIsRefused(t *testing.T) {
	h := servers.Redis(t)
	h.Control = func(context.Context, string) error { return errors.New("wrong password") }
	if _, err := probed(t, h); err == nil || !strings.Contains(err.Error(), "Control fails, although the server accepts connections: wrong password") {
		t.Errorf("error %v, want one about Control", err)
	}
}
