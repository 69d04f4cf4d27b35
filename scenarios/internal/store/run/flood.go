package run

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/flood"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// slowInMemory is many times what a map and a lock take, also with the race detector.
const slowInMemory = 100 * time.Microsecond

// floodStep looks for a cap. The history gets only the calls for a message that was forgotten too early.
func (x *Execution) floodStep(ctx context.Context, s *plan.Step) error {
	w := &x.Workers[s.Worker-1]
	if err := x.Open(ctx, w, false); err != nil {
		return err
	}
	h, c := x.Sandbox.Handle(w.Number), x.Sandbox.Target.Contract.WithDefaults()
	stem := x.Plan.Keys[s.Key-1]
	keyOf := func(number int) model.Key {
		return model.Key{Consumer: stem.Consumer, ID: stem.ID + strconv.Itoa(number)}
	}
	if last := keyOf(s.Messages); h.Plug == nil || c.AcceptsKey != nil && c.AcceptsKey(last.Consumer, last.ID) != nil {
		x.flood.Stopped = "the store does not take its keys"
		return nil
	}
	var calls atomic.Int64
	lease := h.LeaseOr(max(time.Minute, c.MinLease))
	f := &flood.Flood{Now: x.Clock.Elapsed, Lease: lease / 2, Window: c.Window / 2, Messages: s.Messages, Cap: c.Cap, Releases: h.Releaser != nil}
	if !x.Clock.Server { // the time moves, because a store may evict by it
		tick := min(time.Millisecond, c.Window/4/time.Duration(max(s.Messages, 1)))
		f.Now = func() time.Duration { return x.Now() + time.Duration(calls.Load())*tick }
	}
	if x.Sandbox.Target.Upstream == "" && (c.Cap == 0 || s.Messages > mostOfSlowStore) {
		f.SlowCall = slowInMemory
	}
	f.Handle = func(number int, release bool) (bool, error) {
		calls.Add(1)
		return h.Plug.Handle(ctx, keyOf(number), x.Clock.Epoch.Add(f.Now()), lease, release)
	}
	x.Sandbox.Discard()
	if err := x.runFlood(ctx, f, &calls); err != nil {
		return err
	}
	if x.flood = f.Result; f.IsWrong {
		x.recordForgotten(w, keyOf(f.Forgotten.Number), lease, f.Forgotten)
	}
	return nil
}

// mostOfSlowStore is how many messages a slow store gets to check a stated cap. Without that cap, a plan would have as many.
const mostOfSlowStore = 20_000

// runFlood has a watchdog of its own, because the log does not know these calls.
func (x *Execution) runFlood(ctx context.Context, f *flood.Flood, calls *atomic.Int64) error {
	limited, cancel := context.WithTimeout(ctx, cmp.Or(x.FloodTime, plan.FarFuture))
	defer cancel()
	done := make(chan error, 1)
	go goexit.Run(ctx, func() error {
		defer x.AddPlanToPanic()
		f.Run(limited)
		return nil
	}, func(err error) { done <- err })
	for before := int64(-1); before != calls.Load(); {
		before = calls.Load()
		select {
		case err := <-done:
			return err
		case <-time.After(timeout.OfCall):
		}
	}
	x.Sandbox.Abandon()
	return fmt.Errorf("scenarios: %s: after %d messages, a call has not returned in %v: EFFECTONCE_PLAN='%s'", x.Sandbox.Target.Name, calls.Load(), timeout.OfCall, x.Plan.OneLine())
}

func (x *Execution) recordForgotten(w *worker.Worker, key model.Key, lease time.Duration, m *flood.Watched) {
	instant := func(d time.Duration) model.Instant { return model.InstantOf(x.Clock.Epoch.Add(d)) }
	record := func(o model.Operation, from, to time.Duration) int {
		o.Worker, o.Handle, o.Key, o.Now = w.Number, w.HandleNumber, key, instant(to)
		o.Answer.Outcome = model.OK
		if x.Clock.Server {
			o.CalledAt, o.ReturnedAt = instant(from), instant(to)
		}
		return x.Log.addWhole(o, x.current)
	}
	h := x.Sandbox.Handle(w.Number)
	begin := model.Operation{Kind: model.Begin, Lease: lease, Answer: model.Answer{Yes: true, State: model.Processing}}
	if h.Inbox != nil {
		begin = model.Operation{Kind: model.ApplyOnce, Answer: model.Answer{Yes: true}}
	}
	claim := record(begin, m.Began, m.Completed)
	if h.Fencer != nil {
		record(model.Operation{Kind: model.CompleteClaim, Claim: claim}, m.Began, m.Completed)
	} else if h.Store != nil && !h.Lacks(model.Complete) {
		record(model.Operation{Kind: model.Complete}, m.Began, m.Completed)
	}
	begin.Others = m.Others
	record(begin, m.Completed, m.Asked)
}
