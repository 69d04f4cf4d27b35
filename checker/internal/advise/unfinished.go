package advise

import (
	"cmp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file is for a loop that has committed past a message because of another message, or because of a rebalance.

// OnUnfinished looks for the other message or the rebalance that has led to the commit.
func (j *Loop) OnUnfinished(m *messagelog.Message) Advice {
	own, _ := m.Last(deliverylog.EndsPassed)
	commit, isPassed := m.Passing(own.Partition, own.Offset)
	if !isPassed || j.Acks {
		return Advice{}
	}
	return cmp.Or(j.adviseOnRebalance(m, commit), j.adviseOnPool(m, commit))
}

// adviseOnRebalance is for a consumer that has given a message up at a rebalance, and has committed past it.
func (j *Loop) adviseOnRebalance(m *messagelog.Message, commit deliverylog.Event) Advice {
	rebalance, found := m.RebalanceBefore(j.Log, commit)
	wasHeldUntilThen := slices.ContainsFunc(m.InOrder(), func(d *messagelog.Delivery) bool {
		pause, isPaused := d.Last(deliverylog.StandsBefore, deliverylog.LateRequest)
		return isPaused && pause.At <= rebalance.At
	})
	if !found || (wasCutShort(m, j.Log, commit) && !wasHeldUntilThen) {
		return Advice{}
	}
	for _, e := range m.OfLoop {
		if hasOtherCause(e, rebalance) {
			return Advice{}
		}
	}
	if m.CameAgain(commit.At) {
		return Advice{} // the loop may have taken it for a duplicate
	}
	return Shows("The consumer had learned of a rebalance before that commit, and did not finish %s.", j.Name(m)).
		So("When a partition is revoked, stop at the first unfinished message. Mark and commit only those before it.")
}

// hasOtherCause reports whether an event is a failure that did not come from a context which the rebalance has ended.
func hasOtherCause(e, rebalance deliverylog.Event) bool {
	switch e.What {
	case deliverylog.EffectFails:
		return e.At < rebalance.At || !strings.Contains(e.Detail, "context canceled")
	case deliverylog.LostRequest, deliverylog.LostReply: // a driver drops its connection when the context ends
		return e.At < rebalance.At
	}
	return isOneOf(e.What, deliverylog.ServerError, deliverylog.NetworkBroken, deliverylog.EffectPanics)
}
