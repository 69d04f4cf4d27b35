package stores

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

// blockedMessage returns the first message that no worker could get within its dedup window; see [history.Operation.Blocked].
func blockedMessage(rules *spec.Rules, events []spec.Event) *checker.Reason {
	at := slices.IndexFunc(events, func(e spec.Event) bool { return e.Blocked })
	if at < 0 || rules.Accepts(model.CrashBlocksMessage) {
		return nil
	}
	found := &violation{key: events[at].Key, event: &events[at]}
	r := newReason(model.EveryMessageEnds, found)
	switch {
	case rules.ClaimIsMark:
		r = newReason(model.NoLostEffect, found)
		r.Sentence = "The message never had its effect: it was marked, and then its worker crashed, failed or missed the reply."
	case rules.NoLease:
		r.Sentence = "The message never had its effect: " +
			"its claim has no lease, so no worker can take it over after a crash or a lost reply."
	default:
		r.Sentence = fmt.Sprintf("After a crash, the message is blocked for %v: "+
			"no worker can take over a message within the dedup window, because the lease is as long.", found.event.Lease)
	}
	r.Wrong = "no worker has the message"
	r.Operations = relevantOperations(events, found, nil)
	return r
}
