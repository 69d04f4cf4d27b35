package plan

import (
	"slices"

	"github.com/effectonce/effectonce/model"
)

// ReasonValue names a reason for releasing or burying a claim.
type ReasonValue string

// The reasons.
const (
	UsualReason  ReasonValue = ""
	EmptyReason  ReasonValue = "empty"  // some stores take it for none
	QuotedReason ReasonValue = "quoted" // some stores change it
)

// Text returns the reason itself. usual is what UsualReason stands for.
func (r ReasonValue) Text(usual string) string {
	switch r {
	case EmptyReason:
		return ""
	case QuotedReason:
		return "it's \"100 %s\" \\ \n{0}"
	}
	return usual
}

// Reasons lists the reasons of a released or buried claim.
func Reasons() []ReasonValue { return []ReasonValue{UsualReason, EmptyReason, QuotedReason} }

// EdgeAmounts lists amounts that some stores take for none, or refuse. Large ones are missing, because a right store may
// keep amounts in 32 bits.
func EdgeAmounts() []int64 { return []int64{0, -7, -1} }

// AmountAt returns the n-th of the amounts that random plans use: n itself, and an edge amount every few times.
func AmountAt(n int) int64 {
	const every = 3
	if edges := EdgeAmounts(); n%every == 0 {
		return edges[n/every%len(edges)]
	}
	return int64(n)
}

// NonceAt returns the n-th nonce, from 1. Each one begins with the one before: 1, 11, 111, and so on, then 2, 22.
func NonceAt(n int) int {
	const longest, digits = 6, 9
	if n > longest*digits {
		return 10_000_000 + n
	}
	nonce := 0
	for range 1 + (n-1)%longest {
		nonce = 10*nonce + 1 + (n-1)/longest
	}
	return nonce
}

// WithoutEdgeValues replaces the values of a step by usual ones.
func (s *Step) WithoutEdgeValues() {
	s.Reason = UsualReason
	// A delivery repeats the amount of its message.
	if hasOwnAmount := s.Verb == model.CommitEffect || s.Verb == model.ApplyOnce; hasOwnAmount && slices.Contains(EdgeAmounts(), s.Effect) {
		s.Effect = 1
	}
}
