package sandbox

import (
	"context"
	"errors"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/runfolder"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// Sandbox runs plans one after the other. One goroutine uses it, except for Crash and the handles of distinct workers.
type Sandbox struct {
	Target target.Target
	// Server is shared by all sandboxes of a run.
	Server *Server
	// Program starts worker processes; nil: all workers are goroutines.
	Program *worker.Program
	// PlanFile names the plan that runs; nil: it is not written down.
	PlanFile *runfolder.PlanFile
	// ReusesSessions lets the connections of one namespace reuse Postgres backends.
	ReusesSessions bool
	// Judge keeps its buffers from plan to plan.
	Judge stores.Judge

	skipsCleanUp bool // for the next plan only
	namespace    namespace
	pool         *proxy.SessionPool // of the namespace, which is usually a start-up parameter; nil: none
	handles      handles
	proxies      []*proxy.Proxy // by worker, kept between namespaces unless they have a pool; nil: the worker has not connected yet
	external     external
}

// Discard makes the next plan run in a new namespace, because this one holds something that the plan must not meet.
func (b *Sandbox) Discard() { b.namespace.discarded = true }

// SkipCleanUp says that the next plan makes no Prune, so the DONE records of earlier plans may stay.
func (b *Sandbox) SkipCleanUp() { b.skipsCleanUp = b.MaySkipCleanUp() }

// MaySkipCleanUp reports whether old DONE records matter only to a Prune. An ageing would rewrite each of them, a store with a TTL may
// sweep them in any call, and no Drop removes them from a shared namespace.
func (b *Sandbox) MaySkipCleanUp() bool {
	c := &b.Target.Contract
	return c.Retention == model.UntilPruned && !b.Target.Ages && !c.SharedNamespace
}

// Prepare makes the sandbox ready for a plan. It reuses the namespace if it can: it prunes what earlier plans left
// DONE, so that the next plan can count what its own Prune removes.
func (b *Sandbox) Prepare(ctx context.Context, tier plan.Tier) error {
	skipsCleanUp := b.skipsCleanUp
	b.skipsCleanUp = false
	b.useProcesses(b.Program != nil && (tier == plan.Concurrent || tier == plan.Chaos))
	b.handles.toBreak = nil
	if b.namespace.usable() {
		b.namespace.plans++
		if b.handles.stale {
			if err := b.CloseHandles(ctx); err != nil {
				return err
			}
		}
		if skipsCleanUp {
			return nil
		}
		if isClean, err := b.pruneAll(ctx); isClean || err != nil {
			return err
		}
	}
	if err := b.closeNamespace(ctx); err != nil {
		return err
	}
	return b.openNamespace(ctx)
}

// Observer is a worker that belongs to no plan.
func (b *Sandbox) Observer() *worker.Worker {
	clock := b.NewClock()
	return &worker.NewTeam(&plan.Plan{Zones: []int{0}}, &clock, false)[0]
}

// NewClock starts the clock of a run.
func (b *Sandbox) NewClock() worker.Clock {
	if fake := b.fakeClock(); fake != nil {
		return worker.OnFakeClock(fake)
	}
	return worker.NewClock(b.Target, b.Server.Advanced())
}

// Abandon leaves the handles and proxies to a call that does not return.
func (b *Sandbox) Abandon() {
	for _, h := range b.handles.open {
		if h != nil && h.Process() != nil {
			_ = h.Process().Kill() // this ends the call, too
		}
	}
	b.handles.open, b.proxies, b.namespace = nil, nil, namespace{discarded: true}
}

// Close drops the namespace and closes everything, also if ctx has ended.
func (b *Sandbox) Close(ctx context.Context) error {
	defer b.PlanFile.Release()
	return errors.Join(b.closeNamespace(context.WithoutCancel(ctx)), b.endSpareProcesses(), b.closeProxies())
}

// WithUnusedIDs gives the plan's messages ids that no other run has used, if the store's namespaces share their records.
func (b *Sandbox) WithUnusedIDs(p *plan.Plan) *plan.Plan {
	if !b.Target.Contract.SharedNamespace {
		return p
	}
	q := plan.With(p, p.Steps)
	q.Keys = make([]model.Key, len(p.Keys))
	unique := b.Server.newName()
	for k := range p.Keys {
		q.Keys[k] = model.Key{Consumer: p.Keys[k].Consumer, ID: p.Keys[k].ID + " " + unique}
	}
	return q
}
