package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// A held request continues when another worker's request has been waiting at the server for this many checks, because it
// probably waits for what the call has locked. Time alone would not do: on a busy machine the other worker may still be
// connecting.
const (
	blockedChecks = 10
	checkEvery    = 20 * time.Millisecond
)

// callHeld makes a call and takes the next steps of other workers between two of its requests. It makes a race happen
// every time that real concurrency only reaches by luck.
func (x *Execution) callHeld(ctx, callCtx context.Context, w *worker.Worker, s *plan.Step, h *worker.Handle, ops []model.Operation) error {
	for i := x.next; i < len(x.Plan.Steps) && fitsIntoCall(s, &x.Plan.Steps[i]); i++ {
		if other := x.Plan.Steps[i].Worker; other > 0 { // its proxy has to be there before it can be watched
			if err := x.Open(ctx, &x.Workers[other-1], false); err != nil {
				return err
			}
		}
	}
	hold, err := x.Sandbox.Proxy(w.Number).Hold(s.Held)
	if err != nil {
		return fmt.Errorf("scenarios: %s: %w", x.Sandbox.Target.Name, err)
	}
	returned := make(chan error, 1)
	go goexit.Run(ctx, func() error {
		defer x.AddPlanToPanic()
		return w.Call(callCtx, []plan.Step{*s}, h, ops)
	}, func(err error) { returned <- err })
	select {
	case err := <-returned: // the call made fewer requests
		hold.Release()
		return err
	case <-hold.Reached():
	}
	x.Log.excuse(w.Number, true)
	stop := x.releaseIfBlocked(w.Number, hold)
	for err == nil && x.next < len(x.Plan.Steps) && fitsIntoCall(s, &x.Plan.Steps[x.next]) {
		err = x.takeStep(ctx)
	}
	stop()
	hold.Release()
	x.Log.excuse(w.Number, s.Fault.AtRequest())
	if calling := <-returned; err == nil {
		err = calling
	}
	return err
}

// releaseIfBlocked watches the other workers until stop is called.
func (x *Execution) releaseIfBlocked(holder int, hold *proxy.HeldRequest) (stop func()) {
	over, stopped := make(chan struct{}), make(chan struct{})
	others := slices.DeleteFunc(x.Sandbox.Proxies(), func(p *proxy.Proxy) bool { return p == x.Sandbox.Proxy(holder) })
	go func() {
		defer close(stopped)
		check := time.NewTicker(checkEvery)
		defer check.Stop()
		for blocked := 0; blocked < blockedChecks; {
			select {
			case <-over:
				return
			case <-check.C:
			}
			if blocked++; !slices.ContainsFunc(others, func(p *proxy.Proxy) bool { return p.Unanswered() > 0 }) {
				blocked = 0
			}
		}
		hold.Release()
	}()
	return func() { close(over); <-stopped }
}

// fitsIntoCall reports whether a step can be taken in the middle of another worker's call.
func fitsIntoCall(held, s *plan.Step) bool {
	return s.Verb == plan.ClockStep || s.IsCall() && s.Worker != held.Worker && s.Held == 0
}
