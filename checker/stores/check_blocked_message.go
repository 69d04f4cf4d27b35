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
	e := &events[at]
	id := model.EveryMessageEnds
	var sentence string
	switch {
	case rules.ClaimIsMark:
		id = model.NoLostEffect
		sentence = "The message never had its effect: it was marked, and then its worker crashed, failed or missed the reply."
	case rules.NoLease:
		sentence = "The message never had its effect: " +
			"its claim has no lease, so no worker can take it over after a crash or a lost reply."
	default:
		sentence = fmt.Sprintf("After a crash, the message is blocked for %v: "+
			"no worker can take over a message within the dedup window, because the lease is as long.", e.Lease)
	}
	return reasonAt(e, events, id, "no worker has the message", sentence)
}
