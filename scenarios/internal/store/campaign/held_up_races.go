package campaign

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// A busy machine can turn a race into a harmless one: a lease ends too early, or a slow rival seems to wait for the paused call.
// Often only one race shows a bug, so such a run does not count.

const (
	// triesInTime is how often a plan runs while a busy machine spoils it.
	triesInTime = 10
	// triesIfStoreWaits bounds the cost for a store that spoils many races by itself.
	triesIfStoreWaits = 3
)

const (
	slowSchedules   = "some schedules took longer than the store's lease, so a claim may have ended before the plan wanted it; a longer Lease helps"
	slowOvertakings = "some overtakings in their planned order: a call was too slow in each try, because the store waits or the machine is busy"
	starvedRaces    = "the test got too little CPU to play some races in time, so their bugs may be hidden"
)

// leadInTime repeats a race until nothing holds it up. If no try is in time, the store may wait by design, as a Begin that blocks
// does. Such a store can be right, so its pass stays complete and names the gap.
func (s *pairSearch) leadInTime(ctx context.Context, start *plan.Plan, leader run.Leader) error {
	tries := triesInTime
	if s.mayWaitByDesign.Load() {
		tries = triesIfStoreWaits
	}
	for range tries {
		r, err := s.lead(ctx, start, leader)
		if err != nil {
			return err
		}
		if !r.GaveUpWaiting && !s.outlastedRecord(r) {
			return nil
		}
		s.awaitProcessor(ctx)
	}
	s.mayWaitByDesign.Store(true)
	s.noteRaceNeverInTime(slowOvertakings)
	return nil
}

// awaitProcessor follows a try that was held up, because a starved process would spoil the next try, too. After one wait in vain,
// the campaign goes on without waiting.
func (g *Campaign) awaitProcessor(ctx context.Context) {
	if g.staysStarved.Load() {
		return
	}
	if !timeout.AwaitProcessor(ctx, g.timing().limitOfStarvation()) {
		g.staysStarved.Store(true)
	}
}

// noteRaceNeverInTime names the gap. In a starved process the store only seems to wait by design, so the pass is partial there.
func (s *pairSearch) noteRaceNeverInTime(gap string) {
	s.total.addGaps(gap)
	if s.staysStarved.Load() {
		s.total.addDoubt(note.BusyMachine, starvedRaces)
	}
}

// outlastedRecord reports whether a lease or a window can have ended before the plan wanted it. A plan with a fault does not
// count, because a fault may take any time.
func (g *Campaign) outlastedRecord(r *run.Result) bool {
	p := g.Planner.Profile
	hasFault := slices.ContainsFunc(r.Taken, func(step plan.Step) bool { return step.Fault != plan.NoFault })
	if !p.RealTime || hasFault {
		return false
	}
	calls := timedCalls(r)
	for i, earlier := range calls {
		for _, lifetime := range []time.Duration{cmp.Or(p.FixedLease, earlier.lease), p.Contract.Window} {
			certain := lifetime - p.Contract.ClockError
			cameTooLate := func(later timedCall) bool {
				wantsRecord := later.planned-earlier.planned < certain*3/4 // a plan that waits longer aims at the very end
				return wantsRecord && later.ended-earlier.began > certain
			}
			if slices.ContainsFunc(calls[i+1:], cameTooLate) {
				return true
			}
		}
	}
	return false
}

// timedCall has its times from the start of the run.
type timedCall struct {
	planned      time.Duration // the sum of the plan's waits before the call
	began, ended time.Duration
	lease        time.Duration
}

func timedCalls(r *run.Result) (calls []timedCall) {
	operations := r.History.Operations
	for i, at := range r.Steps {
		if at < 0 {
			continue // no step has asked for this operation
		}
		o := &operations[i]
		start := calledAt(&operations[0])
		call := timedCall{began: calledAt(o).Sub(start), ended: returnedAt(o).Sub(start), lease: o.Lease}
		if r.Taken[at].Stepwise {
			call.ended = call.began // it may span a planned wait, and the next call shows if it was slow
		}
		for _, step := range r.Taken[:at] {
			if step.Verb == plan.ClockStep {
				call.planned += step.By
			}
		}
		calls = append(calls, call)
	}
	return calls
}
