package playscenes

import (
	"context"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A control run repeats a failed plan with one thing changed. If the plan then passes, that thing has caused the violation.
// This file has the control runs for a violation that recurs. [next] asks for those of a violation that does not.

// Control is a change that only the player can make.
type Control int

const (
	NoControl Control = iota
	// KeepsData lets a crash of the server only end the connections.
	KeepsData
	// HoldsStalled gives a stalled worker real time before its lease is aged.
	HoldsStalled
	// WarmsWorkers gives the plan job workers that have handled a message, and restores no data under them.
	WarmsWorkers
	// WaitsLong gives a job that has met a fault as long as a slow sweeper takes.
	WaitsLong
	// InOneProcess makes all workers goroutines of one process.
	InOneProcess
	// EndsAtPanic lets a panic end its process.
	EndsAtPanic
)

// failsUnder makes a control run of a failed plan, and reports whether it fails, too.
func (s *Series) failsUnder(ctx context.Context, control Control, o *Outcome, allowed Shortcuts) (bool, error) {
	scene := o.Scene
	scene.Control = control
	again, err := s.PlayAlone(ctx, scene, allowed)
	return err == nil && again.Violated(), err
}

// controlCrash finds out whether a violation after a server crash is the fault of the server. To the code, a crash looks like the
// end of its connections. So if the plan passes when only the connections end, the server has lost a confirmed write, and
// controlCrash adds that fact to the log.
func (s *Series) controlCrash(ctx context.Context, o *Outcome) error {
	const rowsOfTable = "rows of a table"
	// The test may have accepted a risk that explains the violation. But no risk covers a database that forgets rows.
	passedByRisk := !o.Violated() && len(o.Report.Accepted) > 0
	if passedByRisk && o.Crash == observe.RowsLost {
		o.judgeWith(deliverylog.ServerLostData, rowsOfTable)
	}

	if !o.IsProof() || !o.Log.Has(deliverylog.ServerCrashed) || o.Crash == observe.DataKept {
		return nil
	}
	failsWithoutCrash, err := s.failsUnder(ctx, KeepsData, o, o.Shortcuts&Aged)
	if failsWithoutCrash || err != nil {
		return err
	}
	switch o.Crash {
	case observe.DataUnseen:
		o.AddFact(deliverylog.ServerDataUnseen, "")
	case observe.RowsLost:
		o.AddFact(deliverylog.ServerLostData, rowsOfTable)
	default:
		o.AddFact(deliverylog.ServerLostData, "")
	}
	return nil
}

// reproduceLossByCrash looks for a plan that shows a lost effect in every run. A process that responds before its commit loses the
// effect only if the commit loses a race. A crash right after the response loses it each time. If that plan shows the same
// violation, reproduceLossByCrash returns its outcome, and otherwise o.
func (s *Series) reproduceLossByCrash(ctx context.Context, o *Outcome) (*Outcome, error) {
	isHandlerProcess := s.Tier == plan.Handler && o.Report.Output != "" && !o.Log.Has(deliverylog.InLoop)
	isLoss := o.IsProof() && o.Report.Reasons[0].Invariant == model.NoLostEffect
	if !isLoss || !isHandlerProcess {
		return o, nil
	}
	// The log dates a commit by the time at which it was sent, and the kit may have read the data before it ended. So here a
	// commit counts like any other statement of a transaction.
	isInTransaction := func(e deliverylog.Event) bool { return e.Transaction > 0 }
	if !acksRightAfter(o.Log, isInTransaction) {
		return o, nil
	}

	crashAfterResponse := planOf(plan.Handler, 2, "w1 deliver k1 fault=crash point=after-complete")
	if slices.Equal(crashAfterResponse.Steps, o.Scene.Plan.Steps) {
		return o, nil
	}
	crashed, err := s.PlayAlone(ctx, SceneOf(s.Player, crashAfterResponse), NoShortcuts)
	if err != nil || !o.recursIn(crashed) {
		return o, err
	}
	leavesTransactionOpen := func(e deliverylog.Event) bool { return e.Transaction > 0 && e.Writes == "" }
	if !acksRightAfter(crashed.Log, leavesTransactionOpen) {
		return o, nil // no transaction was open, so the loss needs no crash
	}
	crashed.runsAlone = 1
	return crashed, nil
}

// acksRightAfter reports whether a delivery was acknowledged right after a matching statement, with no fault between them.
func acksRightAfter(l *deliverylog.Log, matches func(deliverylog.Event) bool) bool {
	type deliveryID struct{ message, number int }
	lastMatched := map[deliveryID]bool{}
	for _, e := range l.Events {
		id := deliveryID{e.Message, e.Delivery}
		switch {
		case e.What == deliverylog.Statement:
			lastMatched[id] = matches(e)
		case e.What == deliverylog.Acknowledged && lastMatched[id]:
			return true
		case e.What.IsFault():
			delete(lastMatched, id)
		}
	}
	return false
}

// Holder is a [Player] that takes the shortcut [SkippedTimers]. If that is forbidden, the player kills a stalled worker before it
// ages its lease away, as the worker's own timeout would.
type Holder interface {
	// HoldEverywhere begins to stall a worker at each place in real time. Its result reports whether the worker failed to time out
	// at some of them. After that call, a worker that is stalled at such a place survives the end of its lease.
	HoldEverywhere(context.Context) (survives func(context.Context) (bool, error))
	// SpareStalledWorkers allows the shortcut again.
	SpareStalledWorkers()
}

// controlStall decides about a violation in which a stalled worker has outlived an aged lease. In real time, that worker might
// have timed out first. The control run holds it in real time, and meanwhile the test looks for a violation that needs no such
// worker.
func (s *Series) controlStall(ctx context.Context, stalled *Outcome, found func(checker.Report)) (checker.Report, error) {
	holder := s.Player.(Holder)
	failsInBackground := s.startConfirming(ctx, stalled)
	stallReport, err := s.finish(ctx, stalled) // shrink the plan while the shortcut is still allowed
	if err != nil {
		return checker.Report{}, err
	}
	failsInRealTime := sync.OnceValues(func() (bool, error) { return s.failsUnder(ctx, HoldsStalled, stalled, NoShortcuts) })

	// If a risk explains the violation, GoOn looks for further ones anyway, so the control run can come first.
	if _, risk := judge.KnownRisk(stalled.Log); risk != "" && !s.Config.StopsAtFirst {
		if fails, err := failsInRealTime(); fails || err != nil {
			return stallReport, err
		}
	}

	otherStalls := s.startHoldingFurther(ctx)
	survives := holder.HoldEverywhere(ctx)
	s.Forbid(SkippedTimers)
	s.beginAgain()
	failure, isConfirmed, err := s.findFailureUntil(ctx, failsInBackground)
	if isConfirmed {
		holder.SpareStalledWorkers()
		return stallReport, nil
	}
	if failure == nil && err == nil {
		failure, err = s.playWaiting(ctx)
	}
	reportWithoutShortcut, err := s.conclude(ctx, failure, err, found)
	if err != nil || reportWithoutShortcut.Verdict == checker.Violated {
		s.postpone(stalled)
		s.forbidden &^= SkippedTimers
		holder.SpareStalledWorkers()
		return reportWithoutShortcut, err
	}
	if fails, err := failsInRealTime(); fails || err != nil {
		holder.SpareStalledWorkers()
		return stallReport, err
	}

	// The worker times out at the place of this plan, but it may lack a timeout at another place.
	for _, other := range otherStalls {
		fails, err := s.failsUnder(ctx, HoldsStalled, other, NoShortcuts)
		if err != nil {
			return reportWithoutShortcut, err
		}
		if fails {
			holder.SpareStalledWorkers()
			other.runsAlone = 1
			return s.finish(ctx, other)
		}
	}
	if atSomePlace, err := survives(ctx); !atSomePlace || err != nil {
		return reportWithoutShortcut, err
	}
	s.beginAgain()
	failure, err = s.findFailureOrWait(ctx)
	return s.conclude(ctx, failure, err, found)
}

// findFailureUntil is [Series.findFailure], but ends early if a run in the background fails. fails may be nil.
func (s *Series) findFailureUntil(ctx context.Context, fails func(context.Context) bool) (failure *Outcome, hasEndedEarly bool, err error) {
	searching, stop := context.WithCancel(ctx)
	defer stop()
	if fails != nil {
		go func() {
			if fails(searching) {
				stop()
			}
		}()
	}
	failure, err = s.findFailure(searching)
	return failure, searching.Err() != nil && ctx.Err() == nil, err
}

// startHoldingFurther returns the other scenes that have failed with a stalled worker, as far as their control runs have begun.
func (s *Series) startHoldingFurther(ctx context.Context) (begun []*Outcome) {
	for _, o := range s.furtherViolations {
		if o.IsProof() && s.startConfirming(ctx, o) != nil {
			begun = append(begun, o)
		}
	}
	return begun
}
