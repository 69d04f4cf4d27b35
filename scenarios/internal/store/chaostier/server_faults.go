package chaostier

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// breakServer breaks the server. The history shows which calls that hit.
func (c *chaosRun) breakServer(ctx context.Context, f *environmentFault) error {
	server, fault := &c.run.Sandbox.Target.Server, f.step.Fault
	healthy := func(context.Context) error { return nil }
	repair, err := healthy, error(nil)
	switch fault {
	case plan.ServerKilled:
		repair, err = c.starts(fault), c.crashServer(ctx, fault, c.ends(f, "Kill", server.Kill))
	case plan.ServerStopped: // a server without persistence forgets after an orderly stop, too
		repair, err = c.starts(fault), c.crashServer(ctx, fault, c.ends(f, "Stop", server.Stop))
	case plan.ServerPaused:
		repair, err = c.control(fault, server.Resume), c.control(fault, c.breaks("Pause", server.Pause))(ctx)
	case plan.ConnectionsExhausted:
		err = c.withoutConnections(func() error {
			return c.control(fault, func(ctx context.Context) error {
				release, err := server.Starve(ctx)
				if release != nil {
					repair = c.control(fault, release)
				}
				return err
			})(ctx)
		})
	case plan.ServerFailedOver:
		err = c.control(fault, server.Lag)(ctx)
		repair = func(ctx context.Context) error {
			c.endOutages(ctx)
			return c.crashServer(ctx, fault, func(ctx context.Context) error {
				addr, err := server.Failover(ctx)
				if err == nil {
					c.run.Sandbox.Redirect(addr)
				}
				return err
			})
		}
	}
	f.repair = func(ctx context.Context) error {
		defer c.active.Add(-1)
		return repair(ctx)
	}
	return err
}

// reopenEmbedded restarts a store without a server between two rounds.
func (c *chaosRun) reopenEmbedded(ctx context.Context, f plan.Fault) error {
	if f != plan.ServerKilled && f != plan.ServerStopped {
		return c.control(f, nil)(ctx)
	}
	if !c.allFree() {
		return nil // a worker is inside the store, so the fault does not fire
	}
	if err := c.run.ReopenEmbedded(ctx, f == plan.ServerKilled, -1); err != nil {
		return err
	}
	c.countFired(f)
	c.addToTrace(plan.Step{Verb: plan.ServerCrashStep})
	return c.reopenHandles(ctx)
}

// breaks returns a function that pauses or ends the server, and notices if the server does not care.
func (c *chaosRun) breaks(field string, do func(context.Context) error) func(context.Context) error {
	if do == nil {
		return nil
	}
	return func(ctx context.Context) error { return c.run.Sandbox.Break(ctx, field, run.OfServer, do) }
}

// control returns a function that calls one of the harness's server controls within a bound.
func (c *chaosRun) control(f plan.Fault, do func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if do == nil {
			return fmt.Errorf("scenarios: %s: the harness's Server has no control for %q", c.run.Sandbox.Target.Name, f)
		}
		if err := timeout.Run(ctx, run.OfServer, do); err != nil {
			return fmt.Errorf("scenarios: %s: server: %s: %w", c.run.Sandbox.Target.Name, f, err)
		}
		return nil
	}
}

// crashServer ends the server and records that. Every call in progress is over then.
func (c *chaosRun) crashServer(ctx context.Context, f plan.Fault, how func(context.Context) error) error {
	crash := c.run.Log.BeginServerCrash(-1)
	if err := c.control(f, how)(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	c.run.Log.EndServerCrash(crash)
	c.run.Sandbox.Server.MarkEnded()
	c.addToTrace(plan.Step{Verb: plan.ServerCrashStep})
	return nil
}

// restoreReplica gives the server a replica again after a failover.
func (c *chaosRun) restoreReplica(ctx context.Context) error {
	if !slices.ContainsFunc(c.environment, func(f *environmentFault) bool { return f.step.Fault == plan.ServerFailedOver }) {
		return nil
	}
	return c.control(plan.ServerFailedOver, c.run.Sandbox.Target.Server.Restore)(ctx)
}
