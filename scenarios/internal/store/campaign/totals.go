package campaign

import (
	"maps"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/output/keptplan"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
)

// Totals is the result of a run, before it is reported.
type Totals struct {
	mu            sync.Mutex // for the jobs of a pool
	tally         tally
	drawn         drawn
	laterPlaces   []checker.FaultPlace // of the fault sweep, at later requests than the first
	handwritten   []string             // names of the hand-written plans that passed
	gaps          []string             // see [checker.Report.Gaps]
	doubts        []string             // see [checker.Report.Doubts]
	notes         []checker.Note
	search        *checker.Search      // nil: none ran
	lockstep      *checker.Lockstep    // nil: no calls raced in lockstep
	overtakings   *checker.Overtakings // nil: none was begun
	observed      []string
	missed        missed
	failure       *diagnose.Failure
	notReproduced map[int]*diagnose.Failure // by number: these plans failed once, and not when they ran again
	keptFiles     []keptplan.File
}

// drawn counts the random plans so far, so that a later phase goes on with new ones.
type drawn struct {
	random             map[plan.Tier]int
	chaos, serverChaos int
	extra              map[plan.FaultClass]int // of the chaos tier, for the least work
}

func newTotals() *Totals {
	return &Totals{
		tally:         newTally(),
		drawn:         drawn{random: map[plan.Tier]int{}, extra: map[plan.FaultClass]int{}},
		notReproduced: map[int]*diagnose.Failure{},
	}
}

// Failure returns the first plan that did not pass; nil: every plan passed.
func (t *Totals) Failure() *diagnose.Failure { return t.failure }

// Plans returns how many plans ran.
func (t *Totals) Plans() int { return t.tally.Counts.Plans }

func (t *Totals) count(add func(*tally, *diagnose.Played), played *diagnose.Played) {
	t.mu.Lock()
	defer t.mu.Unlock()
	add(&t.tally, played)
}

func (t *Totals) addGap(gap string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(t.gaps, gap) {
		t.gaps = append(t.gaps, gap)
	}
}

// failedOnce keeps a failure that did not repeat, while the phase looks for a better one.
func (t *Totals) failedOnce(number int, f *diagnose.Failure) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.notReproduced[number] = f
}

// orNotReproduced ends a phase that has found no better one with the earliest such failure.
func (t *Totals) orNotReproduced(err error) error {
	if len(t.notReproduced) == 0 || failureIn(err) != nil {
		return err
	}
	earliest := slices.Min(slices.Collect(maps.Keys(t.notReproduced)))
	return failedPlan{t.notReproduced[earliest]}
}

// failedByLuck is false for a kept plan, because its user wants to see that very plan.
func (t *Totals) failedByLuck() bool {
	return t.failure != nil && t.failure.Plan.Tier == plan.Concurrent && t.kept().Path == ""
}
