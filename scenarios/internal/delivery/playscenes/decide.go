package playscenes

import (
	"fmt"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// Shortcuts and a busy machine can make right code fail, so a violation counts once it happens again without them. But a rare bug
// does not happen again either. This file decides between the two. It runs nothing: [Series.confirm] takes its steps.

const (
	// replays is how often a plan runs alone after a proved violation. After a timeout it runs once, because each run waits again.
	replays = 3
	// controlRuns tell a cause from a rare bug, which may hit one of them by chance.
	controlRuns = 2
)

// next returns the rerun to make, or the conclusion.
func next(e evidence) step {
	switch { // Does it happen again, alone and without shortcuts?
	case e.endsWith(alone, timedOut):
		return play(patiently)
	case e.has(alone, failed), e.has(patiently, failed), e.has(withLongWait, failed):
		return step{ending: replayCounts}
	case e.has(patiently, passed) && !e.isProved: // it only needed more time
		return step{ending: replayCounts}
	case e.count(alone) == 0, e.isProved && e.count(alone) < replays:
		return play(alone)
	case e.has(withLongWait, wasLate): // the first run has only given up too early
		return step{ending: goOn}
	case e.hadShortWait && !e.isProved && e.count(withLongWait) == 0:
		return play(withLongWait)
	case e.has(withLongWait, timedOut):
		return withdraw(note.Unconfirmed, jobOverdueAgain)
	case e.has(withWarmWorkers, failed): // production has such workers, so keeping them is not to blame
		return unconfirmed(onlyWithWarmWorkers)
	case e.taken.Has(KeptJobWorkers) && e.count(withWarmWorkers) < controlRuns:
		return play(withWarmWorkers)
	}

	if s, hasStep := blameShortcuts(e); hasStep { // Does it come and go with a shortcut?
		return s
	}

	switch { // No run has shown its cause.
	case !e.isProved && !e.hasOverdueJob && e.took(slowWorkersDown):
		return controlSlowdown(e)
	case !e.isProved && e.count(withTwoWorkers) == 0:
		return play(withTwoWorkers)
	case e.has(withTwoWorkers, failed):
		return withdraw(note.SharedConnections, sharedConnections)
	case e.hasOverdueJob:
		return withdraw(note.ShortWait, jobOverdueOnce).without(SpeedOnly)
	case e.took(Aged):
		return withdraw(note.OnlyOnAgedData, onceWithAgedData).without(SpeedOnly | Aged)
	case e.took(SpeedOnly):
		return withdraw(note.Unconfirmed, onceWithShortcuts).without(SpeedOnly)
	case !e.restsOnTime() && e.took(ReusedWorkers):
		return unconfirmed(onlyWithUsedWorkers)
	case !e.restsOnTime(): // the log proves the harm, and nothing but the code can have caused it
		return step{ending: violationStands}
	case e.taken.Has(Parallel):
		return controlParallel(e)
	case e.longPause > 0:
		return withdraw(note.BusyMachine, machineWasBusy(e.longPause))
	}
	return inconclusive(timedOutOnce)
}

// blameShortcuts looks for the fewest shortcuts with which the plan keeps failing. Its step is the next control run, or the blame.
// It has none if no shortcut is the cause.
func blameShortcuts(e evidence) (_ step, hasStep bool) {
	suspects := e.suspects()
	known := suspects & e.examined
	switch {
	case suspects&^ReusedWorkers == NoShortcuts:
		return step{}, false
	case known != NoShortcuts && !e.isProved: // each control run would wait for the timeout again
		return blame(known), true
	case e.has(withSuspects, passed), e.has(withSuspects, broken):
		return step{}, false
	case e.count(withSuspects) < controlRuns:
		return step{rerun: rerun{kind: withSuspects, allowed: suspects}}, true
	}

	for shortcut := range e.suspects().each() {
		others := suspects &^ shortcut
		if others == NoShortcuts { // the plan has passed without any
			continue
		}
		switch e.resultWith(others) {
		case notRun:
			return step{rerun: rerun{kind: withFewerSuspects, allowed: others}}, true
		case broken:
			return step{}, false
		case failed:
			suspects = others
		}
	}
	cause := suspects &^ ReusedWorkers
	return blame(cause), cause != NoShortcuts
}

// controlSlowdown is for a timeout under shortcuts that delay a worker now and then. No rerun can repeat such a delay. So the
// test gives them up, and has to pass all of its scenes without them.
func controlSlowdown(e evidence) step {
	slowdown := e.taken & slowWorkersDown
	switch {
	case e.examined.Has(slowdown):
		return step{ending: goOn}.without(SpeedOnly)
	case e.count(allScenes) == 0:
		return play(allScenes).without(SpeedOnly)
	case e.has(allScenes, failed):
		return step{ending: otherPlanCounts}
	}
	return blame(slowdown)
}

// controlParallel finds out whether plans make each other wait, as they do if the code has one lock for all messages. Such code is
// right, and its plans time out side by side once more. Waiting explains no proved violation, so that one leaves a doubt.
func controlParallel(e evidence) step {
	var s step
	switch {
	case e.examined.Has(Parallel), e.has(sideBySide, timedOut):
		s.ending = goOn
	case e.count(sideBySide) == 0:
		s = play(sideBySide)
	case e.has(sideBySide, failed):
		s.ending = otherPlanCounts
	default:
		return withdraw(note.Unconfirmed, OnlyBesideOthers)
	}
	if e.isProved {
		s.doubt = OnlyBesideOthers
		s.kind = note.Unconfirmed
	}
	return s
}

// OnlyBesideOthers follows the sentence that tells a violation.
const OnlyBesideOthers = "That happened beside other plans, and not again. Do all messages share a lock, or does the code depend on chance?"

// These texts follow the sentence that tells the violation.
const (
	onlyWithWarmWorkers = "That happened again with workers that had handled a message before, but not again with new workers. " +
		"Read its steps, because this may be a rare bug. " +
		"Does it need a fast job, or something that a worker keeps from earlier messages?"
	sharedConnections = "But the workers use each other's connections, so the crash of one hits all; " +
		"keep them in the function that opens the handler, and not in a variable of the package"
	rerunsWereLate    = "Its reruns took longer than the lease, so they could not refute that"
	jobOverdueOnce    = "That did not happen again. Does the job depend on chance, or need more time than DeferredWork now and then?"
	jobOverdueAgain   = "A rerun passed, but another one failed even with a longer wait. Does the job depend on chance?"
	onceWithAgedData  = "That happened with aged data, and not when the plan ran again by itself, on new workers"
	onceWithShortcuts = "The kit had sped that run up, for example by reusing workers, but control runs did not show that to be the cause. " +
		"Does the code depend on chance, or on something that it keeps from earlier messages?"
	onlyWithUsedWorkers = "But that did not happen again with new workers and new data. " +
		"Does the handler depend on chance, or on something that it keeps from earlier messages? If so, fix that in the test"
	timedOutOnce = "But that rests on a wait, and did not happen again. " +
		"Does the code depend on chance, or need more time now and then? The options RecoversWithin and HandlerLease give it more"
)

func machineWasBusy(pause time.Duration) string {
	return fmt.Sprintf("That did not happen again, and the test's process got no processor for %v meanwhile; "+
		"run it on a machine that is less busy", pause.Round(time.Millisecond))
}
