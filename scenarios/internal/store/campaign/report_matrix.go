package campaign

import (
	"cmp"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// cellID is a place in the guarantee matrix.
type cellID struct {
	mode  plan.EffectMode
	class plan.FaultClass
}

// addToMatrix counts what became of the messages, by effect mode.
func (t *Totals) addToMatrix(p *plan.Plan, r *run.Result, j *stores.Judgement) {
	if len(r.Chaos.ToxicHits) > 0 {
		hits := map[string]int{}
		for _, toxic := range plan.NetworkFaults() { // the report also lists those that hit nothing
			hits[string(toxic)] = t.soFar.Toxics[string(toxic)] + r.Chaos.ToxicHits[string(toxic)]
		}
		t.soFar.Toxics = hits
	}
	t.soFar.Counts.ChaosFaults += firedFaults(r.Chaos.Fired)
	delivered := countDeliveries(r.History)
	mayHaveFailedOpen := unjudgedMessages(r)
	counted := map[plan.EffectMode]bool{}
	for i, k := range p.Keys {
		mode := p.Chaos.EffectModes[i]
		at := cellID{mode, p.Chaos.Class}
		if t.cells[at] == nil {
			t.cells[at] = &checker.MatrixCell{}
		}
		c := t.cells[at]
		if !counted[mode] {
			counted[mode] = true
			c.Plans++
			c.Faults += r.Chaos.OfClass[0]
		}
		c.Faults += r.Chaos.OfClass[i+1]
		if _, excused := j.Excused[k]; excused || mayHaveFailedOpen[k] {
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

// hasTried reports whether a plan of the fault class ran.
func (t *Totals) hasTried(class plan.FaultClass) bool {
	for at := range t.cells {
		if at.class == class {
			return true
		}
	}
	return false
}

// matrix lists all cells of the wanted classes, including those that could not be tried, with the reason.
func (t *Totals) matrix(profile target.Profile, wanted func(plan.FaultClass) bool) checker.Matrix {
	var m checker.Matrix
	for _, class := range plan.FaultClasses() {
		if !wanted(class) {
			continue
		}
		for _, mode := range profile.EffectModes() {
			c := *cmp.Or(t.cells[cellID{mode, class}], &checker.MatrixCell{})
			c.EffectMode, c.FaultClass = string(mode), string(class)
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
