package checker

import "fmt"

// Lockstep says how often two workers were inside a store in the test's process at the same moment, for the same record.
// [Counts].Overlaps also counts calls that were only open together, and so grows on one core, too.
type Lockstep struct {
	Pairs    int `json:"pairs"`    // pairs of calls, each from one state of the record
	Overlaps int `json:"overlaps"` // the sum over all pairs
	Least    int `json:"least"`    // the fewest overlaps of any pair
	// Why says what kept a pair below [EnoughOverlaps].
	Why string `json:"why,omitempty"`
	_   struct{}
}

// EnoughOverlaps is how often each pair of calls has to overlap for a complete pass.
const EnoughOverlaps = 400

func (l *Lockstep) String() string {
	return fmt.Sprintf("%d pairs of calls overlapped %d times inside the store, each at least %d times", l.Pairs, l.Overlaps, l.Least)
}
