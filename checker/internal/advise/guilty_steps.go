package advise

import (
	"slices"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// The functions of this file find a step for [Advice.At]. Each returns the zero step if the log has none, or leaves a choice.

func isStep(e messagelog.Step) bool { return e.What != "" }

func is(what deliverylog.Step) func(*messagelog.Step) bool {
	return func(e *messagelog.Step) bool { return e.What == what }
}

func first(steps []messagelog.Step) messagelog.Step {
	if len(steps) == 0 {
		return messagelog.Step{}
	}
	return steps[0]
}

// only returns the first step if all of them have the same request.
func only(steps []messagelog.Step) messagelog.Step {
	one := first(steps)
	if slices.ContainsFunc(steps, func(other messagelog.Step) bool { return !other.HasSameRequest(one) }) {
		return messagelog.Step{}
	}
	return one
}

// callOf returns the call that made an effect outside the database.
func callOf(l *deliverylog.Log, effect messagelog.Effect) messagelog.Step {
	return messagelog.Step{Event: l.Events[effect.Line]}
}

// work returns the requests of a delivery, without those that only begin or end a transaction.
func (t trace) work() []messagelog.Step {
	return t.Where(func(e *messagelog.Step) bool { return e.IsRequest() && !e.ControlsTransaction() })
}

// lastRefusedWrite returns the delivery's last request if that is a write which changed nothing. The code has then decided by its reply.
func (t trace) lastRefusedWrite() messagelog.Step {
	e := messagelog.Last(t.work())
	isRedisWrite := isStep(e) && !e.IsSQL() && !messagelog.ReadsRedis.MatchString(e.Verb())
	if e.IsNoOpWrite() || (isRedisWrite && e.FoundNothing()) {
		return e
	}
	return messagelog.Step{}
}

// firstToTouch returns the delivery's first request that names the table or the key of one of the writes.
func (t trace) firstToTouch(writes []messagelog.Step) messagelog.Step {
	return first(t.Where(func(e *messagelog.Step) bool { return e.IsRequest() && e.TouchesAny(writes) }))
}

// changesOfOthers returns the changes that were made for the other messages.
func changesOfOthers(m *messagelog.Message, l *deliverylog.Log) (changes []messagelog.Step) {
	for _, other := range messagelog.Read(l) {
		if other.Number == m.Number {
			continue
		}
		for _, t := range tracesOf(other) {
			changes = append(changes, t.Changes(0, messagelog.Never)...)
		}
	}
	return changes
}

// overwritingWrite returns the update with which the deliveries change a row that they have read before.
func overwritingWrite(traces []trace) messagelog.Step {
	var writes []messagelog.Step
	for _, t := range traces {
		writes = append(writes, t.Where(func(write *messagelog.Step) bool {
			isEarlierRead := func(e messagelog.Step) bool {
				return e.At < write.At && !e.IsChange() && e.Touches(*write)
			}
			return write.IsChange() && write.Verb() != "INSERT" && slices.ContainsFunc(t.work(), isEarlierRead)
		})...)
	}
	return only(writes)
}

// firstOtherReply returns the request at which a delivery leaves the way of another one: the same request, with another reply.
func (t trace) firstOtherReply(usual trace) messagelog.Step {
	own, others := t.work(), usual.work()
	for i := range min(len(own), len(others)) {
		if own[i].Verb() != others[i].Verb() {
			break
		}
		if own[i].Reply() != others[i].Reply() {
			return own[i]
		}
	}
	return messagelog.Step{}
}
