package run

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/flood"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// Result is what came of one run.
type Result struct {
	History     *history.History
	Steps       []int       // by operation: its step of the plan, or -1
	ClockWasSet bool        // somebody set the machine's clock during a run that depends on it
	Hung        bool        // a worker was given up
	Taken       []plan.Step // the steps of the plan, with those of its [Leader]
	Traffic     plan.Traffic
	Statements  func(ofOtherRun ...Statement) []Statement // see [Execution.Traced]; only a failure needs their words
	Chaos       ChaosResult
	Flood       flood.Result
	Ageing      Ageing
	// Overlaps and Raced are those of a plan in lockstep, see [worker.Meeting.Overlaps].
	Overlaps int
	Raced    bool
	Messages []model.Key // of such a plan
	// ReusedSessions says that a connection in this namespace got a Postgres backend that had served another one.
	ReusedSessions bool
	// GaveUpWaiting says that a call has timed out, or was silent for so long that the paused calls had to go on.
	GaveUpWaiting bool
	// StepTimes are the real times of the steps in which the store was at work, without opening it. Only a stepped run has them.
	StepTimes []time.Duration
	// WaitedInCode is that of the group of interleaved calls.
	WaitedInCode bool
	// Known is a violation that [Result.Judge] has let pass, because it follows a part that the run leaves out.
	Known *checker.Reason
	// Unjudged has the answers that may have come from the store's fallback, by the number of their operation.
	Unjudged map[int]history.Answer
	leftOut  []target.Optional
}

// ChaosResult is what a run of the chaos tier adds.
type ChaosResult struct {
	Trace       []plan.Step        // what was done, as steps of a stepped plan
	Fired       map[plan.Fault]int // how often each fault changed something
	OfClass     map[int]int        // the faults that show the plan's class, by the key that they hit; 0: all keys
	ToxicHits   map[string]int     // see [checker.Report.Toxics]
	Outstanding int                // deliveries that were still due at the end
	Dead        map[int]bool       // by key: messages that ended as dead letters
	Reversed    int                // duplicate effects that were taken back
}

// Finish reads the effects and returns the result. After a hung call it leaves the sandbox to that call.
func (x *Execution) Finish(ctx context.Context) (*Result, error) {
	r := &Result{Traffic: x.Traffic, Statements: x.Log.sortedStatements, ClockWasSet: x.Clock.WasSet(x.Sandbox.Target.Contract.WithDefaults().ClockError)}
	r.ReusedSessions = x.Sandbox.ReusedSessions()
	r.Ageing, r.Flood = x.ageing, x.flood
	r.Hung = x.hung
	r.Unjudged = x.unjudgedAnswers()
	r.Taken = x.Plan.Steps
	r.leftOut = x.Sandbox.Target.LeftOut
	if x.hung {
		x.Sandbox.Abandon()
	} else if err := x.readEffects(ctx); err != nil {
		return nil, err
	}
	if !x.hung {
		r.StepTimes = x.stepTimes
		r.WaitedInCode = x.gated.group != nil && x.gated.group.WaitedInCode
	}
	if x.Plan.Tier != plan.Stepped {
		x.countOverlaps()
	}
	x.Log.Do(func(h *history.History, notes []Note) {
		history := *h
		if x.hung { // the rest of the run may still write
			history.Operations, history.Faults, history.Situations = slices.Clone(h.Operations), slices.Clone(h.Faults), slices.Clone(h.Situations)
		}
		r.History, r.Steps = &history, make([]int, len(notes))
		for i := range notes {
			r.Steps[i] = notes[i].Step
		}
		for i := range h.Operations {
			if isOpen(&h.Operations[i]) {
				x.Sandbox.Discard() // it may still take effect, and no other plan may meet that
			}
		}
	})
	r.GaveUpWaiting = timedOut(r.History.Operations) || x.gated.metSilence.Load()
	return r, nil
}

// readEffects adds the effects of this plan's messages to the history.
func (x *Execution) readEffects(ctx context.Context) error {
	committed := false
	for i := range x.Log.history.Operations {
		committed = committed || x.Log.history.Operations[i].Effect.ID != ""
	}
	if !committed || !x.Sandbox.CountsEffects() {
		return nil
	}
	found, err := x.Sandbox.ReadEffects(ctx)
	if err != nil {
		return err
	}
	ours := make(map[model.Key]bool, len(x.Plan.Keys))
	for _, k := range x.Plan.Keys {
		ours[k] = true
	}
	h := &x.Log.history
	h.LedgerRead = x.Log.Next()
	for _, a := range found {
		if key := (model.Key{Consumer: a.Consumer, ID: a.MessageID}); ours[key] {
			h.Effects = append(h.Effects, history.EffectRow{Key: key, Effect: a.Effect})
		}
	}
	return nil
}

func (r *Result) isLeftOut(reason *checker.Reason) bool {
	return target.LeaveOut(r.leftOut, r.History, reason.Invariant, reason.WrongOperation, cmp.Or(reason.ShownBy, reason.WrongOperation))
}

// Judge decides what the history shows. If the machine's clock was set, what looks wrong may be right; if deliveries are
// left, what looks right may be wrong.
func (r *Result) Judge(by *stores.Judge) stores.Judgement {
	j := by.Judge(r.History)
	if j.Verdict == checker.Violated && !r.Flood.IsWrong && r.isLeftOut(j.Reason) {
		r.Known = j.Reason
		j.Verdict, j.Reason = checker.Pass, nil
		return j
	}
	if j.Verdict == checker.Violated && r.ClockWasSet {
		j.Verdict, j.Reason = checker.Undecided, nil
		j.Limit = "the machine's clock was set while a plan ran on the server's clock; run it again"
	}
	if j.Verdict == checker.Pass && r.Ageing.Err != nil {
		j.Verdict = checker.Inconclusive
		j.Limit = fmt.Sprintf("the kit could not age the data, as if the store had left a transaction open: %s. "+
			"End each transaction before the call returns. %s", secrets.Hide(r.Ageing.Err.Error()), target.InRealTimeInstead)
	}
	if j.Verdict == checker.Pass && r.Chaos.Outstanding > 0 {
		j.Verdict = checker.Undecided
		j.Limit = fmt.Sprintf("%d deliveries were still due after every fault was repaired; "+
			"look in the history for a message that the store keeps refusing", r.Chaos.Outstanding)
	}
	return j
}

// Overlapped is the situation of two concurrent calls on one key.
const Overlapped = "two calls on one key overlapped"

// countOverlaps counts the pairs of calls on one key that were open at the same time.
func (x *Execution) countOverlaps() {
	pairs := 0
	ops := x.Log.history.Operations
	for i := range ops {
		for k := i + 1; k < len(ops) && (ops[i].Return == 0 || ops[k].Call < ops[i].Return); k++ {
			if ops[i].Kind.Keyed() && ops[i].Key == ops[k].Key {
				pairs++
			}
		}
	}
	for range pairs {
		x.Log.Reach(Overlapped)
	}
}
