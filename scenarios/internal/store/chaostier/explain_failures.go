package chaostier

import (
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// explainFailures finds the environment fault behind each failed call that has no fault of its own. A handle may fail
// for a while after the repair, because its connections are still those from before.
func (c *chaosRun) explainFailures() {
	c.run.Log.Do(func(h *history.History, notes []run.Note) {
		for i := range h.Operations {
			if h.Operations[i].Kind == model.ServerCrash {
				endCallsAt(h, &h.Operations[i])
			}
		}
		for i := range h.Operations {
			if o := &h.Operations[i]; o.Fault == 0 && failed(o) {
				if f := c.causeOf(h.Operations, notes, i); f != nil {
					o.Fault = f.periodIn(h)
				}
			}
		}
		for _, f := range c.environment {
			if f.fired { // a store may have swallowed the error, as it does that of an unlock
				f.periodIn(h)
			}
		}
		c.explainReleases(h, notes)
		c.noteUnreachable(h)
	})
}

// explainReleases gives a release the network fault that it may have met, because a best-effort release reports no error.
func (c *chaosRun) explainReleases(h *history.History, notes []run.Note) {
	for i := range h.Operations {
		o := &h.Operations[i]
		if o.Kind != model.Release || o.Fault != 0 {
			continue
		}
		f := c.causeOf(h.Operations, notes, i)
		if f != nil && f.fired {
			o.Fault = f.periodIn(h)
		}
	}
}

// countServerFaults counts the faults of the server that a call has met. Every later call meets a crash or a failover.
func (c *chaosRun) countServerFaults() {
	for _, f := range c.environment {
		fault := f.step.Fault
		crashed := f.breaksCalls && (fault == plan.ServerKilled || fault == plan.ServerFailedOver) && c.serverCrashed()
		if fault.OfServer() && (f.period != 0 || f.stuckWorker || crashed) {
			c.countFired(fault)
		}
	}
}

// noteStuckWorker notes that the active faults have stuck a worker.
func (c *chaosRun) noteStuckWorker() {
	for _, f := range c.environment {
		f.stuckWorker = f.stuckWorker || f.breaksCalls && f.to == 0
	}
}

func (c *chaosRun) serverCrashed() (crashed bool) {
	c.run.Log.Do(func(h *history.History, _ []run.Note) {
		crashed = slices.ContainsFunc(h.Operations, func(o history.Operation) bool { return o.Kind == model.ServerCrash })
	})
	return crashed
}

// endCallsAt closes the calls that were in progress when the server crashed: they can no longer take effect.
func endCallsAt(h *history.History, crash *history.Operation) {
	for i := range h.Operations {
		o := &h.Operations[i]
		if o.Kind != model.External && o.Kind != model.ServerCrash && o.Answer.Outcome == model.Unknown && o.Return != 0 &&
			o.Call < crash.Return && (o.Closed == 0 || o.Closed > crash.Return) {
			o.Closed = max(crash.Return, o.Return)
		}
	}
}

// failed reports whether a healthy store would not give this answer to a healthy caller, or might not.
func failed(o *history.Operation) bool {
	return o.Kind != model.ServerCrash && o.Return != 0 && !run.Succeeded(o)
}

// causeOf is the environment fault that explains a failed call; nil: none does.
func (c *chaosRun) causeOf(ops []history.Operation, notes []run.Note, at int) *environmentFault {
	o := &ops[at]
	for _, f := range slices.Backward(c.environment) {
		if !f.breaksCalls || f.from > o.Return {
			continue
		}
		if f.to == 0 || f.to > o.Call || mayStillFail(ops, notes, at, f) {
			return f
		}
	}
	return nil
}

// mayStillFail reports whether a handle has not answered well since a repair, and may need more calls or time for that.
func mayStillFail(ops []history.Operation, notes []run.Note, at int, f *environmentFault) bool {
	o, failures := &ops[at], 0
	for i := at - 1; i >= 0; i-- {
		before := &ops[i]
		if before.Kind == model.External || before.Worker != o.Worker || before.Handle != o.Handle {
			continue
		}
		if before.Call < f.to {
			break
		}
		switch {
		case failed(before):
			failures++
		case before.Kind == model.Release: // its nil does not show that the server has answered
		case !notes[i].Offline:
			return false
		}
	}
	return failures < run.RecoveryCalls || notes[at].Answered.Sub(f.repairedAt) < run.RecoveryTime
}

// failuresForGood is how many calls in a row fail for a handle that never recovers. A single failure may be how a store
// refuses a stale owner.
const failuresForGood = 5

// failsForGood reports whether the latest calls of a worker all failed without an explanation. More rounds would not
// change the verdict then.
func (c *chaosRun) failsForGood() (forGood bool) {
	c.run.Log.Do(func(h *history.History, notes []run.Note) {
		forGood = slices.ContainsFunc(c.consumers, func(w *consumer) bool {
			failures := 0
			for i := len(h.Operations) - 1; i >= 0 && failures < failuresForGood; i-- {
				switch o := &h.Operations[i]; {
				case o.Worker != w.worker.Number || o.Kind == model.External:
				case o.Return == 0 || o.Answer.Outcome != model.Unknown || o.Fault != 0 || c.causeOf(h.Operations, notes, i) != nil:
					return false
				default:
					failures++
				}
			}
			return failures == failuresForGood
		})
	})
	return forGood
}

// periodIn is the fault's number in the history. It is added there when the first call has met it.
func (f *environmentFault) periodIn(h *history.History) int {
	if f.period == 0 {
		f.period = len(h.Faults) + 1
		h.Faults = append(h.Faults, history.Fault{
			ID: f.period, Name: string(f.step.Fault), Worker: f.step.Worker, From: f.from, To: f.to, Detail: f.detail,
		})
	}
	return f.period
}
