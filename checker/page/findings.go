package page

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// finding puts what the test expected of the violated message beside what the log shows.
type finding struct {
	What, Expected, Found string
	IsRight               bool // another effect of the message is the wrong one
}

func (n *narrator) findings() []finding {
	own := slices.DeleteFunc(slices.Clone(n.told), func(e checker.ToldEvent) bool { return !n.concerns(&e.DeliveryEvent) })
	invariant := n.reason.Invariant
	switch {
	case len(own) == 0:
		return nil
	case invariant == model.KeyOrderKept:
		return n.order(own)
	case n.log.OfRelay():
		return n.publications(own)
	case invariant == model.AtMostOneEffect:
		return append(watched(own, model.ResultBeyond), n.counted(own)...)
	case invariant == model.NoLostEffect:
		return slices.Concat(watched(own, model.ResultShort), n.counted(own), n.ends(own))
	}
	return append(watched(own, model.ResultShort), n.ends(own)...)
}

// first returns the index of the first event with one of these steps, or -1.
func first(told []checker.ToldEvent, steps ...model.DeliveryStep) int {
	return slices.IndexFunc(told, func(e checker.ToldEvent) bool { return slices.Contains(steps, e.What) })
}

// watched reads a result of the team's queries, such as "orders: expected (count=1), found (count=2)".
func watched(own []checker.ToldEvent, result model.DeliveryStep) []finding {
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
		case model.EffectApplied, model.KeyedEffect, model.CommittedEffect:
			counts[e.Detail]++
		case model.EffectExpected:
			expected[e.Detail] = true
		default:
			continue
		}
		if !slices.Contains(names, e.Detail) {
			names = append(names, e.Detail)
		}
	}
	isEvent := first(own, model.OfKind) >= 0
	if names == nil && !isEvent && first(n.told, model.ResultMatches, model.ResultShort, model.ResultBeyond) < 0 {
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
		case n.log.Has(model.MayRepeat):
			f.Expected = "at least 1"
			f.IsRight = counts[name] > 0
		case first(own, model.WindowOver) >= 0:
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
	ack := first(own, model.Acknowledged)
	effect := slices.IndexFunc(own, func(e checker.ToldEvent) bool { return n.effects[e.DeliveryEvent] > 0 && e.Detail == name })
	return ack >= 0 && effect >= 0 && slices.ContainsFunc(own[ack:], func(e checker.ToldEvent) bool {
		return e.What == model.Delivered && e.Delivery == own[effect].Delivery
	})
}

// ends says where the message ended up.
func (n *narrator) ends(own []checker.ToldEvent) (findings []finding) {
	for i := range own {
		e := &own[i]
		f := finding{What: cmp.Or(n.messages[e.Message], "the message"), Found: strings.TrimPrefix(wordsOf(e), inTheEnd)}
		switch e.What {
		case model.GivenUp:
			f.Expected, f.Found = "acknowledged", "the handler still returns an error"
		case model.DeliveryIsStuck:
			f.What, f.Expected = "the handler", "returns when its context ends"
		case model.LoopPanicked:
			f.What, f.Expected = "the loop", "survives the panic"
		case model.LoopStalled:
			f.Expected, f.Found = "handled within "+visible(e.Detail), "not handled in that time"
		case model.EndsPassed:
			f.Expected = "done only after its effect"
		case model.EndsWaiting, model.EndsDropped:
			f.Expected = "handled or put aside"
		case model.Unacknowledged:
			f.Expected = "acknowledged"
		case model.EndsRepeated:
			f.Expected = "put aside once"
		case model.EndsElsewhere:
			f.Expected = "handled"
		default:
			continue
		}
		isWrongOnlyIfLost := e.What == model.EndsPassed || e.What == model.EndsElsewhere
		if isWrongOnlyIfLost && n.reason.Invariant != model.NoLostEffect {
			continue
		}
		if !slices.Contains(findings, f) {
			findings = append(findings, f)
		}
	}
	return findings
}

// publications compares the write of a relay's event with its copies at the broker.
func (n *narrator) publications(own []checker.ToldEvent) []finding {
	var copies []string
	for i := range own {
		e := &own[i]
		if e.What == model.EndsPublished {
			copies = append(copies, placeOf(e))
		} else if e.What == model.PublishedAs && len(copies) > 0 && n.reason.Invariant == model.EventIDKept {
			copies[len(copies)-1] += " with " + visible(e.Detail)
		}
	}
	f := finding{
		What:     "event " + n.reason.MessageID,
		Expected: "published, because it was committed",
		Found:    cmp.Or(strings.Join(copies, "; "), "no copy at the broker"),
	}
	stalled := first(own, model.LoopStalled)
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
	stepWithKey := model.Published
	expected := "effects in the order of the messages"
	if n.log.OfRelay() {
		stepWithKey = model.Delivered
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
		case e.What == model.EndsPublished:
			found = append(found, n.message(e.Message)+" "+placeOf(e))
		case n.effects[e.DeliveryEvent] > 0 && !slices.Contains(found, n.message(e.Message)):
			found = append(found, n.message(e.Message))
		}
	}
	if found == nil {
		return nil
	}
	return []finding{{What: "key " + visible(key), Expected: expected, Found: strings.Join(found, ", ")}}
}
