package run

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/bits"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/flood"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

const (
	// slowCallThreshold is many times what a map and a lock take, also with the race detector.
	slowCallThreshold = 100 * time.Microsecond
	// maxMessagesOfSlowStore is how many messages even a slow store gets, to check a stated cap.
	maxMessagesOfSlowStore = 20_000
)

// floodCaller makes the calls of a flood.
type floodCaller struct {
	*Execution
	ctx       context.Context // of the calls
	worker    *worker.Worker
	handle    *worker.Handle
	keyPrefix model.Key
	lease     time.Duration
	tick      time.Duration // passes with each call, because a store may evict by the caller's time

	calls  atomic.Int64
	record model.Record // of the latest answer
}

// floodStep looks for a cap. The history gets only the calls for a message with a wrong answer.
func (x *Execution) floodStep(ctx context.Context, s *plan.Step) error {
	w := &x.Workers[s.Worker-1]
	if err := x.Open(ctx, w, false); err != nil {
		return err
	}
	x.Sandbox.Discard()
	h := x.Sandbox.Handle(w.Number)
	c := x.Sandbox.Target.Contract.WithDefaults()
	f := &floodCaller{
		Execution: x, ctx: ctx, worker: w, handle: h,
		keyPrefix: x.Plan.Keys[s.Key-1],
		lease:     h.LeaseOr(max(time.Minute, c.MinLease)),
		tick:      min(time.Millisecond, c.Window/4/time.Duration(s.Messages)),
	}
	if h.Plug == nil || refusesKey(c, f.key(3*s.Messages)) {
		x.flood.Stopped = "the store does not take the keys of that search"
		return nil
	}
	search := &flood.Flood{
		Handle: f.call, Together: f.together, EndWindow: f.endWindow,
		Now: f.now, Lease: f.lease / 2, Window: c.Window / 2,
		Messages: s.Messages, Cap: c.Cap,
		Releases: h.Releaser != nil,
		Claims:   h.Store != nil && !c.ClaimIsMark,
	}
	if x.Sandbox.Target.Upstream == "" && (c.Cap == 0 || s.Messages > maxMessagesOfSlowStore) {
		search.SlowCall = slowCallThreshold
	}
	if err := f.run(ctx, search); err != nil {
		return err
	}
	x.flood = search.Result
	if search.IsWrong {
		f.recordWitness(search.Witness)
	}
	return nil
}

func refusesKey(c model.Contract, k model.Key) bool {
	return c.AcceptsKey != nil && c.AcceptsKey(k.Consumer, k.ID) != nil
}

func (f *floodCaller) key(number int) model.Key {
	return model.Key{Consumer: f.keyPrefix.Consumer, ID: f.keyPrefix.ID + strconv.Itoa(number)}
}

// result returns what a message stores. The results differ in length, because a store may reuse a buffer.
func (f *floodCaller) result(number int) []byte {
	if !f.handle.Replays {
		return nil
	}
	return fmt.Appendf(nil, `{"claim":%d}`, number<<(number%8))
}

func (f *floodCaller) now() time.Duration {
	if f.Clock.Server {
		return f.Clock.Elapsed()
	}
	return f.Now() + time.Duration(f.calls.Load())*f.tick
}

func (f *floodCaller) together(calls func()) {
	outside := f.ctx
	f.Clock.Alone(outside, func(inside context.Context) {
		f.ctx = inside
		calls()
	})
	f.ctx = outside
}

// endWindow lets so much time pass that a TTL or a Prune removes each message.
func (f *floodCaller) endWindow() bool {
	t := f.Sandbox.Target
	c := t.Contract.WithDefaults()
	wait := 3*c.Window + time.Second // see [model.Contract.ExpiresLate]
	switch {
	case c.Retention == model.UntilPruned && f.handle.Pruner == nil:
		return false
	case c.Retention == model.UntilPruned:
		return f.handle.PruneAll(f.ctx, f.forStore())
	case t.RealTime() && !t.Ages && c.Window > target.LongestStatedTTL:
		return false
	case t.RealTime() && !t.Ages:
		wait = c.Window + c.ClockError + c.Precision
	}
	if f.Advance(f.ctx, wait) != nil || f.ageing.Err != nil {
		return false
	}
	return !c.ExpiresInPrune || f.handle.PruneAll(f.ctx, f.forStore())
}

