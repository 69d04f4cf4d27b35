package report

import (
	"cmp"
	"encoding/json"
)

// FillDeprecated copies values into the deprecated fields of the report and its parts. The kit calls it on the reports that it
// returns or decodes.
func (r *Report) FillDeprecated() {
	r.Named = r.HandWritten
	r.Missed = r.MissedSituations
	r.NotPromised = r.Unchecked
	r.Counts.fillDeprecated()
	for i := range r.Reasons {
		r.Reasons[i].Guilty = r.Reasons[i].WrongOperation
	}
	for i := range r.Matrix {
		c := &r.Matrix[i]
		c.Style = c.EffectMode
		c.Class = c.FaultClass
		c.Promised = c.Guaranteed
		c.Troubles = c.Faults
	}
}

// UnmarshalJSON also fills the deprecated fields.
func (r *Report) UnmarshalJSON(text []byte) error {
	type report Report // without this method
	err := json.Unmarshal(text, (*report)(r))
	r.FillDeprecated()
	return err
}

// withoutDeprecated moves the values of the deprecated fields to their replacements, for a cell that a program has built itself.
func (c MatrixCell) withoutDeprecated() MatrixCell {
	if c.EffectMode == "" && c.FaultClass == "" {
		c.EffectMode = c.Style
		c.FaultClass = c.Class
		c.Guaranteed = c.Guaranteed || c.Promised
	}
	return c
}

func (r *Reason) wrongOperation() int { return cmp.Or(r.WrongOperation, r.Guilty) }

func (c *Counts) fillDeprecated() {
	c.Porcupine = c.ConcurrentKeys
	c.ByKey = c.CompletedByOthers
	c.ByKeyAccepted = c.AcceptedFromOthers
}

func (c *Counts) addDeprecated(d Counts) {
	c.Porcupine += d.Porcupine
	c.ByKey += d.ByKey
	c.ByKeyAccepted += d.ByKeyAccepted
}
