package campaign

import (
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/output/keptplan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
)

// Totals is the result of a run, before it is reported.
type Totals struct {
	tally         tally
	laterPlaces   []checker.FaultPlace // of the fault sweep, at later requests than the first
	handwritten   []string             // names of the hand-written plans that passed
	gaps          []string             // see [checker.Report.Gaps]
	search        *checker.Search      // nil: none ran
	lockstep      *checker.Lockstep    // nil: no calls raced in lockstep
	overtakings   *checker.Overtakings // nil: none was begun
	observed      []string
	missed        missed
	failure       *diagnose.Failure
	notReproduced *diagnose.Failure // it failed once, and not when it ran again
	kept          keptplan.File     // of the failure; zero: it is new
}

func newTotals() *Totals { return &Totals{tally: newTally()} }

// Failure returns the first plan that did not pass; nil: every plan passed.
func (t *Totals) Failure() *diagnose.Failure { return t.failure }

// Plans returns how many plans ran.
func (t *Totals) Plans() int { return t.tally.Counts.Plans }

func (t *Totals) add(u *Totals) {
	t.tally.Add(&u.tally)
	t.failure = earlier(t.failure, u.failure)
	t.notReproduced = earlier(t.notReproduced, u.notReproduced)
}

func earlier(a, b *diagnose.Failure) *diagnose.Failure {
	if a == nil {
		return b
	}
	if b != nil && b.Number < a.Number {
		return b
	}
	return a
}
