//lint:file-ignore SA1019 this file keeps the deprecated fields working

package stores

import "cmp"

func (j *Judgement) fillDeprecated() {
	j.Marks = j.Situations
	j.Met = j.FaultPlaces
	c := &j.Counts
	c.Porcupine = c.ConcurrentKeys
	c.ByKey = c.CompletedByOthers
	c.ByKeyAccepted = c.AcceptedFromOthers
	if j.Reason != nil {
		j.Reason.Guilty = j.Reason.WrongOperation
	}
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
		reason.WrongOperation = cmp.Or(reason.WrongOperation, reason.Guilty)
		j.Reason = &reason
	}
	return j
}
