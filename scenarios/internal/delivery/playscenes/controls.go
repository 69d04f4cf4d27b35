package playscenes

import (
	"context"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// A control run repeats a failed plan with one thing changed, before the kit blames that thing. This file has those for a violation
// that does happen again. [next] asks for the others.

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
)

// failsUnder reports whether the plan of a violation fails with that change, too.
func (s *Series) failsUnder(ctx context.Context, c Control, o *Outcome, allowed Shortcuts) (bool, error) {
	one := o.Scene
	one.Control = c
	again, err := s.PlayAlone(ctx, one, allowed)
	return err == nil && again.Violated(), err
}

// controlCrash blames the server if only its crash hurts, and a confirmed write is gone. The code cannot tell a crash
// from the end of its connections.
func (s *Series) controlCrash(ctx context.Context, o *Outcome) error {
	const ofRows = "rows of a table"
	if !o.Violated() && len(o.Report.Accepted) > 0 && o.Crash == observe.RowsLost { // no risk covers what a database forgets
		o.judgeWith(model.ServerLostData, ofRows)
	}
	if !o.IsProof() || !o.Log.Has(model.ServerCrashed) || o.Crash == observe.DataKept {
		return nil
	}
	if fails, err := s.failsUnder(ctx, KeepsData, o, o.Shortcuts&Aged); fails || err != nil {
		return err
	}
	switch o.Crash {
	case observe.DataUnseen:
		o.AddFact(model.ServerDataUnseen, "")
	case observe.RowsLost:
		o.AddFact(model.ServerLostData, ofRows)
	default:
		o.AddFact(model.ServerLostData, "")
	}
	return nil
}

// steadyWitness replaces a loss that has raced with a commit after a process's response. A crash after the response shows it each time.
func (s *Series) steadyWitness(ctx context.Context, o *Outcome) (*Outcome, error) {
	isOfProcess := s.Tier == plan.Handler && o.Report.Output != "" && !o.Log.Has(model.InLoop)
	if !o.IsProof() || o.Report.Reasons[0].Invariant != model.NoLostEffect || !isOfProcess {
		return o, nil
	}
	// The log has a commit from the time at which it was sent, so the kit may have read the data before its end.
	if !answersAfter(o.Log, func(e model.DeliveryEvent) bool { return e.Transaction > 0 }) {
		return o, nil
	}
	p := planOf(plan.Handler, 2, "w1 deliver k1 fault=crash point=after-complete")
	if slices.Equal(p.Steps, o.Scene.Plan.Steps) {
		return o, nil
	}
	crashed, err := s.PlayAlone(ctx, SceneOf(s.Player, p), NoShortcuts)
	if err != nil || !o.recursIn(crashed) {
		return o, err
	}
	if !answersAfter(crashed.Log, func(e model.DeliveryEvent) bool { return e.Transaction > 0 && e.Writes == "" }) {
		return o, nil // no transaction was open, so the loss needs no crash
	}
	crashed.alone = 1
	return crashed, nil
}

// answersAfter reports whether a delivery was acknowledged right after such a statement, with no fault between them.
func answersAfter(l *model.DeliveryLog, isSuch func(model.DeliveryEvent) bool) bool {
	wasLast := map[[2]int]bool{}
	for _, e := range l.Events {
		switch of := [2]int{e.Message, e.Delivery}; {
		case e.What == model.Statement:
			wasLast[of] = isSuch(e)
		case e.What == model.Acknowledged && wasLast[of]:
			return true
		case e.What.IsFault():
			delete(wasLast, of)
		}
	}
	return false
}

// Holder is a [Player] that takes the shortcut [SkippedTimers]. Without it, a worker dies before its lease is aged away.
type Holder interface {
	// HoldEverywhere reports whether a stalled worker never gives up at some places. From then on it survives there.
	HoldEverywhere(context.Context) (persists bool, err error)
}

// controlStall decides about a violation that needs [SkippedTimers]. Its control run is slow, so the test first looks for
// a violation without that shortcut. If a risk explains the violation, [GoOn] does that.
func (s *Series) controlStall(ctx context.Context, stalled *Outcome, found func(checker.Report)) (checker.Report, error) {
	first, err := s.finish(ctx, stalled) // while the shortcut is still allowed
	if err != nil {
		return checker.Report{}, err
	}
	failsIfHeld := sync.OnceValues(func() (bool, error) { return s.failsUnder(ctx, HoldsStalled, stalled, NoShortcuts) })
	if _, risk := checker.KnownRisk(stalled.Log); risk != "" && !s.Config.StopsAtFirst {
		if fails, err := failsIfHeld(); fails || err != nil {
			return first, err
		}
	}

	s.Forbid(SkippedTimers)
	without, err := s.runAgain(ctx, found)
	if err != nil || without.Verdict == checker.Violated {
		return without, err
	}
	if fails, err := failsIfHeld(); fails || err != nil {
		return first, err
	}
	if persists, err := s.Player.(Holder).HoldEverywhere(ctx); !persists || err != nil {
		return without, err
	}
	return s.runAgain(ctx, found)
}

// runAgain plays all plans once more, from the beginning.
func (s *Series) runAgain(ctx context.Context, found func(checker.Report)) (checker.Report, error) {
	s.beginAgain()
	failure, err := s.findFailure(ctx)
	return s.conclude(ctx, failure, err, found)
}
