package checker

import (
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
