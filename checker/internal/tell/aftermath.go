package tell

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// withoutAftermath ends a story once it has shown its violation. A plan goes on after that: the kit sends duplicates as a check, and
// stops each loop.
func withoutAftermath(story []messagelog.Step, reason *Violation) []messagelog.Step {
	for {
		from := startOfIdleDuplicate(story, reason)
		if from < 0 {
			return withoutEndOfLoops(story)
		}
		story = story[:from]
	}
}

// startOfIdleDuplicate returns the index of the story's last delivery if that adds nothing, and otherwise -1. It adds nothing if its
// message was acknowledged before, and the story has each of its steps already.
func startOfIdleDuplicate(story []messagelog.Step, reason *Violation) int {
	last := messagelog.Last(story)
	if last.What != deliverylog.Acknowledged {
		return -1
	}
	isOwn := func(e messagelog.Step) bool {
		return messagelog.DeliveryOfEvent(&e) == messagelog.DeliveryOfEvent(&last)
	}
	from := slices.IndexFunc(story, isOwn)
	earlier := story[:from]
	wasAcknowledged := slices.ContainsFunc(earlier, func(e messagelog.Step) bool {
		return e.What == deliverylog.Acknowledged && e.Message == last.Message
	})
	isNews := func(e messagelog.Step) bool {
		isKnown := slices.ContainsFunc(earlier, func(other messagelog.Step) bool { return other.Text == e.Text })
		isQuietStep := isOneOf(e.What, deliverylog.Statement, deliverylog.StatusWritten, deliverylog.WrapperReturned) && !e.IsChange()
		isFrame := isOneOf(e.What, deliverylog.Delivered, deliverylog.Acknowledged)
		return !isOwn(e) || !(isFrame || isQuietStep && isKnown)
	}
	if !wasAcknowledged || reason.Invariant == model.AtMostOneEffect || slices.ContainsFunc(story[from:], isNews) {
		return -1 // a watch can show a repeat whose write the log does not show
	}
	return from
}

// withoutEndOfLoops leaves out how the kit ends the consumers after their last step.
func withoutEndOfLoops(story []messagelog.Step) []messagelog.Step {
	from := len(story)
	isEnd := func(e messagelog.Step) bool {
		return e.Detail == deliverylog.EndOfTest || e.What == deliverylog.LoopReturned
	}
	for i, e := range slices.Backward(story) {
		if e.Worker > 0 && !isEnd(e) {
			break
		}
		if e.Detail == deliverylog.EndOfTest {
			from = i
		}
	}
	return append(story[:from:from], slices.DeleteFunc(slices.Clone(story[from:]), isEnd)...)
}

// withoutObvious leaves out each step that its neighbour implies.
func withoutObvious(story []messagelog.Step) (rest []messagelog.Step) {
	for i, e := range story {
		isInside := i > 0 && i+1 < len(story)
		if !isInside || e.IsEvidence || !isObvious(story[i-1], e, story[i+1]) {
			rest = append(rest, e)
		}
	}
	return rest
}

func isObvious(previous, e, next messagelog.Step) bool {
	if e.What == deliverylog.ServerError {
		return previous.Worker == e.Worker && strings.Contains(previous.Reply(), "injected by effectonce")
	}
	isPlainBegin := e.IsRequest() && e.Transaction > 0 && isOneOf(e.Request(), "begin", "BEGIN", "START TRANSACTION")
	nextNamesTransaction := next.Transaction == e.Transaction && !next.ControlsTransaction()
	mayHaveFault := !isOneOf(previous.What, deliverylog.Statement, deliverylog.Delivered, deliverylog.ReusedKey)
	return isPlainBegin && nextNamesTransaction && !mayHaveFault
}
