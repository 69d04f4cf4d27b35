package checker

import (
	"cmp"
	"encoding/json"

	"github.com/effectonce/effectonce/model"
)

// Deprecated: Use the names on the right.
type (
	Cell  = UncheckedInvariant
	Place = FaultPlace
)

// Deprecated: Use [model.UnseenAnswer].
const AnswerUnseen = model.UnseenAnswer

// Deprecated: Use [IsWider].
func Wider(a, b model.InvariantID) bool {
	return IsWider(a, b)
}

// FillDeprecated copies values into the deprecated fields of the report and its parts. The kit calls it on the reports that it
// returns or decodes.
func (r *Report) FillDeprecated() {
	r.Named, r.Missed, r.NotPromised = r.HandWritten, r.MissedSituations, r.Unchecked
	r.Counts.fillDeprecated()
	for i := range r.Reasons {
		r.Reasons[i].Guilty = r.Reasons[i].WrongOperation
	}
	for i := range r.Matrix {
		c := &r.Matrix[i]
		c.Style, c.Class, c.Promised, c.Troubles = c.EffectMode, c.FaultClass, c.Guaranteed, c.Faults
	}
}

// UnmarshalJSON also fills the deprecated fields.
func (r *Report) UnmarshalJSON(text []byte) error {
	type report Report // without this method
	err := json.Unmarshal(text, (*report)(r))
	r.FillDeprecated()
	return err
}

func (j *Judgement) fillDeprecated() {
	j.Marks, j.Met = j.Situations, j.FaultPlaces
	j.Counts.fillDeprecated()
	if j.Reason != nil {
		j.Reason.Guilty = j.Reason.WrongOperation
	}
}

// withoutDeprecated takes the deprecated fields of a cell that a program has built with them.
func (c MatrixCell) withoutDeprecated() MatrixCell {
	if c.EffectMode == "" && c.FaultClass == "" {
		c.EffectMode, c.FaultClass, c.Guaranteed = c.Style, c.Class, c.Guaranteed || c.Promised
	}
	return c
}

// withoutDeprecated takes the deprecated fields of a judgement that a program has built with them.
func (j Judgement) withoutDeprecated() Judgement {
	j.Situations = cmp.Or(j.Situations, j.Marks)
	c := &j.Counts
	c.ConcurrentKeys, c.CompletedByOthers = cmp.Or(c.ConcurrentKeys, c.Porcupine), cmp.Or(c.CompletedByOthers, c.ByKey)
	c.AcceptedFromOthers = cmp.Or(c.AcceptedFromOthers, c.ByKeyAccepted)
	if j.Reason != nil {
		reason := *j.Reason
		reason.WrongOperation, j.Reason = reason.wrongOperation(), &reason
	}
	return j
}

func (r *Reason) wrongOperation() int { return cmp.Or(r.WrongOperation, r.Guilty) }

func (c *Counts) fillDeprecated() {
	c.Porcupine, c.ByKey, c.ByKeyAccepted = c.ConcurrentKeys, c.CompletedByOthers, c.AcceptedFromOthers
}

func (c *Counts) addDeprecated(d Counts) {
	c.Porcupine += d.Porcupine
	c.ByKey += d.ByKey
	c.ByKeyAccepted += d.ByKeyAccepted
}
