package rig

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// Gaps collects what a test has measured, and what its pass does not prove.
type Gaps struct {
	mu     sync.Mutex
	soFar  checker.Report
	faults map[string]fault // by name
	// untried is [playscenes.Series.Untried].
	untried map[model.Cause]string
	// conditions is [playscenes.Series.Conditions].
	conditions map[model.Cause][]string
}

// OtherAnswers is a gap of each test with a provider.
const OtherAnswers = "other failures of the provider than status 503 and a lost response, such as 429"

// Reach is how far a fault has come at best.
type Reach int

// The zero value is for a fault that no plan had.
const (
	Planned Reach = iota + 1 // a plan had the fault, but it did not fire
	Hidden                   // it fired, but a retry hid it from the code
	Met
)

type fault struct {
	reach  Reach
	whyNot string
}

// Observe adds a line to the summary.
func (g *Gaps) Observe(fact string) { g.add(&g.soFar.Observed, fact) }

// Measured is [Gaps.Observe] for a time that the summary of a pass shows.
func (g *Gaps) Measured(fact string) { g.Observe(g.Note(note.Measured, fact)) }

// NotChecked lists something that the code or its server cannot have, or that nobody asked for.
func (g *Gaps) NotChecked(gaps ...string) { g.add(&g.soFar.Gaps, gaps...) }

// NotCheckedIf is [Gaps.NotChecked] with a condition.
func (g *Gaps) NotCheckedIf(holds bool, gap string) {
	if holds {
		g.NotChecked(gap)
	}
}

// Note gives a sentence its kind, and returns the sentence. Call it only for a sentence that the report gets.
func (g *Gaps) Note(kind note.Kind, text string) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return note.Add(&g.soFar, kind, text)
}

// UntestedIf is [Gaps.NotCheckedIf] for a gap that the summary of a pass shows.
func (g *Gaps) UntestedIf(holds bool, gap string) {
	if holds {
		g.NotChecked(g.Note(note.Untested, gap))
	}
}

// UntestedAs lists a gap that the summary of a pass shows under a short name.
func (g *Gaps) UntestedAs(name, gap string) {
	g.NotChecked(gap)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.soFar.Notes = append(g.soFar.Notes, checker.Note{Kind: note.Untested, Text: gap, Brief: name})
}

// LeaveUntried makes the row of a cause say "not tried", unless a plan shows a harm there.
func (g *Gaps) LeaveUntried(cause model.Cause, why string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.untried == nil {
		g.untried = map[model.Cause]string{}
	}
	g.untried[cause] = why
}

// QualifyIf adds a remark to the row of a cause. The row can still say "once".
func (g *Gaps) QualifyIf(holds bool, cause model.Cause, remark string) {
	if !holds {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.conditions == nil {
		g.conditions = map[model.Cause][]string{}
	}
	g.conditions[cause] = playscenes.AppendNew(g.conditions[cause], remark)
}

// QualifyEachCause adds a remark to the row of each cause that a test can accept, because a whole path was left out.
func (g *Gaps) QualifyEachCause(remark string) {
	for _, cause := range model.Causes() {
		g.QualifyIf(true, cause, remark)
	}
}

// NotAsked lists what an option would check.
func (g *Gaps) NotAsked(option, checks string) {
	g.NotChecked(checks + " (option " + option + ")")
	g.mu.Lock()
	defer g.mu.Unlock()
	g.soFar.Notes = append(g.soFar.Notes, checker.Note{Kind: note.OptionUnset, Text: checks, About: option})
}

// UnmetIf lists a demand of the test that could not be checked. That makes a pass partial.
func (g *Gaps) UnmetIf(holds bool, kind note.Kind, demand string) {
	if holds {
		g.NotChecked(demand)
		g.Undecided(kind, "the kit could not check "+demand)
	}
}

// Undecided lists something that may be a bug or intended. That makes a pass partial, so each text names the way out,
// or has a kind with a remedy.
func (g *Gaps) Undecided(kind note.Kind, doubt string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	note.Doubt(&g.soFar, kind, doubt)
}

func (g *Gaps) doubts() []string {
	return Locked(&g.mu, func() []string { return slices.Clone(g.soFar.Doubts) })
}

func (g *Gaps) add(to *[]string, texts ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	*to = playscenes.AppendNew(*to, texts...)
}

// NoteFault notes how far a fault has come in one plan.
func (g *Gaps) NoteFault(name string, r Reach) { g.merge(name, fault{reach: r}) }

// CannotTry says why a fault does not happen.
func (g *Gaps) CannotTry(name, why string) { g.merge(name, fault{whyNot: why}) }

func (g *Gaps) merge(name string, f fault) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.faults == nil {
		g.faults = map[string]fault{}
	}
	g.faults[name] = fault{max(f.reach, g.faults[name].reach), cmp.Or(f.whyNot, g.faults[name].whyNot)}
}

// ReachOf returns how far a fault has come in all plans.
func (g *Gaps) ReachOf(name string) Reach {
	return Locked(&g.mu, func() Reach { return g.faults[name].reach })
}

// ListMissedFaults lists each fault that was planned and never happened. usually is the reason if [Gaps.CannotTry] gave none.
func (g *Gaps) ListMissedFaults(usually string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(g.faults)) {
		if f := g.faults[name]; f.reach == Planned {
			g.soFar.Gaps = append(g.soFar.Gaps, name+": "+cmp.Or(f.whyNot, usually))
		}
	}
}

func (g *Gaps) addTo(r *checker.Report) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r.Notes = slices.Concat(r.Notes, g.soFar.Notes)
	r.Observed = append(r.Observed, g.soFar.Observed...)
	r.Gaps = playscenes.AppendNew(r.Gaps, g.soFar.Gaps...)
	r.Doubts = playscenes.AppendNew(r.Doubts, g.soFar.Doubts...)
}
