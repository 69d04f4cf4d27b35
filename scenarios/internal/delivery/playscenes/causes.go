package playscenes

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// This file finds the row of the table to which a log belongs.

// These causes have rows, but no test can accept a harm after them.
const (
	brokerFault  model.Cause = "BrokerFault"
	lateCommit   model.Cause = "LateCommit"
	unusualKey   model.Cause = "UnusualKey"
	delay        model.Cause = "Delay"
	otherMessage model.Cause = "OtherMessage"
	redelivery   model.Cause = "Redelivery"
)

func wordsOf(cause model.Cause) string {
	return map[model.Cause]string{
		redelivery:          "the message comes again",
		model.Race:          "two workers race",
		model.FailedWork:    "the work fails",
		model.Shutdown:      "the service shuts down",
		model.CrashedWorker: "a worker crashes",
		model.StoreError:    "the store fails",
		model.ExpiredLease:  "a worker outlasts its lease",
		brokerFault:         "the broker fails",
		lateCommit:          "a writer commits late",
		unusualKey:          "two keys look alike",
		delay:               "the message comes again later",
		otherMessage:        "another message comes",
	}[cause]
}

// when names a row.
func when(causes []model.Cause) string {
	last := len(causes) - 1
	switch {
	case last < 0:
		return "nothing goes wrong"
	case last > 0 && causes[last] == model.Race:
		return when(causes[:last]) + " in a race"
	}
	var words []string
	for _, cause := range causes {
		words = append(words, wordsOf(cause))
	}
	return strings.Join(words, " and ")
}

// allCausesIn returns what a plan has met. Faults come first, and then the circumstances, the rarest one first.
func allCausesIn(l *model.DeliveryLog) (faults, circumstances []model.Cause) {
	faults = checker.CausesIn(l)
	faultsOfBroker := []model.DeliveryStep{
		model.SessionOver, model.RefusedCommit, model.UnseenCommit, model.OffsetsReset, model.BrokerDisturbed,
		model.PublishHeld, model.PublishRefused, model.PublishUnseen,
	}
	if slices.ContainsFunc(faultsOfBroker, l.Has) {
		faults = slices.Insert(faults, 0, brokerFault)
	}

	// The kit also lets time pass after each error, so only a pause without one is a delay.
	isDelayed := l.Has(model.TimePasses) && !l.Has(model.HandlerError)
	comesAgain := slices.ContainsFunc(l.Events, func(e model.DeliveryEvent) bool { return e.Delivery > 1 })
	hasOthers := slices.ContainsFunc(l.Events, func(e model.DeliveryEvent) bool { return e.Message > 1 })
	for _, c := range []struct {
		cause model.Cause
		holds bool
	}{{unusualKey, l.Has(model.UnusualKey)}, {delay, isDelayed}, {otherMessage, hasOthers}, {redelivery, comesAgain}} {
		if c.holds {
			circumstances = append(circumstances, c.cause)
		}
	}
	return faults, circumstances
}

// rowOf returns the causes of the row for what has happened in a log. risk excuses it, or is empty.
func rowOf(l *model.DeliveryLog, risk model.Risk) []model.Cause {
	if harm, causes := risk.Cell(); harm != "" {
		return causes
	}
	if risk == model.LateWorker {
		return []model.Cause{model.ExpiredLease}
	}
	faults, circumstances := allCausesIn(l)
	if len(faults) == 0 {
		return circumstances[:min(1, len(circumstances))]
	}
	// A lease matters only beside another worker, and the consumers of a loop work side by side anyway.
	raceIsImplied := slices.Contains(faults, model.ExpiredLease) || (l.OfLoop() && len(faults) > 1)
	if raceIsImplied {
		return withoutRace(faults)
	}
	return faults
}

func withoutRace(causes []model.Cause) []model.Cause {
	return slices.DeleteFunc(slices.Clone(causes), func(c model.Cause) bool { return c == model.Race })
}

// includes reports whether all has each of some.
func includes(all, some []model.Cause) bool {
	return !slices.ContainsFunc(some, func(c model.Cause) bool { return !slices.Contains(all, c) })
}
