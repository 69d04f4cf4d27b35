package model

import (
	"cmp"
)

// Deprecated: Use the names on the right.
type (
	Mark    = SituationCount
	Marks   = Situations
	Outside = ExternalSystem
)

// Deprecated: Use the names on the right.
const (
	AskedAgain           = NonceRepeated
	ByKeyAccepted        = CompletedByOtherAccepted
	ByKeyMeanwhile       = CompletedByOther
	DeadMet              = RedeliveryFoundDead
	DoneMet              = RedeliveryFoundDone
	PruneSparedClaim     = PruneKeptClaim
	PruneSparedYoung     = PruneKeptYoung
	ResultTold           = ResultReturned
	StaleAfterForgetting = ForgottenClaimPresented
)

// Deprecated: Use [AllSituations].
func AllMarks() Marks {
	return AllSituations()
}

// withoutDeprecated returns o, or a copy in which the values of the deprecated fields have moved to their replacements.
func (o *Operation) withoutDeprecated() *Operation {
	if !o.Late && o.Answer.Told == 0 {
		return o
	}
	moved := *o
	moved.Hung = o.Hung || o.Late
	moved.Late = false
	moved.Answer.DeliveryResult = cmp.Or(o.Answer.DeliveryResult, o.Answer.Told)
	moved.Answer.Told = 0
	return &moved
}
