package run

import (
	"context"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

const transactionPollInterval = 200 * time.Microsecond

// awaitAbandonedTransaction waits for a transaction that a call has left to its driver. If a context ends, the driver returns at
// once, and rolls back or closes the connection on another goroutine. The server keeps the locks for that moment, but a plan
// would let a whole lease pass in it.
//
// The kit does not cut the session, because later calls have to show a transaction that the store has leaked.
func (x *Execution) awaitAbandonedTransaction(ctx context.Context, c *call) {
	hasOwnWait := c.armed != nil || c.steps[0].Fault.CrashesWorker()
	if hasOwnWait || c.beganInTransaction || x.disturbed() {
		return
	}
	waited := timeout.NewStopwatch()
	for c.isInTransaction() && waited.Total < timeout.Grace && ctx.Err() == nil {
		timeout.Pause(ctx, transactionPollInterval)
		waited.Tick(time.Time{})
	}
}

func (c *call) isInTransaction() bool { return c.server != nil && c.server.InSQLTransaction() }
