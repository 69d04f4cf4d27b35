package sandbox

import (
	"context"
	"errors"
	"fmt"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

type namespace struct {
	name      string // empty: none is open
	plans     int    // that ran in it
	messages  int    // of these plans
	passed    []*plan.Plan
	discarded bool
}

// maxPlans bounds the plans of a namespace, because its effects and its claims that nobody finishes only grow.
const maxPlans = 100

func (n *namespace) usable() bool { return n.name != "" && !n.discarded && n.plans < maxPlans }

// mostAgedMessages keeps an ageing short, because it rewrites each record.
const mostAgedMessages = 150

// mostAgedOneByOne is smaller, because each record then needs requests of its own.
const mostAgedOneByOne = 6

func (b *Sandbox) isTooFullToAge() bool {
	if b.Target.AgesOneByOne {
		return b.Target.Ages && b.namespace.messages > mostAgedOneByOne
	}
	return b.Target.Ages && b.namespace.messages > mostAgedMessages
}

// PrepareFor is Prepare, in a namespace that has room for the plan's messages.
func (b *Sandbox) PrepareFor(ctx context.Context, p *plan.Plan) error {
	all := b.namespace.messages + len(p.Keys)
	if b.isTooFullToAge() || target.WithinCap(b.Target.Contract, all) < all || b.isFarAhead() {
		b.Discard()
	}
	err := b.Prepare(ctx, p.Tier)
	b.namespace.messages += len(p.Keys)
	return err
}

// Namespace is the name of the open namespace.
func (b *Sandbox) Namespace() string { return b.namespace.name }

// Passed lists the plans that passed in this namespace.
func (b *Sandbox) Passed() []*plan.Plan { return b.namespace.passed }

// AddPassed notes a plan that passed.
func (b *Sandbox) AddPassed(p *plan.Plan) { b.namespace.passed = append(b.namespace.passed, p) }

func (b *Sandbox) openNamespace(ctx context.Context) error {
	name := b.Server.newName()
	if b.Target.Prepare != nil {
		if err := b.CallHarness(ctx, func(ctx context.Context) error { return b.Target.Prepare(ctx, name) }); err != nil {
			return fmt.Errorf("scenarios: %s: prepare namespace: %w", b.Target.Name, err)
		}
	}
	b.namespace = namespace{name: name, plans: 1}
	if b.ReusesSessions && b.Target.Upstream != "" && b.Target.File == nil {
		b.pool = proxy.NewSessionPool()
	}
	return nil
}

func (b *Sandbox) closeNamespace(ctx context.Context) error {
	err := b.CloseHandles(ctx)
	if b.pool != nil { // idle backends would keep Drop from dropping a database
		err = errors.Join(err, b.closeProxies())
	}
	b.external.close()
	defer b.closeCrashed(ctx)
	name := b.namespace.name
	b.namespace.name = ""
	if name == "" || b.Target.Drop == nil {
		return err
	}
	if dropping := b.CallHarness(ctx, func(ctx context.Context) error { return b.Target.Drop(ctx, name) }); dropping != nil {
		return errors.Join(err, fmt.Errorf("scenarios: %s: drop namespace: %w", b.Target.Name, dropping))
	}
	return err
}

// pruneAll removes every DONE record. It reports false if the namespace cannot be used again.
func (b *Sandbox) pruneAll(ctx context.Context) (isClean bool, err error) {
	h, err := b.anyHandle(ctx)
	if err != nil {
		return false, err
	}
	if h.Pruner == nil {
		return true, nil
	}
	clock := b.NewClock()
	return h.PruneAll(ctx, clock.Epoch), nil
}