func (f *floodCaller) forStore() time.Time {
	return f.Clock.ForStore(model.InstantOf(f.Clock.Epoch.Add(f.now())))
}

// runJob is for a clean-up job that also trims the store to a size. It may scan all records, so it runs whenever the calls have doubled.
func (f *floodCaller) runJob() {
	c := &f.Sandbox.Target.Contract
	if c.Retention == model.ByItself && f.handle.Pruner != nil && !c.SharedNamespace {
		_, _ = f.handle.Pruner.Prune(f.ctx, f.forStore().Add(-c.Window)) // other plans judge its answer
	}
}

func (f *floodCaller) call(number int, then flood.Ending) (flood.Answer, error) {
	if calls := f.calls.Add(1); bits.OnesCount64(uint64(calls)) == 1 {
		f.runJob()
	}
	result := f.result(number)
	record, granted, err := f.handle.Plug.Handle(f.ctx, f.key(number), f.forStore(), f.lease, result, then)
	f.record = record
	state := record.State
	switch {
	case granted:
		return flood.Granted, err
	case state == model.Mismatch, state == model.Done && !bytes.Equal(record.Result, result):
		return flood.Changed, err
	case state == model.Done, f.handle.Inbox != nil:
		return flood.Done, err
	}
	return flood.Busy, err
}

// run has a watchdog of its own, because the log does not know these calls.
func (f *floodCaller) run(ctx context.Context, search *flood.Flood) error {
	limited, cancel := context.WithTimeout(ctx, cmp.Or(f.FloodTime, plan.FarFuture))
	defer cancel()
	done := make(chan error, 1)
	go goexit.Run(ctx, func() error {
		defer f.AddPlanToPanic()
		search.Run(limited)
		return nil
	}, func(err error) { done <- err })
	for {
		callsBefore := f.calls.Load()
		select {
		case err := <-done:
			return err
		case <-time.After(timeout.OfCall):
		}
		if f.calls.Load() == callsBefore {
			break // a call hangs
		}
	}
	f.Sandbox.Abandon()
	return fmt.Errorf("scenarios: %s: after %d messages, a call has not returned in %v: EFFECTONCE_PLAN='%s'",
		f.Sandbox.Target.Name, f.calls.Load(), timeout.OfCall, f.Plan.OneLine())
}

// recordWitness adds the calls for one message to the history, so that the checker can judge them.
func (f *floodCaller) recordWitness(m *flood.Watched) {
	instant := func(d time.Duration) model.Instant { return model.InstantOf(f.Clock.Epoch.Add(d)) }
	record := func(o history.Operation, from, to time.Duration) int {
		o.Worker, o.Handle = f.worker.Number, f.worker.HandleNumber
		o.Key = f.key(m.Number)
		o.Now = instant(to)
		o.Answer.Outcome = model.OK
		if f.Clock.Server {
			o.CalledAt, o.ReturnedAt = instant(from), instant(to)
		}
		return f.Log.addWhole(o, f.current)
	}
	h := f.handle
	begin := history.Operation{Kind: model.Begin, Lease: f.lease, Answer: history.Answer{Yes: true, State: model.Processing}}
	if h.Inbox != nil {
		begin = history.Operation{Kind: model.ApplyOnce, Answer: history.Answer{Yes: true}}
	}
	if !m.IsNew {
		claim := record(begin, m.Began, m.Completed)
		finish := history.Operation{Kind: model.Complete, Result: string(f.result(m.Number)), HasResult: h.Replays}
		if h.Fencer != nil {
			finish.Kind, finish.Claim = model.CompleteClaim, claim
		}
		if h.Store != nil && !h.Lacks(finish.Kind) && !m.IsClaim() {
			record(finish, m.Began, m.Completed)
		}
	}
	begin.Others = m.Others
	if !m.IsForgotten { // the flood has ended at this answer
		begin.Answer.Yes = false
		if h.Inbox == nil {
			begin.Answer.SetRecord(f.record)
		}
	}
	record(begin, m.Completed, m.Asked)
}
