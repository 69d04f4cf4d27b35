package checker

import (
	"cmp"

	"github.com/effectonce/effectonce/model"
)

// FaultPlace is one combination that a fault can hit: an operation, the state of its record, the fault, and the request
// that it breaks.
type FaultPlace struct {
	Operation model.Kind  `json:"operation"`
	State     model.State `json:"state"` // empty: absent
	Fault     string      `json:"fault"`
	Request   int         `json:"request,omitempty"` // of the call, from 1; 0: the fault breaks no single request
}

// Compare orders places by operation, state, request and fault.
func (p FaultPlace) Compare(q FaultPlace) int {
	return cmp.Or(cmp.Compare(p.Operation, q.Operation), cmp.Compare(p.State, q.State), cmp.Compare(p.Request, q.Request), cmp.Compare(p.Fault, q.Fault))
}

// Coverage says how many of the possible places for this store a run has reached. A fault counts only if it changed the
// outcome of a call.
type Coverage struct {
	Places  int          `json:"places"`
	Covered int          `json:"covered"`
	Missing []FaultPlace `json:"missing,omitempty"`
	// Rows is the same as a table, one row for each operation and state.
	Rows []CoverageRow `json:"rows,omitempty"`
	// Hit lists the places that a shard has hit. The first shard may know more possible places than the others.
	Hit []FaultPlace `json:"hit,omitempty"`
}

// CoverageRow says how many faults have hit one operation on a record in one state.
type CoverageRow struct {
	Operation model.Kind  `json:"operation"`
	State     model.State `json:"state"`
	Covered   int         `json:"covered"`
	Of        int         `json:"of"`
}
