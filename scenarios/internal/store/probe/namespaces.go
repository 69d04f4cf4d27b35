package probe

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// checkNamespaces handles one message in two namespaces. If both see the same record or the same effect, plans would
// disturb each other and a correct store would be accused.
func checkNamespaces(ctx context.Context, here *sandbox.Sandbox, first *worker.Handle) error {
	t := here.Target
	if t.Contract.SharedNamespace {
		return nil
	}
	there := &sandbox.Sandbox{Target: t, Server: here.Server}
	defer there.Close(ctx)
	second, err := OpenFirst(ctx, there)
	if err != nil {
		return err
	}
	// Anything else that goes wrong here is for the plans to find.
	k := newMessage(t.Contract, 0, "")
	if claimed, _ := handleOnce(ctx, first, t.Contract, here.Namespace(), k); !claimed {
		return nil
	}
	if _, met := handleOnce(ctx, second, t.Contract, there.Namespace(), k); met {
		if first.NeedsClaim && t.Upstream == "" {
			return fmt.Errorf("scenarios: %s: two stores of InMemory share their records: make a new, empty store inside its function", t.Name)
		}
		if first.NeedsClaim {
			return fmt.Errorf("scenarios: %s: the stores of two plans share their records: "+
				"make a new store each time, from the client or address that the kit has passed to it", t.Name)
		}
		return fmt.Errorf("scenarios: %s: a record of namespace %q is visible in %q: use Env.Namespace in Open, or set Contract.SharedNamespace",
			t.Name, here.Namespace(), there.Namespace())
	}
	return checkEffects(ctx, here, there, first)
}

// checkEffects returns an error if Effects returns the effects of another namespace, because every effect of a plan would
// then seem to be there several times.
func checkEffects(ctx context.Context, here, there *sandbox.Sandbox, first *worker.Handle) error {
	if here.Target.Effects == nil {
		return nil
	}
	if first.Committer != nil { // an inbox or a consumer has written an effect already
		k := newMessage(here.Target.Contract, 1, "")
		_ = timeout.Call(ctx, func(ctx context.Context) error {
			claim, _, err := first.Store.Begin(ctx, k.Consumer, k.ID, plan.Epoch, leaseOf(here.Target.Contract))
			if err != nil {
				return err
			}
			return first.Committer.CommitEffect(ctx, k.Consumer, k.ID, claim, plan.Epoch, effectOf(here.Namespace(), k))
		})
	}
	found, err := there.ReadEffects(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(found, func(a model.Applied) bool { return strings.HasPrefix(a.Effect.ID, effectPrefix(here.Namespace())) }) {
		return fmt.Errorf("scenarios: %s: Effects returns effects of namespace %q for namespace %q; it must return only those of the namespace that it is asked for",
			here.Target.Name, here.Namespace(), there.Namespace())
	}
	return nil
}

// handleOnce handles one message. It reports whether this handle was the first to do so, and whether it met a record.
func handleOnce(ctx context.Context, h *worker.Handle, c model.Contract, namespace string, k model.Key) (claimed, met bool) {
	_ = timeout.Call(ctx, func(ctx context.Context) error {
		switch {
		case h.Inbox != nil:
			applied, err := h.Inbox.ApplyOnce(ctx, k.Consumer, k.ID, plan.Epoch, effectOf(namespace, k))
			claimed, met = err == nil && applied, err == nil && !applied
		case h.Consumer != nil:
			result, err := h.Consumer.Deliver(ctx, deliveryOf(namespace, k))
			claimed, met = err == nil && result == model.ResultApplied, err == nil && result == model.ResultDuplicate
		default:
			r, granted, err := h.Store.Begin(ctx, k.Consumer, k.ID, plan.Epoch, leaseOf(c))
			claimed, met = err == nil && granted, err == nil && !granted && (r.State == model.Processing || c.NoRecord || c.ClaimIsMark)
		}
		return nil
	})
	return claimed, met
}

// newMessage returns a message with a key that the store accepts. suffix tells it from those of other runs where
// namespaces share their records.
func newMessage(c model.Contract, number int, suffix string) model.Key {
	p := &plan.Plan{Keys: generate.OrdinaryKeys(c, 1)}
	generate.InsertPlanNumber(p, number)
	k := p.Keys[0]
	if c.SharedNamespace {
		k.ID += " " + suffix
	}
	return k
}

// leaseOf returns a usual lease, because a store may refuse one that is too short or too long.
func leaseOf(c model.Contract) time.Duration { return max(30*time.Second, c.MinLease) }

func effectPrefix(namespace string) string { return "probe " + namespace + " " }

func effectOf(namespace string, k model.Key) model.Effect {
	return model.Effect{ID: effectPrefix(namespace) + k.ID, Account: "probe", Amount: 1}
}

func deliveryOf(namespace string, k model.Key) model.Message {
	return model.Message{Consumer: k.Consumer, ID: k.ID, Body: []byte(`{"amount": 1}`), Delivery: 1, Effect: effectOf(namespace, k)}
}
