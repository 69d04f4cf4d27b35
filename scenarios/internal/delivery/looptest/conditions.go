package looptest

import (
	"cmp"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file has the conditions that a plan waits for. The caller of each holds x.Mu.

// waits reports whether the loop still has to handle a message.
func (x *execution) waits(m *message) bool {
	return m.isOpen() && (m.isRetried || !x.isCommitted(m))
}

// isCommitted reports whether the proxies or the broker know a commit of every copy of the message.
func (x *execution) isCommitted(m *message) bool {
	return m.isPassedIn(x.committed) || m.isPassedIn(x.reported)
}

// isIdle reports whether no consumer is inside an effect or a transaction.
func (x *execution) isIdle() bool {
	return x.effectsInProgress == 0 && !slices.ContainsFunc(x.Running(), (*consumer).InTransaction)
}

// showsScene reports whether the plan has come into its situation. A slow restart must not end a fault before that.
func (x *execution) showsScene() bool {
	inOrder := slices.SortedStableFunc(slices.Values(x.Events), func(a, b deliverylog.Event) int { return cmp.Compare(a.At, b.At) })
	return x.scene.IsShownBy(&deliverylog.Log{Events: inOrder})
}

// isDone reports whether no message waits, no effect is in progress, and no delivery is parked.
func (x *execution) isDone() bool {
	return x.effectsInProgress+x.parked == 0 && !slices.ContainsFunc(x.messages, x.waits)
}

func (x *execution) isAllPassed() bool {
	return !slices.ContainsFunc(x.messages, func(m *message) bool { return !m.isPassedIn(x.committed) })
}

// hasDefective reports whether a message waits that no loop can handle.
func (x *execution) hasDefective() bool {
	return slices.ContainsFunc(x.messages, func(m *message) bool { return m.defect != "" && x.waits(m) })
}

// hasLost reports whether a good message is committed without its effect.
func (x *execution) hasLost() bool {
	return slices.ContainsFunc(x.messages, func(m *message) bool { return m.isOpen() && m.defect == "" && m.isPassedIn(x.reported) })
}

// allConsume reports whether the broker knows every consumer as a member again.
func (x *execution) allConsume() bool {
	running := x.Running()
	return len(running) > 0 && !slices.ContainsFunc(running, func(c *consumer) bool { return !c.Client.IsConsuming() })
}
