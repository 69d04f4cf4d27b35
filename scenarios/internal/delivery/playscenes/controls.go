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

// This file has all control runs. Each repeats a failed plan with one thing changed, before the kit blames that thing.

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
// a violation without that shortcut. If a risk explains it, [GoOn] does that.
func (s *Series) controlStall(ctx context.Context, stalled *Outcome, first checker.Report, found func(checker.Report)) (checker.Report, error) {
	failsIfHeld := sync.OnceValues(func() (bool, error) { return s.failsUnder(ctx, HoldsStalled, stalled, NoShortcuts) })
	if _, risk := checker.KnownRisk(stalled.Log); risk != "" && !s.Config.StopsAtFirst {
		if fails, err := failsIfHeld(); fails || err != nil {
			return first, err
		}
	}
	s.Forbid(SkippedTimers)
	s.beginAgain()
	without, err := s.playAll(ctx, func(o *Outcome) { found(s.Failure(o)) })
	if err != nil || without.Verdict == checker.Violated {
		return without, err
	}
	if fails, err := failsIfHeld(); fails || err != nil {
		return first, err
	}
	if persists, err := s.Player.(Holder).HoldEverywhere(ctx); !persists || err != nil {
		return without, err
	}
	s.beginAgain()
	return s.playAll(ctx, func(o *Outcome) { found(s.Failure(o)) })
}

// needsWarmWorkers reports whether kept job workers have shown a violation only because they were no longer new. Workers in production
// are like that, so the shortcut is not to blame.
func (s *Series) needsWarmWorkers(ctx context.Context, o *Outcome) (bool, error) {
	for n := 0; n < controlRuns && o.Shortcuts.Has(KeptJobWorkers); n++ {
		if fails, err := s.failsUnder(ctx, WarmsWorkers, o, ReusedWorkers); fails || err != nil {
			return fails, err
		}
	}
	return false, nil
}

// controlRuns tell a cause from a rare bug, which may hit one of them by chance.
const controlRuns = 2

// findCause returns the fewest shortcuts with which a plan keeps failing. The plan has passed without any.
func (s *Series) findCause(ctx context.Context, o *Outcome) Shortcuts {
	needed := o.Shortcuts & s.Optional & controllable
	if o.Log.Has(model.JobOverdue) { // each wait for a job ages the data, so that explains nothing
		needed &^= Aged
	}
	if needed&^ReusedWorkers == NoShortcuts {
		return NoShortcuts
	}
	if known := needed & s.causes; known != NoShortcuts && !o.IsProof() { // each control run would wait again
		return known
	}
	for range controlRuns {
		again, err := s.PlayAlone(ctx, o.Scene, needed)
		if err != nil || !o.recursIn(again) {
			return NoShortcuts
		}
	}
	for one := ReusedWorkers; one.Has(controllable); one <<= 1 {
		if !needed.Has(one) || needed == one {
			continue
		}
		without, err := s.PlayAlone(ctx, o.Scene, needed&^one)
		if err != nil {
			return NoShortcuts
		}
		if without.Violated() {
			needed &^= one
		}
	}
	needed &^= ReusedWorkers
	s.causes |= needed &^ Aged // plans may still age, if no worker is at work
	return needed
}

// recursIn reports whether another run has failed, too. Only the same violation explains a proved one.
func (o *Outcome) recursIn(again *Outcome) bool {
	if !o.IsProof() {
		return again.Violated()
	}
	return again.IsProof() && again.Report.Reasons[0].Invariant == o.Report.Reasons[0].Invariant
}

const onlyBesideOthers = "That happened beside other plans, and not again. " +
	"Do all messages share a lock, or does the code depend on chance?"

// controlParallel finds out whether plans make each other wait, as they do if the code has one lock for all messages. They must fail
// side by side once more, and pass alone. Such code is right and fails so only now and then, so otherwise the pass is partial. From
// here on, plans run one at a time. It returns a violation of that run which counts.
func (s *Series) controlParallel(ctx context.Context, o *Outcome, all []Scene) (failed *Outcome, err error) {
	if o.IsProof() { // plans that wait for each other explain no lost or doubled effect
		s.withdraw(o, onlyBesideOthers)
	}
	if s.oneByOne { // the first such violation has decided
		return nil, nil
	}
	s.oneByOne, s.AtOnce = true, 1
	s.report.Observed = append(s.report.Observed, "plans ran one at a time, after one had failed beside others and passed alone")
	outcomes, err := s.Play(ctx, all)
	if err != nil {
		return nil, err
	}
	shown := false
	for i := range outcomes {
		s.keepWithdrawn(&outcomes[i])
		if beside := &outcomes[i]; beside.Violated() {
			shown = shown || !beside.IsProof()
			if alone, err := s.confirm(ctx, beside, nil); err != nil || !alone.passed() {
				return alone, err
			}
		}
	}
	if !shown {
		s.withdraw(o, onlyBesideOthers)
	}
	return nil, nil
}
