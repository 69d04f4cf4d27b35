package instance

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func TestFaultsAtEffects(t *testing.T) {
	for _, c := range []struct {
		name  string
		fault plan.Fault
		point plan.Point
		err   error
		log   steps // empty: the fault cannot happen here
	}{
		{"failure before", plan.EffectRequestLost, plan.BeforeEffect, ErrEffectFailed, steps{deliverylog.EffectFails}},
		{"failure after", plan.EffectRequestLost, plan.AfterEffect, nil, nil},
		{"handler failure after", plan.HandlerFailed, plan.AfterEffect, ErrEffectFailed, steps{deliverylog.EffectFails}},
		{"shutdown before", plan.ContextCancelled, plan.BeforeEffect, context.Canceled, steps{deliverylog.ContextEnded}},
		{"shutdown after", plan.ContextCancelled, plan.AfterEffect, nil, steps{deliverylog.ContextEnded}},
		{"panic before", plan.Panic, plan.BeforeEffect, PanicError{"the effect panicked (injected by effectonce)"}, steps{deliverylog.EffectPanics}},
		{"panic after", plan.Panic, plan.AfterEffect, nil, nil},
		{"lost request without a request", plan.RequestLost, plan.BeforeEffect, nil, nil},
		{"outage without a server", plan.Outage, plan.BeforeEffect, nil, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := startWorker(t, &adapters.Harness{})
			w.settle(w.call(once(c.fault), effectAt(c.point)), Returned)
			if !errors.Is(w.err, c.err) {
				t.Errorf("returned %v, want %v", w.err, c.err)
			}
			if len(c.log) == 0 {
				c.fault = plan.NoFault
			}
			w.wantLog(c.fault, c.log)
		})
	}
}

func TestNoPanicOnAnotherGoroutine(t *testing.T) {
	w := startWorker(t, &adapters.Harness{})
	w.settle(w.call(once(plan.Panic), func(ctx context.Context, c *Call) error {
		done := make(chan error)
		go func() { done <- effectAt(plan.BeforeEffect)(ctx, c) }()
		return <-done
	}), Returned)
	w.wantLog(plan.NoFault, nil)
}

func TestStallParksUntilStep(t *testing.T) {
	for point, stands := range map[plan.Point]deliverylog.Step{plan.BeforeEffect: deliverylog.StandsBefore, plan.AfterEffect: deliverylog.StandsAfter} {
		w := startWorker(t, &adapters.Harness{})
		c := w.call(once(plan.Stall), effectAt(point))
		w.settle(c, Parked)
		c.Step(plan.NoFault)
		w.settle(c, Returned)
		w.wantLog(plan.Stall, steps{stands, deliverylog.Continues})
	}
}

func TestStepwiseParksBeforeExternalEffects(t *testing.T) {
	w := startWorker(t, &adapters.Harness{})
	c := w.call(Script{Stepwise: true}, func(ctx context.Context, c *Call) error {
		return errors.Join(
			c.At(ctx, &Stop{Name: "in a transaction", Point: plan.BeforeEffect}),
			c.At(ctx, &Stop{Name: "first", Point: plan.BeforeEffect, External: true}),
			c.At(ctx, &Stop{Name: "after the first", Point: plan.AfterEffect, External: true}),
			c.At(ctx, &Stop{Name: "second", Point: plan.BeforeEffect, External: true}),
			c.At(ctx, &Stop{Name: "third", Point: plan.BeforeEffect, External: true}),
		)
	})
	var parked []string
	for _, move := range []func(plan.Fault){c.Step, c.Continue} {
		w.settle(c, Parked)
		parked = append(parked, c.Stop().Name)
		move(plan.NoFault)
	}
	w.settle(c, Returned)
	if want := []string{"first", "second"}; !slices.Equal(parked, want) || w.err != nil {
		t.Errorf("parked at %q and returned %v, want %q and no error", parked, w.err, want)
	}
	w.wantLog(plan.NoFault, nil)
}

func TestKillEndsParkedCall(t *testing.T) {
	w := startWorker(t, &adapters.Harness{})
	var aliveInOnKill []bool
	w.OnKill = func() { aliveInOnKill = append(aliveInOnKill, w.Env.Alive.Err() == nil) }
	var atStop error
	c := w.call(once(plan.Stall), func(ctx context.Context, c *Call) error {
		atStop = effectAt(plan.BeforeEffect)(ctx, c)
		<-ctx.Done()
		return atStop
	})
	w.settle(c, Parked)
	w.Kill()
	w.Kill()
	w.wait(c)
	w.settle(c, Dead)
	if !errors.Is(atStop, ErrCrashed) || w.err != nil {
		t.Errorf("At returned %v and Script.Returned got %v, want ErrCrashed and nothing", atStop, w.err)
	}
	if !slices.Equal(aliveInOnKill, []bool{true}) {
		t.Errorf("alive in each run of OnKill: %v, want one run before Env.Alive ends", aliveInOnKill)
	}
	w.wantLog(plan.Stall, steps{deliverylog.StandsBefore})
}

func TestCallIsSilentOnlyBesideParkedCall(t *testing.T) {
	w := startWorker(t, &adapters.Harness{})
	parked := w.call(once(plan.Stall), effectAt(plan.BeforeEffect))
	w.settle(parked, Parked)
	w.group.Patience = 0
	stuck := func(ctx context.Context, _ *Call) error { <-ctx.Done(); return nil }
	silent := w.call(Script{}, stuck)
	w.settle(silent, Silent)
	if w.group.Guessed == 0 {
		t.Error("Guessed leaves out the wait for the silent call")
	}

	alone := startWorker(t, &adapters.Harness{})
	alone.group.Patience = 0
	if c := alone.call(Script{}, stuck); alone.group.Settle(t.Context(), lockQueryInterval) || c.State() != Running {
		t.Errorf("a stuck call without a parked one has settled, in state %d", c.State())
	}
}
