package campaign

import (
	"maps"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/diagnose"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// tally adds up what many plans showed.
type tally struct {
	Counts    checker.Counts
	Effects   checker.Effects
	FaultsMet map[checker.FaultPlace]int

	distinct map[uint64]plan.Tier // hashes of the random plans
	// Situations that random plans reached, by plans: those that the model knows, and those of the run itself.
	reached      map[model.Situations]int
	reachedByRun map[string]int
	toxicHits    map[string]int
	matrix       map[cellID]*checker.MatrixCell
	witnesses    map[model.Risk]*model.History
	effectFailed bool // inside a call
	payloads     otherPayloads
}

// newTally returns an empty tally.
func newTally() tally {
	return tally{
		FaultsMet: map[checker.FaultPlace]int{}, distinct: map[uint64]plan.Tier{}, reached: map[model.Situations]int{},
		reachedByRun: map[string]int{}, toxicHits: map[string]int{}, matrix: map[cellID]*checker.MatrixCell{},
		witnesses: map[model.Risk]*model.History{},
	}
}

// AddRandom counts a random plan.
func (t *tally) AddRandom(played *diagnose.Played) {
	t.distinct[played.Plan.Hash()] = played.Plan.Tier
	t.reached[played.Judgement.Situations]++
	for _, m := range played.Result.History.Situations {
		t.reachedByRun[m.Name]++
	}
	t.AddHandwritten(played)
}

// AddHandwritten counts a hand-written plan. Its situations do not count, because their bounds are about random plans and a
// hand-written plan always reaches the same ones.
func (t *tally) AddHandwritten(played *diagnose.Played) {
	h, j := played.Result.History, &played.Judgement
	t.Counts.Add(j.Counts)
	t.Effects.Add(j.Effects)
	t.noteFailedEffect(h)
	t.payloads.note(h)
	t.noteExcused(h, j)
	for _, p := range j.FaultPlaces {
		t.FaultsMet[p]++
	}
	for _, m := range h.Situations {
		if m.Name == run.Overlapped {
			t.Counts.Overlaps += m.Count
		}
	}
}

// AddChaos counts a plan of the chaos tier.
func (t *tally) AddChaos(played *diagnose.Played) {
	p := played.Plan
	r, j := played.Result, &played.Judgement
	t.distinct[p.Hash()] = p.Tier
	t.Counts.Add(j.Counts)
	t.noteFailedEffect(r.History)
	t.noteExcused(r.History, j)
	t.AddToMatrix(p, r, j)
}

// AddRace counts a schedule, or a run in lockstep.
func (t *tally) AddRace(played *diagnose.Played) {
	j := played.Judgement
	j.Counts.Plans = 0 // the report counts races apart from plans
	t.Counts.Add(j.Counts)
	t.Effects.Add(j.Effects)
	t.noteExcused(played.Result.History, &j)
}

func addAll[K comparable](to, from map[K]int) {
	for k, n := range from {
		to[k] += n
	}
}

// Distinct is how many different random plans ran.
func (t *tally) Distinct() int { return len(t.distinct) }

// DistinctByTier is the same for each tier.
func (t *tally) DistinctByTier() map[string]int {
	plans := map[string]int{}
	for _, tier := range t.distinct {
		plans[string(tier)]++
	}
	return plans
}

// Bounds says how rare violations are in the plans that reached each of these situations.
func (t *tally) Bounds(situations []string) (all []checker.Bound) {
	reached := t.PlansBySituation()
	for _, name := range situations {
		if n := reached[name]; n > 0 { // the same plan may have been drawn twice, which is no more evidence
			all = append(all, checker.BoundOf(name, min(n, t.Distinct())))
		}
	}
	return all
}

// FillShard adds to a report what the gate needs to add up all shards.
func (t *tally) FillShard(r *checker.Report) {
	r.PlanHashes = slices.Sorted(maps.Keys(t.distinct))
	if r.Coverage != nil {
		r.Coverage.Hit = slices.SortedFunc(maps.Keys(t.FaultsMet), checker.FaultPlace.Compare)
	}
}

// PlansBySituation counts the random plans that reached each situation.
func (t *tally) PlansBySituation() map[string]int {
	plans := map[string]int{}
	for situations, n := range t.reached {
		for _, name := range situations.Names() {
			plans[name] += n
		}
	}
	addAll(plans, t.reachedByRun)
	return plans
}
