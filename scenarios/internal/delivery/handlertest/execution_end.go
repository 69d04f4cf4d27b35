package handlertest

import (
	"context"
	"errors"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
)

// This file decides at the end of a plan which consumers the next plan can use.

// rejoinTimeout limits the wait for a worker that was cut off. A new worker would start in about that time.
const rejoinTimeout = 2 * time.Second

// end keeps the plan's healthy consumers for later plans, and stops the others, so that none of their transactions can commit later.
func (x *execution) end(ctx context.Context) error {
	for _, d := range x.running() {
		d.consumer.Kill()
	}
	if !x.hadStaleConnection && (x.may(playscenes.SparedProcess) || x.jobs.HasKeptWorker()) {
		x.hadStaleConnection = x.metStaleConnection()
	}

	// Kill all of them before closing any, because one may wait for the lock of another.
	var killed []*consumer
	for _, c := range x.usedConsumers {
		x.markIfBroken(ctx, c)
		if x.canKeep(c) && x.suite.work.idleUntilNextPlan(ctx, x, c) {
			x.suite.keepIdle(c)
		} else {
			c.Kill()
			killed = append(killed, c)
		}
	}

	var errs []error
	for _, c := range killed {
		if x.may(playscenes.SparedProcess) && !c.mustExit.Load() {
			if revived := x.suite.revive(ctx, c); revived != nil {
				x.suite.keepIdle(revived)
				continue
			}
		}
		errs = append(errs, c.Close(ctx))
	}
	x.usedConsumers = nil
	return errors.Join(errs...)
}

// markIfBroken notes the damage that the plan has left in a consumer. One that was cut off gets a chance to reconnect.
func (x *execution) markIfBroken(ctx context.Context, c *consumer) {
	if c.IsCutOff() && !c.IsDead() {
		rejoined := x.jobs.Rejoin(ctx, c.jobs, rejoinTimeout+2*x.suite.clean.deliveryTime)
		if !rejoined {
			c.isBroken.Store(true)
		}
	}
	if c.errorsInARow.Load() >= maxErrorsInARow {
		c.mustExit.Store(true)
	}
	lostConnection := c.lostConnection.Swap(false)
	switch {
	case lostConnection && x.suite.survivesLostConnection():
		c.isRevived = true // its pool may still have that connection
	case lostConnection:
		c.isBroken.Store(true)
	}
}

// canKeep reports whether a later plan may use a consumer as it is.
func (x *execution) canKeep(c *consumer) bool {
	switch {
	case c.isBroken.Load(), c.IsDead(), c.IsShuttingDown(), c.mustExit.Load():
		return false
	case x.needsNewWorkers() && !x.keepsNewWorkers && !x.suite.startsSlowly():
		return false
	}
	return x.offsets == nil // a running consumer cannot move its broker to the offsets of another plan
}
