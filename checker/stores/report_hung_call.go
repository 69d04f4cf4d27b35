package stores

import (
	"fmt"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// hungCall returns the first call that did not return in time. It is checked last: safety violations come before
// liveness violations.
func hungCall(rules *spec.Rules, events []spec.Event) *spec.Event {
	for i := range events {
		if events[i].Hung && !rules.Excuses(model.EveryCallReturns) {
			return &events[i]
		}
	}
	return nil
}

func hungCallReason(e *spec.Event, events []spec.Event) *checker.Reason {
	found := &violation{key: e.Key, event: e, moment: answeredAt(e)}
	r := newReason(model.EveryCallReturns, found)
	r.Sentence = fmt.Sprintf("The call %s did not return in time.", call(e))
	r.Wrong = "no answer in time"
	r.Operations = relevantOperations(events, found, nil)
	return r
}
