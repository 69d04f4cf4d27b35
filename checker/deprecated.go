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

func (j *Judgement) fillDeprecated() {
	j.Marks = j.Situations
	j.Met = j.FaultPlaces
	j.Counts.fillDeprecated()
	if j.Reason != nil {
		j.Reason.Guilty = j.Reason.WrongOperation
	}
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

// withoutDeprecated moves the values of the deprecated fields to their replacements, for a judgement that a program has built itself.
func (j Judgement) withoutDeprecated() Judgement {
	j.Situations = cmp.Or(j.Situations, j.Marks)
	c := &j.Counts
	c.ConcurrentKeys = cmp.Or(c.ConcurrentKeys, c.Porcupine)
	c.CompletedByOthers = cmp.Or(c.CompletedByOthers, c.ByKey)
	c.AcceptedFromOthers = cmp.Or(c.AcceptedFromOthers, c.ByKeyAccepted)
	if j.Reason != nil {
		reason := *j.Reason
		reason.WrongOperation = reason.wrongOperation()
		j.Reason = &reason
	}
	return j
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
