package page

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// finding puts what the test expected of the violated message beside what the log shows.
type finding struct {
	What, Expected, Found string
	IsRight               bool // another effect of the message is the wrong one
}

func (n *narrator) findings() []finding {
	own := slices.DeleteFunc(slices.Clone(n.told), func(e checker.ToldEvent) bool { return !n.concerns(&e.Event) })
	invariant := n.reason.Invariant
	switch {
	case len(own) == 0:
		return nil
	case invariant == model.KeyOrderKept:
		return n.order(own)
	case n.log.OfRelay():
		return n.publications(own)
	case invariant == model.AtMostOneEffect:
		return append(watched(own, deliverylog.ResultBeyond), n.counted(own)...)
	case invariant == model.NoLostEffect:
		return slices.Concat(watched(own, deliverylog.ResultShort), n.counted(own), n.ends(own))
	}
	return append(watched(own, deliverylog.ResultShort), n.ends(own)...)
}

// first returns the index of the first event with one of these steps, or -1.
func first(told []checker.ToldEvent, steps ...deliverylog.Step) int {
	return slices.IndexFunc(told, func(e checker.ToldEvent) bool { return slices.Contains(steps, e.What) })
}

// watched reads a result of the team's queries, such as "orders: expected (count=1), found (count=2)".
func watched(own []checker.ToldEvent, result deliverylog.Step) []finding {
	at := first(own, result)
	if at < 0 {
		return nil
	}
	detail := visible(own[at].Detail)
	name, both, _ := strings.Cut(detail, ": expected ")
	if sides := strings.Split(both, ", found "); len(sides) == 2 {
		return []finding{{What: name, Expected: sides[0], Found: sides[1]}}
	}
	return []finding{{What: "watched data", Expected: "as after clean deliveries", Found: detail}}
}

// counted says how often each effect of the message happened. It returns nothing if the counts do not show the violation.
func (n *narrator) counted(own []checker.ToldEvent) (findings []finding) {
	var names []string
	counts := map[string]int{}
	expected := map[string]bool{}
	for i := range own {
		e := &own[i]
		switch e.What {
		case deliverylog.EffectApplied, deliverylog.KeyedEffect, deliverylog.CommittedEffect:
			counts[e.Detail]++
		case deliverylog.EffectExpected:
			expected[e.Detail] = true
		default:
			continue
		}
		names = wording.AppendNew(names, e.Detail)
	}
	isEvent := first(own, deliverylog.OfKind) >= 0
	if names == nil && !isEvent && first(n.told, deliverylog.ResultMatches, deliverylog.ResultShort, deliverylog.ResultBeyond) < 0 {
		names = []string{""} // the message should have had its one unnamed effect
	}
	for _, name := range names {
		f := finding{
			What:     strings.TrimSpace("effect " + visible(name)),
			Expected: "1",
			Found:    strconv.Itoa(counts[name]),
			IsRight:  counts[name] == 1,
		}
		switch {
		case n.log.Has(deliverylog.MayRepeat):
			f.Expected = "at least 1"
			f.IsRight = counts[name] > 0
		case first(own, deliverylog.WindowOver) >= 0:
			f.Expected = "1 in each dedup window"
		case isEvent && !expected[name]:
			f.Expected = "at most 1"
		}
		if n.reason.Invariant == model.NoLostEffect && n.onlyAfterAck(own, name) {
			f.Expected = "before the acknowledgement"
			f.Found = "only in a later delivery"
			f.IsRight = false
		}
		findings = append(findings, f)
	}
	if !slices.ContainsFunc(findings, func(f finding) bool { return !f.IsRight }) {
		return nil
	}
	return findings
}

// onlyAfterAck reports whether the first effect came from a delivery that began after an acknowledgement. A real broker would not have
// made that delivery.
func (n *narrator) onlyAfterAck(own []checker.ToldEvent, name string) bool {
	ack := first(own, deliverylog.Acknowledged)
	effect := slices.IndexFunc(own, func(e checker.ToldEvent) bool { return n.effects[e.Event] > 0 && e.Detail == name })
	return ack >= 0 && effect >= 0 && slices.ContainsFunc(own[ack:], func(e checker.ToldEvent) bool {
		return e.What == deliverylog.Delivered && e.Delivery == own[effect].Delivery
	})
}

