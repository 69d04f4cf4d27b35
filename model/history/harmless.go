package history

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model"
)

// HarmlessCall is a risky call that did no harm when the kit made it without a race. An accepted risk does not excuse such a call,
// because the excuse would hide a race that leaves the same record. A call that is not listed keeps its excuse.
//
//   - A late completion is harmless if it writes DONE or returns an error, and does not read the record in a request of its own.
//   - A release by key is harmless if it leaves DONE alone, on the same condition. One with a token may read the record, too.
//
// An expired claim can vanish unseen. So a completion that is not harmless without a record keeps its excuse, unless
// [Operation.FoundRecord] is set.
type HarmlessCall struct {
	Kind  model.Kind
	Finds Found
	_     struct{}
}

// Found is the record that a [HarmlessCall] finds.
type Found string

// The records. An expired or released claim is the caller's own.
const (
	FoundNothing   Found = "nothing"
	FoundExpired   Found = "expired"
	FoundReleased  Found = "released"
	FoundSuccessor Found = "successor"
	FoundDone      Found = "done"
)

func (c HarmlessCall) validate() error {
	records := []Found{FoundNothing, FoundExpired, FoundReleased, FoundSuccessor, FoundDone}
	switch {
	case !c.Kind.Known():
		return fmt.Errorf("unknown kind %q", c.Kind)
	case !slices.Contains(records, c.Finds):
		return fmt.Errorf("the record %q is not one of %v", c.Finds, records)
	}
	return nil
}
