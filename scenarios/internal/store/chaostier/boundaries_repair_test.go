package chaostier_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
)

// books are the external effects before and after the reconciliation.
type books struct {
	before, after int64    // the balance
	reversed      []string // messages with a reversed duplicate
}

// effectsInPostgres puts a store's external effects into Postgres, where no transaction joins them with DONE. Before a
// namespace is dropped, its duplicates are reconciled.
func effectsInPostgres(t *testing.T, h scenarios.Harness) (scenarios.Harness, *books) {
	s := servers.NeedPostgres(t)
	admin := testservers.PostgresAdmin(t, s)
	var b books
	prepare, drop, effects, settled := h.Prepare, h.Drop, h.Effects, h.Settled
	h.Name += ", effects in postgres"
	h.ExternalSystem = func(ctx context.Context, namespace string) (model.ExternalSystem, error) {
		o, err := postgres.OpenExternalSystem(ctx, s.DSN(), namespace, "")
		return withoutReversal{o}, err
	}
	h.Prepare = func(ctx context.Context, namespace string) error {
		var first error
		if prepare != nil {
			first = prepare(ctx, namespace)
		}
		return errors.Join(first, admin.Prepare(ctx, namespace), admin.PrepareExternalSystem(ctx, namespace))
	}
	h.Effects = func(ctx context.Context, namespace string) ([]model.Applied, error) {
		committed, err := effects(ctx, namespace)
		if err != nil {
			return nil, err
		}
		outside, err := admin.Effects(ctx, namespace)
		return slices.Concat(committed, outside), err
	}
	if settled != nil {
		h.Settled = func(ctx context.Context, namespace string) error {
			return errors.Join(settled(ctx, namespace), admin.Settled(ctx, namespace))
		}
	}
	h.Drop = func(ctx context.Context, namespace string) error {
		reconciled := b.reconcile(ctx, s.DSN(), admin, namespace)
		return errors.Join(reconciled, drop(ctx, namespace), admin.Drop(ctx, namespace))
	}
	return h, &b
}

// withoutReversal hides that single effects can be reversed. The kit would otherwise reverse the duplicates itself.
type withoutReversal struct{ outside *postgres.ExternalSystem }

func (u withoutReversal) Apply(ctx context.Context, consumer, id string, guard model.Guard, token uint64, e model.Effect) (bool, error) {
	return u.outside.Apply(ctx, consumer, id, guard, token, e)
}

func (u withoutReversal) Close() { u.outside.Close() }

// reconcile reverses the duplicates. It runs twice, and the second time must find none.
func (b *books) reconcile(ctx context.Context, dsn string, admin *postgres.Admin, namespace string) error {
	balance := func() (sum int64, err error) {
		all, err := admin.Effects(ctx, namespace)
		for _, a := range all {
			sum += a.Effect.Amount
		}
		return sum, err
	}
	before, err := balance()
	if err != nil || before == 0 {
		return err // the namespace has no external effects
	}
	o, err := postgres.OpenExternalSystem(ctx, dsn, namespace, "")
	if err != nil {
		return err
	}
	defer o.Close()
	for range 2 {
		reversed, err := o.Reconcile(ctx, "orders")
		if err != nil {
			return err
		}
		for _, a := range reversed {
			b.reversed = append(b.reversed, a.MessageID)
		}
	}
	b.before = before
	b.after, err = balance()
	return err
}

func (b *books) want(t *testing.T, before, after int64, reversed ...string) {
	t.Helper()
	if b.before != before || b.after != after || !slices.Equal(b.reversed, reversed) {
		t.Errorf("the balance was %d, and %d after %q were reversed; want %d, and %d after %q", b.before, b.after, b.reversed, before, after, reversed)
	}
}

// The two databases share no transaction. A unique key in the business table prevents the duplicate; without it the
// reconciliation has to reverse one.
func TestDedupInRedisWithEffectInPostgres(t *testing.T) {
	c := chaosPlan{class: "request", rounds: 12, effects: []string{"unguarded", "unique-key", "unguarded"}}
	const lost = " delivery=1 fault=request-lost request=1 point=after-effect"
	h, b := effectsInPostgres(t, servers.Redis(t))
	runPlan(t, h, c.with("delivery-fault k1"+lost, "delivery-fault k2"+lost)).want(t, checker.Pass, 2, 1, 1)
	b.want(t, 1+1+2+3, 1+2+3, "m1")
}

func TestReconciliationReversesDuplicates(t *testing.T) {
	c := chaosPlan{class: "worker-crash", rounds: 12, effects: []string{"unguarded", "unguarded"}}
	const crash = " fault=crash point=after-effect"
	h, b := effectsInPostgres(t, testharness.Memory())
	runPlan(t, h, c.with("delivery-fault k2 delivery=1"+crash, "delivery-fault k2 delivery=2"+crash)).want(t, checker.Pass, 1, 3)
	b.want(t, 1+3*2, 1+2, "m2", "m2")
	h, b = effectsInPostgres(t, testharness.Memory())
	runPlan(t, h, c.with()).want(t, checker.Pass, 1, 1)
	b.want(t, 1+2, 1+2)
}