// inTheEnd begins the text about what the broker has in the end.
const inTheEnd = "in the end, "

// ends says where the message ended up.
func (n *narrator) ends(own []checker.ToldEvent) (findings []finding) {
	for i := range own {
		e := &own[i]
		f := finding{What: cmp.Or(n.messages[e.Message], "the message"), Found: strings.TrimPrefix(wordsOf(e), inTheEnd)}
		switch e.What {
		case deliverylog.GivenUp:
			f.Expected, f.Found = "acknowledged", "the handler still returns an error"
		case deliverylog.DeliveryIsStuck:
			f.What, f.Expected = "the handler", "returns when its context ends"
		case deliverylog.LoopPanicked:
			f.What, f.Expected = "the loop", "survives the panic"
		case deliverylog.LoopStalled:
			f.Expected, f.Found = "handled within "+visible(e.Detail), "not handled in that time"
		case deliverylog.EndsPassed:
			f.Expected = "done only after its effect"
		case deliverylog.EndsWaiting, deliverylog.EndsDropped:
			f.Expected = "handled or put aside"
		case deliverylog.Unacknowledged:
			f.Expected = "acknowledged"
		case deliverylog.EndsRepeated:
			f.Expected = "put aside once"
		case deliverylog.EndsElsewhere:
			f.Expected = "handled"
		default:
			continue
		}
		isWrongOnlyIfLost := e.What == deliverylog.EndsPassed || e.What == deliverylog.EndsElsewhere
		if isWrongOnlyIfLost && n.reason.Invariant != model.NoLostEffect {
			continue
		}
		findings = wording.AppendNew(findings, f)
	}
	return findings
}

// publications compares the write of a relay's event with its copies at the broker.
func (n *narrator) publications(own []checker.ToldEvent) []finding {
	var copies []string
	for i := range own {
		e := &own[i]
		if e.What == deliverylog.EndsPublished {
			copies = append(copies, placeOf(e))
		} else if e.What == deliverylog.PublishedAs && len(copies) > 0 && n.reason.Invariant == model.EventIDKept {
			copies[len(copies)-1] += " with " + visible(e.Detail)
		}
	}
	f := finding{
		What:     "event " + n.reason.MessageID,
		Expected: "published, because it was committed",
		Found:    cmp.Or(strings.Join(copies, "; "), "no copy at the broker"),
	}
	stalled := first(own, deliverylog.LoopStalled)
	switch {
	case n.reason.Invariant == model.NoPhantomEvent:
		f.Expected = "no copy, because it was never committed"
	case n.reason.Invariant == model.EventIDKept:
		f.Expected = "the same id in each copy"
	case stalled >= 0 && copies != nil:
		f.Expected = "published within " + visible(own[stalled].Detail)
		f.Found = "only later, " + f.Found
	}
	return []finding{f}
}

func placeOf(e *checker.ToldEvent) string {
	return fmt.Sprintf("in %s at %d/%d", visible(e.Detail), e.Partition, e.Offset)
}

// order lists the messages that have the same key as the violated one. For a loop they are in the order of their effects, and for a
// relay in the order at the broker.
func (n *narrator) order(own []checker.ToldEvent) []finding {
	stepWithKey := deliverylog.Published
	expected := "effects in the order of the messages"
	if n.log.OfRelay() {
		stepWithKey = deliverylog.Delivered
		expected = "one partition, in the order of the commits"
	}
	at := first(own, stepWithKey)
	if at < 0 {
		return nil
	}
	key := own[at].Detail
	sameKey := map[int]bool{} // by message
	var found []string
	for i := range n.told {
		e := &n.told[i]
		switch {
		case e.What == stepWithKey:
			sameKey[e.Message] = e.Detail == key
		case !sameKey[e.Message]:
			continue
		case e.What == deliverylog.EndsPublished:
			found = append(found, n.message(e.Message)+" "+placeOf(e))
		case n.effects[e.Event] > 0 && !slices.Contains(found, n.message(e.Message)):
			found = append(found, n.message(e.Message))
		}
	}
	if found == nil {
		return nil
	}
	return []finding{{What: "key " + visible(key), Expected: expected, Found: strings.Join(found, ", ")}}
}
