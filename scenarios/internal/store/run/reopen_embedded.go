package run

import (
	"context"
	"errors"
	"fmt"

	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// ReopenEmbedded restarts a store that lives in this process, while no call is in progress. Its workers end with it: they
// close their handles before Stop, and abandon them before Kill. step is that of the plan, or -1.
func (x *Execution) ReopenEmbedded(ctx context.Context, kill bool, step int) error {
	b := x.Sandbox
	field, end := "Stop", b.Target.Server.Stop
	if kill {
		field, end = "Kill", b.Target.Server.Kill
	}
	if end == nil {
		return fmt.Errorf("scenarios: %s: the plan needs Server.%s", b.Target.Name, field)
	}
	crash := x.Log.BeginServerCrash(step)
	var err error
	for i := range x.Workers {
		x.Workers[i].HandleNumber = 0
		if kill {
			err = errors.Join(err, b.Crash(i+1))
		}
	}
	if err := errors.Join(err, b.CloseHandles(ctx)); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // Drop needs the store open again
	if err := timeout.Run(ctx, OfServer, end); err != nil {
		return fmt.Errorf("scenarios: %s: Server.%s: %w", b.Target.Name, field, err)
	}
	x.Log.EndServerCrash(crash)
	if err := timeout.Run(ctx, OfServer, b.Target.Server.Restart); err != nil {
		return fmt.Errorf("scenarios: %s: Server.Restart: %w", b.Target.Name, err)
	}
	return nil
}
