package playscenes

import "github.com/effectonce/effectonce/scenarios/internal/engine/note"

// step is what [next] asks for. It has either a rerun or an ending. Its other fields apply first.
type step struct {
	rerun  rerun
	ending ending

	forbidden Shortcuts // the test goes on without them
	cause     Shortcuts // control runs have traced the violation to them
	doubt     string    // makes a pass partial
	kind      note.Kind // of that doubt
	limit     string    // says why the test is inconclusive
}

// ending says what becomes of a violation.
type ending int

const (
	// replayCounts takes the outcome of the latest run alone. It has failed again, or has passed with more time.
	replayCounts ending = iota + 1
	// violationStands fails the test, although no rerun has failed.
	violationStands
	// otherPlanCounts takes the outcome of another plan, which has failed in a control run.
	otherPlanCounts
	// goOn takes the violation back. Unless the step has a doubt, the pass can still be complete.
	goOn
	// endsInconclusive ends the test without a verdict.
	endsInconclusive
	// staysUnconfirmed is inconclusive, too, unless a later scene or the search forces the violation.
	staysUnconfirmed
)

func play(kind rerunKind) step { return step{rerun: rerun{kind: kind}} }

func blame(cause Shortcuts) step { return step{ending: goOn, cause: cause, forbidden: cause} }

func withdraw(kind note.Kind, doubt string) step { return step{ending: goOn, doubt: doubt, kind: kind} }

func inconclusive(limit string) step { return step{ending: endsInconclusive, limit: limit} }

func unconfirmed(limit string) step { return step{ending: staysUnconfirmed, limit: limit} }

func (s step) without(forbidden Shortcuts) step {
	s.forbidden = forbidden
	return s
}
