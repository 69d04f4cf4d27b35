package campaign

import (
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// cellID is a place in the guarantee matrix.
type cellID struct {
	mode  plan.EffectMode
	class plan.FaultClass
}

func (t *tally) cell(at cellID) *checker.MatrixCell {
	c := t.matrix[at]
	if c == nil {
		c = &checker.MatrixCell{EffectMode: string(at.mode), FaultClass: string(at.class)}
		t.matrix[at] = c
	}
	return c
}

// AddToMatrix counts what became of the messages, by effect mode.
func (t *tally) AddToMatrix(p *plan.Plan, r *run.Result, j *checker.Judgement) {
	addAll(t.toxicHits, r.Chaos.ToxicHits)
	t.Counts.ChaosFaults += firedFaults(r.Chaos.Fired)
	delivered := countDeliveries(r.History)
	counted := map[plan.EffectMode]bool{}
	for i, k := range p.Keys {
		mode := p.Chaos.EffectModes[i]
		c := t.cell(cellID{mode, p.Chaos.Class})
		if !counted[mode] {
			counted[mode] = true
			c.Plans++
			c.Faults += r.Chaos.OfClass[0]
		}
		c.Faults += r.Chaos.OfClass[i+1]
		if _, excused := j.Excused[k]; excused {
			continue
		}
		e := j.ByKey[k]
		if mode.Guard() != "" && r.Chaos.Reversed > 0 {
			c.Reversed += e.Extra
		}
		c.Messages++
		c.Deliveries += delivered[k].deliveries
		c.Extra += e.Extra
		if j.Verdict == checker.Pass { // otherwise a wrong grant may have caused the repeat
			c.Unavoidable += min(delivered[k].unavoidable, e.Extra)
		}
		switch {
		case e.Once+e.More == 0 && r.Chaos.Dead[i+1]:
			c.Dead++
		case e.Once+e.More == 0:
			c.Lost++
		case e.More > 0:
			c.Repeated++
		default:
			c.Once++
		}
	}
}

// toxics also lists those that hit nothing. It is nil if the network was never broken.
func (t *tally) toxics() map[string]int {
	if len(t.toxicHits) == 0 {
		return nil
	}
	hits := map[string]int{}
	for _, f := range plan.NetworkFaults() {
		hits[string(f)] = t.toxicHits[string(f)]
	}
	return hits
}

// HasTried reports whether a plan of the fault class ran.
func (t *tally) HasTried(class plan.FaultClass) bool {
	for at := range t.matrix {
		if at.class == class {
			return true
		}
	}
	return false
}

// Matrix lists all cells of the wanted classes, including those that could not be tried, with the reason.
func (t *tally) Matrix(profile target.Profile, wanted func(plan.FaultClass) bool) checker.Matrix {
	var m checker.Matrix
	for _, class := range plan.FaultClasses() {
		if !wanted(class) {
			continue
		}
		for _, mode := range profile.EffectModes() {
			c := checker.MatrixCell{EffectMode: string(mode), FaultClass: string(class)}
			if tried := t.matrix[cellID{mode, class}]; tried != nil {
				c = *tried
			}
			c.NotTried = profile.WhyNotTried(class)
			if c.NotTried == "" && c.Plans == 0 {
				c.NotTried = "no time"
			}
			if c.NotTried == "" && c.Faults == 0 && class != plan.ClassNone {
				c.NotTried = "no such fault has fired"
			}
			c.Guaranteed = profile.GuaranteesOnce(mode, class)
			m = append(m, c)
		}
	}
	return m
}
