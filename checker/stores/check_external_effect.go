package stores

import (
	"fmt"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// repeatedExternalEffect returns the first external effect that was written twice although its guard never expires. The
// dedup store has no part in this: the guard belongs to the other system.
func repeatedExternalEffect(rules *spec.Rules, events []spec.Event) *checker.Reason {
	if rules.Excuses(model.AtMostOneEffect) {
		return nil
	}
	type guard struct {
		key model.Key
		by  model.Guard
	}
	written := map[guard]int{}
	for i := range events {
		e := &events[i]
		if e.Kind != model.External || e.Rows <= 0 || !permanent(e.Guard) {
			continue
		}
		at := guard{e.Key, e.Guard}
		if written[at] += e.Rows; written[at] > 1 {
			sentence := fmt.Sprintf("The external effect of operation #%d was written, but the message already had one. The guard %q must prevent a second one.", e.ID, e.Guard)
			return reasonAt(e, events, model.AtMostOneEffect, "a second external effect", sentence)
		}
	}
	return nil
}

// permanent reports whether a guard blocks a second effect for good, and not only within a window or a lease.
func permanent(g model.Guard) bool {
	switch g {
	case model.UniqueKey, model.ForwardOnly, model.IdempotencyKey:
		return true
	}
	return false
}
