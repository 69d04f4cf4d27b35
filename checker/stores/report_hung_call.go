package stores

import (
	"fmt"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// hungCall reports the first call that did not return in time. It is checked last: safety violations come before
// liveness violations.
func hungCall(rules *spec.Rules, events []spec.Event) *checker.Reason {
	for i := range events {
		if events[i].Hung && !rules.Excuses(model.EveryCallReturns) {
			sentence := fmt.Sprintf("The call %s did not return in time.", call(&events[i]))
			return reasonAt(&events[i], events, model.EveryCallReturns, "no answer in time", sentence)
		}
	}
	return nil
}
