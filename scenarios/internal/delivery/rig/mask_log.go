package rig

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// forLog returns the events as they enter a log: in order, and without secrets. It makes a copy, because code that does not return
// may still write to the original.
//
// Details that differed still differ afterwards, because a judge tells effects, keys and topics apart by them.
func forLog(events []deliverylog.Event) []deliverylog.Event {
	events = slices.SortedStableFunc(slices.Values(events), func(a, b deliverylog.Event) int { return int(a.At - b.At) })
	shown := map[string]string{}
	for _, word := range []string{"", deliverylog.AsCheck, deliverylog.InSameProcess, deliverylog.UnderNewID, deliverylog.EndOfTest} {
		shown[word] = word
	}
	alike := map[string]int{} // by masked detail
	for i := range events {
		e := &events[i]
		text, seen := shown[e.Detail]
		if !seen {
			text = e.Detail
			if e.What != deliverylog.WordsOfBroker {
				text = secrets.Hide(e.Detail)
			}
			alike[text]++
			if alike[text] > 1 {
				text = fmt.Sprintf("%s (%d)", text, alike[text])
			}
			shown[e.Detail] = text
		}
		e.Detail = text
	}
	return events
}
