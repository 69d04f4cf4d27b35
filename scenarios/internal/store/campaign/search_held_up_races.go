package campaign

import (
	"cmp"
	"context"
	"slices"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
)

// A busy machine can turn a race into a harmless one: a lease ends too early, or a slow rival seems to wait for the paused call.
// Often only one race shows a bug, so such a run does not count.

const (
	slowSchedules   = "some schedules took longer than the store's lease, so a claim may have ended before the plan wanted it; a longer Lease helps"
	slowOvertakings = "some races in their planned order: a call was too slow in each try, because the store waits or the machine is busy"
	slowReplay      = "the plan in its order: in each try a call waited until a lease had ended, so only the whole test can show a fix"
	lateReplay      = "in each try the calls took so long that a lease or the dedup window ended too early, so the plan cannot show a fix; " +
		"give the store longer times in the test, or run it while the machine is less busy"
	starvedRaces = "the test got too little CPU to play some races in time, so their bugs may be hidden"
)

// leadInTime repeats a race until nothing holds it up. If no try is in time, the pass names this gap. A store that waits by design,
// as a Begin that blocks does, can be right. So only a busy machine makes the pass partial.
func (s *pairSearch) leadInTime(ctx context.Context, start *plan.Plan, gap string, leader run.Leader) error {
	result, err := s.repeater.Repeat(ctx, func() (intime.Try, error) {
		r, err := s.lead(ctx, start, leader)
		if err != nil {
			return intime.Try{}, err
		}
		return tryOf(r, r.GaveUpWaiting || s.isLateRace(r)), nil
	})
	if result != intime.InTime {
		s.total.addGaps(gap)
	}
	if result == intime.BusyMachine {
		s.total.addDoubt(note.BusyMachine, starvedRaces)
	}
	return err
}

// replayInTime plays a plan whose pass would acquit the store, or one of its calls.
func (g *Campaign) replayInTime(ctx context.Context, b *sandbox.Sandbox, p *plan.Plan, o playOptions) (played *diagnose.Played, result intime.Result, err error) {
	result, err = g.repeater.Repeat(ctx, func() (intime.Try, error) {
		played, err = g.play(ctx, b, p, o)
		if err != nil {
			return intime.Try{}, err
		}
		return tryOf(played.Result, g.passedLate(played)), nil
	})
	return played, result, err
}

func tryOf(r *run.Result, isLate bool) intime.Try {
	return intime.Try{IsLate: isLate, Steps: r.StepTimes, WaitedInCode: r.WaitedInCode}
}

func (g *Campaign) passedLate(played *diagnose.Played) bool {
	needsOrder := played.Passed() && played.Plan.Tier == plan.Stepped
	return needsOrder && g.outlastedRecord(played.Result)
}

// isLateRace spares a race with a fault while the machine is idle. The delay is then the store's own back-off, and the search would
// repeat each such race in vain.
func (s *pairSearch) isLateRace(r *run.Result) bool {
	if !s.outlastedRecord(r) {
		return false
	}
	return !tookFault(r) || !s.repeater.IsIdle()
}

// mayHaveWaited reports whether a right store can have made each try late: it may wait for a rival, or back off after a fault.
func (g *Campaign) mayHaveWaited(r *run.Result, cause intime.Result) bool {
	if tookFault(r) {
		return cause != intime.InTime
	}
	return cause == intime.CodeWaits && g.timedCalls(r).MayHaveBlocked()
}

func tookFault(r *run.Result) bool {
	return slices.ContainsFunc(r.Taken, func(step plan.Step) bool { return step.Fault != plan.NoFault })
}

// outlastedRecord reports whether a lease or a window can have ended before the plan wanted it.
func (g *Campaign) outlastedRecord(r *run.Result) bool {
	p := g.Planner.Profile
	if !p.RealTime {
		return false
	}
	return g.timedCalls(r).OutlastRecord(p.Contract.Window, p.Contract.ClockError)
}

func (g *Campaign) timedCalls(r *run.Result) (calls intime.Calls) {
	operations := r.History.Operations
	for i, at := range r.Steps {
		if at < 0 {
			continue // no step has asked for this operation
		}
		o := &operations[i]
		start := calledAt(&operations[0])
		call := intime.Call{Began: calledAt(o).Sub(start), Ended: returnedAt(o).Sub(start), Key: o.Key, Worker: o.Worker}
		call.Overlaps = i > 0 && operations[i-1].Return > o.Call
		if mayGetLease(o) {
			call.Lease = cmp.Or(g.Planner.Profile.FixedLease, o.Lease)
		}
		call.EndsClaim = endsClaim(o) && !r.Taken[at].Stepwise
		if r.Taken[at].Stepwise {
			call.Ended = call.Began // it may span a planned wait, and the next call shows if it was slow
		}
		for _, step := range r.Taken[:at] {
			if step.Verb == plan.ClockStep {
				call.Planned += step.By
			}
		}
		calls = append(calls, call)
	}
	return calls
}

func endsClaim(o *history.Operation) bool {
	return slices.Contains([]model.Kind{model.Complete, model.CompleteClaim, model.CompleteResult, model.Release}, o.Kind)
}

func mayGetLease(o *history.Operation) bool {
	if o.Kind.Claims() {
		return o.Granted()
	}
	return !endsClaim(o)
}
