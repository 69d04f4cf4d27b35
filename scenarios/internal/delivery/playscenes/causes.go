package playscenes

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
)

// This file finds the row of the table to which a log belongs.

// causesMetBy returns what a message has met, or with the empty name what any message has. Faults come first, and then the
// circumstances, the rarest one first.
func causesMetBy(message string, whole *deliverylog.Log) (faults, circumstances []model.Cause) {
	l := partOf(message, whole)
	faults = judge.CausesIn(l)
	faultsOfBroker := []deliverylog.Step{
		deliverylog.RefusedCommit, deliverylog.UnseenCommit, deliverylog.OffsetsReset, deliverylog.BrokerDisturbed,
		deliverylog.PublishHeld, deliverylog.PublishRefused, deliverylog.PublishUnseen,
	}
	// Without a message, an ack timeout has only run out because the loop left something open. Beside a race, it has started that.
	isPlannedTimeout := func(e deliverylog.Event) bool { return e.What == deliverylog.SessionOver && e.Message > 0 }
	hasLostSession := slices.ContainsFunc(l.Events, isPlannedTimeout) && !slices.Contains(faults, model.Race)
	if hasLostSession || slices.ContainsFunc(faultsOfBroker, l.Has) {
		faults = slices.Insert(faults, 0, rows.BrokerFault)
	}

	// The kit also lets time pass after each error, so only a pause without one is a delay.
	isDelayed := l.Has(deliverylog.TimePasses) && !l.Has(deliverylog.HandlerError)
	isSlow := !hasBroker(l) && pausesAtWork(l)
	comesAgain := slices.ContainsFunc(l.Events, func(e deliverylog.Event) bool { return e.Delivery > 1 })
	hasOthers := slices.ContainsFunc(withoutProbes(message, whole), func(e deliverylog.Event) bool { return e.Message > 1 })
	if l.Has(deliverylog.PublishedOnAndOn) { // each plan of a relay has several events, and no control leaves them out
		hasOthers = false
	}
	for _, c := range []struct {
		cause model.Cause
		holds bool
	}{
		{rows.LateCommit, l.OfRelay() && l.Has(deliverylog.LateRequest)},
		{rows.ReusedKey, l.Has(deliverylog.ReusedKey)}, {rows.SlowEndpoint, isSlow},
		{rows.UnusualKey, l.Has(deliverylog.UnusualKey)}, {rows.Delay, isDelayed}, {rows.OtherMessage, hasOthers}, {rows.Redelivery, comesAgain},
	} {
		if c.holds {
			circumstances = append(circumstances, c.cause)
		}
	}
	return faults, circumstances
}

// partOf leaves the other messages out of a log, if the log tells them apart. Watched data has one result for all messages, and
// a fault of a loop or a relay hits each message that the process holds.
func partOf(message string, l *deliverylog.Log) *deliverylog.Log {
	hasCommonResult := slices.ContainsFunc([]deliverylog.Step{deliverylog.ResultShort, deliverylog.ResultBeyond}, l.Has)
	if message == "" || hasCommonResult || hasBroker(l) {
		return l
	}
	ofWholePlan := []deliverylog.Step{deliverylog.TimePasses, deliverylog.ServerCrashed, deliverylog.SurvivesPanics, deliverylog.OfMiddleware}
	part := *l
	part.Events = slices.DeleteFunc(slices.Clone(l.Events), func(e deliverylog.Event) bool {
		return nameOfMessage(e.Message) != message && !slices.Contains(ofWholePlan, e.What)
	})
	return &part
}

// withoutProbes ends the log of a loop with the last delivery of a message, because the kit then publishes messages of its own to
// see whether the loop still works.
func withoutProbes(message string, l *deliverylog.Log) []deliverylog.Event {
	if !l.OfLoop() {
		return l.Events
	}
	for i, e := range slices.Backward(l.Events) {
		if e.What == deliverylog.Delivered && nameOfMessage(e.Message) == message {
			return l.Events[:i+1]
		}
	}
	return l.Events
}

// nameOfMessage returns a [checker.Reason.MessageID].
func nameOfMessage(number int) string { return fmt.Sprint("m", number) }

func hasBroker(l *deliverylog.Log) bool {
	return l.OfLoop() || l.OfRelay() || l.Has(deliverylog.InLoop)
}

// pausesAtWork reports whether time has passed while a worker stood still before its effect.
func pausesAtWork(l *deliverylog.Log) bool {
	standing := 0
	for _, e := range l.Events {
		switch {
		case e.What == deliverylog.StandsBefore:
			standing++
		case e.What == deliverylog.Continues:
			standing--
		case e.What == deliverylog.TimePasses && standing > 0:
			return true
		}
	}
	return false
}

// rowOfAccepted returns the causes of the row for a harm that a risk has excused. A cell may have excused a timeout in another row.
func rowOfAccepted(l *deliverylog.Log, risk model.Risk) []model.Cause {
	if harm, causes := risk.Cell(); harm != "" && rows.Includes(judge.CausesIn(l), causes) {
		return causes
	}
	return rowOf("", l, risk)
}

// rowOf returns the causes of the row for what has happened to a message. risk would excuse it, or is empty.
func rowOf(message string, l *deliverylog.Log, risk model.Risk) []model.Cause {
	faults, circumstances := causesMetBy(message, l)
	isRepeatedRelease := slices.Contains(faults, model.StoreError) && !l.Has(deliverylog.TimePasses)
	switch {
	case risk == model.LateWorker && isRepeatedRelease:
		return []model.Cause{model.StoreError}
	case risk == model.LateWorker:
		return []model.Cause{model.ExpiredLease}
	}
	// A fault reaches another message through its worker, as a crash does that ends the records in memory.
	if _, ofCell := risk.Cell(); !rows.Includes(faults, ofCell) {
		faults, _ = causesMetBy("", l)
	}
	if len(faults) == 0 {
		return circumstances[:min(1, len(circumstances))]
	}
	// A lease matters only beside another worker, and the consumers of a loop work side by side anyway.
	isSideBySide := l.OfLoop() && !l.Has(deliverylog.SessionOver)
	raceIsImplied := slices.Contains(faults, model.ExpiredLease) || (isSideBySide && len(faults) > 1)
	if raceIsImplied {
		return withoutRace(faults)
	}
	return faults
}

func withoutRace(causes []model.Cause) []model.Cause {
	return slices.DeleteFunc(slices.Clone(causes), func(c model.Cause) bool { return c == model.Race })
}
