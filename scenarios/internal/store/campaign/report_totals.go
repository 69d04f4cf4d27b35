package campaign

import (
	"slices"
	"strings"
	"sync"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/output/keptplan"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/harm"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// Totals is the result of a run, before it is reported.
type Totals struct {
	mu    sync.Mutex     // for the jobs of a pool, and the progress line
	soFar checker.Report // the phases write their counts, gaps and notes here

	failure   *diagnose.Failure
	keptFiles []keptplan.File
	missed    missed
	progress  progress

	// These count the random plans so far, so that a later phase goes on with new ones.
	drawn      map[planKind]int // of the chaos tier, only those of the top-up
	drawnChaos map[phaseName]int

	distinct        map[uint64]bool // hashes of the random plans
	faultsMet       map[checker.FaultPlace]int
	sweptFaults     []checker.FaultPlace // those of faultsMet that a hand-written plan has met, so that each seed has the same
	laterPlaces     []checker.FaultPlace // of the fault sweep, at later requests than the first
	cells           map[cellID]*checker.MatrixCell
	witnesses       map[model.Risk]*history.History
	fallbacks       map[model.Cause]fallbackWitness
	blockedAfter    [][]model.Cause      // see observeBlocking
	hidden          map[model.Cause]bool // of the violations that an earlier finding may explain
	effectFailed    bool                 // inside a call
	contextEnded    bool                 // before a call
	requestTimedOut bool
	payloads        otherPayloads
	untriedCap      string // says how far the flood has come, if it has ended below a stated cap
}

func newTotals() *Totals {
	return &Totals{
		soFar:      checker.Report{Reached: map[string]int{}, RandomPlans: map[string]int{}},
		drawn:      map[planKind]int{},
		drawnChaos: map[phaseName]int{},
		distinct:   map[uint64]bool{},
		faultsMet:  map[checker.FaultPlace]int{},
		cells:      map[cellID]*checker.MatrixCell{},
		witnesses:  map[model.Risk]*history.History{},
		fallbacks:  map[model.Cause]fallbackWitness{},
		hidden:     map[model.Cause]bool{},
	}
}

// Failure returns the first plan that did not pass; nil: every plan passed.
func (t *Totals) Failure() *diagnose.Failure { return t.failure }

// Plans returns how many plans ran.
func (t *Totals) Plans() int { return t.soFar.Counts.Plans }

// origin says where a plan comes from, which decides what it counts for.
type origin int

const (
	writtenPlan origin = iota
	drawnPlan
	replayedPlan
)

func (t *Totals) addPlan(played *diagnose.Played, from origin) {
	t.mu.Lock()
	defer t.mu.Unlock()
	h, j := played.Result.History, &played.Judgement
	t.soFar.Counts.Add(j.Counts)
	t.effectFailed = t.effectFailed || slices.ContainsFunc(h.Operations, func(o history.Operation) bool { return o.EffectFailed })
	t.contextEnded = t.contextEnded || slices.ContainsFunc(h.Faults, func(f history.Fault) bool { return f.Name == history.ContextCancelled })
	t.requestTimedOut = t.requestTimedOut || slices.ContainsFunc(h.Faults, isTimeoutOfRequest)
	t.noteHarm(played)
	if played.Violated() {
		t.progress.violations++
	}
	if from != writtenPlan {
		t.addRandom(played)
	}
	if from == drawnPlan && played.Plan.Tier == plan.Chaos {
		return // the matrix has its effects and faults
	}
	t.soFar.Effects.Add(j.Effects)
	t.payloads.note(h)
	for _, place := range j.FaultPlaces {
		t.faultsMet[place]++
	}
	situations := j.Situations.Names()
	for _, s := range h.Situations {
		situations = append(situations, s.Name)
		if s.Name == run.Overlapped {
			t.soFar.Counts.Overlaps += s.Count
		}
	}
	if from == writtenPlan {
		t.sweptFaults = append(t.sweptFaults, j.FaultPlaces...)
		return // it always reaches the same situations, and their bounds are about random plans
	}
	for _, name := range situations {
		t.soFar.Reached[name]++
	}
}

func isTimeoutOfRequest(f history.Fault) bool {
	return f.Name != history.ContextCancelled && strings.HasSuffix(f.Detail, history.AsTimeout)
}

func (t *Totals) addRandom(played *diagnose.Played) {
	p := played.Plan
	if hash := p.Hash(); !t.distinct[hash] {
		t.distinct[hash] = true
		t.soFar.RandomPlans[string(p.Tier)]++
	}
	if p.Tier == plan.Chaos {
		t.addToMatrix(p, played.Result, &played.Judgement)
	}
}

// addRaces counts a schedule, or the overlaps of a run in lockstep.
func (t *Totals) addRaces(played *diagnose.Played, races int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	j := played.Judgement
	j.Counts.Plans = 0 // the report counts races apart from plans
	t.soFar.Counts.Add(j.Counts)
	t.soFar.Effects.Add(j.Effects)
	t.noteHarm(played)
	t.progress.races += races
}

// noteHarm keeps what went wrong in a plan that has passed all the same.
func (t *Totals) noteHarm(played *diagnose.Played) {
	r := played.Result
	t.noteExcused(r.History, &played.Judgement)
	switch {
	case r.Known != nil:
		t.hide(harm.Row(r.History, r.Known, nil))
		known := r.History.Operations[r.Known.WrongOperation-1].Key
		for message, answer := range played.Judgement.WrongAnswers {
			if message != known { // the sweep has a message for each fault
				t.hide(harm.RowOfAnswer(r.History, answer))
			}
		}
	case played.Passed() && r.Unjudged != nil:
		t.noteFallbacks(r)
	}
}

// hide keeps the rows of a violation that the run leaves out from saying "once".
func (t *Totals) hide(causes []model.Cause) {
	if slices.Contains(causes, model.Race) { // the row of each other cause is about that cause alone
		causes = []model.Cause{model.Race}
	}
	for _, cause := range causes {
		t.hidden[cause] = true
	}
}

// addGaps leaves out an empty gap, and one that is listed already.
func (t *Totals) addGaps(gaps ...string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, gap := range gaps {
		if gap != "" && !slices.Contains(t.soFar.Gaps, gap) {
			t.soFar.Gaps = append(t.soFar.Gaps, gap)
		}
	}
}

// addDoubt makes a pass partial.
func (t *Totals) addDoubt(kind note.Kind, doubt string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	note.Doubt(&t.soFar, kind, doubt)
}

// failedByLuck is false for a kept plan, because its user wants to see that very plan.
func (t *Totals) failedByLuck() bool {
	return t.failure != nil && t.failure.Plan.Tier == plan.Concurrent && t.kept().Path == ""
}
