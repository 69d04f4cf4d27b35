package tell

import (
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// loopStory returns the events of a loop's message, of its consumers, and of the other messages that matter for it.
func loopStory(l *deliverylog.Log, message string) []messagelog.Step {
	told, all := Events(l), messagelog.Read(l)
	isOwn := func(e *messagelog.Step) bool { return wording.MessageName(e.Message) == message }
	told = eachCommitOnce(told, isOwn)
	matters := messagesThatMatter(told, all, message)
	hasOrderlyStop := l.Has(deliverylog.StopsCleanly) && l.Has(deliverylog.ContextEnded)
	rebalance := rebalanceThatMatters(l, all, message)
	terms := TermsOf(l)

	var story []messagelog.Step
	for _, e := range told {
		switch {
		case isOwn(&e), e.What.OfWorker():
		case e.Event == rebalance, e.What == deliverylog.TopicMissing:
		case hasOrderlyStop && e.What == deliverylog.OffsetCommitted: // the last commit before the stop may be too low
		case e.IsUnowned && matters[e.Message]:
		case matters[e.Message] && (e.Delivery > 0 || isBreakage(&e)):
			nameMessage(&e, all[e.Message-1], terms)
		default:
			continue
		}
		if !e.IsCheck {
			story = append(story, e)
		}
	}
	return story
}

// eachCommitOnce keeps one of the events that a commit has for its messages: that of the story's own message, or else the last one.
func eachCommitOnce(told []messagelog.Step, isOwn func(*messagelog.Step) bool) (kept []messagelog.Step) {
	for _, e := range told {
		last := len(kept) - 1
		switch {
		case last < 0 || !isSameCommit(&kept[last], &e):
			kept = append(kept, e)
		case !isOwn(&kept[last]):
			kept[last] = e
		}
	}
	return kept
}

func isSameCommit(a, b *messagelog.Step) bool {
	isCommit := a.What == deliverylog.OffsetCommitted || a.What == deliverylog.UnseenCommit
	isSamePlace := a.Partition == b.Partition && a.Offset == b.Offset
	isSameAct := a.What == b.What && a.Worker == b.Worker
	return isCommit && isSamePlace && isSameAct
}

// messagesThatMatter returns the numbers of the messages that have met a fault, have raced, or whose commit has passed this message.
func messagesThatMatter(told []messagelog.Step, all []*messagelog.Message, message string) map[int]bool {
	matters := map[int]bool{}
	for number := range messagelog.Racing(all) {
		matters[number] = true
	}
	passed := slices.IndexFunc(told, func(e messagelog.Step) bool { return e.IsWrong && wording.MessageName(e.Message) == message })
	for _, e := range told {
		isAtCommit := passed >= 0 && isPublishedAt(&e, &told[passed])
		if e.Message > 0 && (isAtCommit || isBreakage(&e)) {
			matters[e.Message] = true
		}
	}
	if passed >= 0 && len(all[told[passed].Message-1].Deliveries) == 0 { // the work before that commit was for another message
		if last := messagelog.LastWorkBefore(told, told[passed].Event); last.Message > 0 {
			matters[last.Message] = true
		}
	}
	return matters
}

// rebalanceThatMatters returns the one that came before the commit which lost the message, or else the zero event.
func rebalanceThatMatters(l *deliverylog.Log, all []*messagelog.Message, message string) deliverylog.Event {
	for _, m := range all {
		passed, isPassed := m.Last(deliverylog.EndsPassed)
		commit, isCommitted := m.Passing(passed.Partition, passed.Offset)
		if wording.MessageName(m.Number) != message || !isPassed || !isCommitted {
			continue
		}
		if rebalance, found := m.RebalanceBefore(l, commit); found {
			return rebalance
		}
	}
	return deliverylog.Event{}
}

func isPublishedAt(e, commit *messagelog.Step) bool {
	return e.What == deliverylog.Published && e.Partition == commit.Partition && e.Offset == commit.Offset
}

// isBreakage reports whether the plan has broken a delivery or a message.
func isBreakage(e *messagelog.Step) bool {
	return (e.What.IsFault() || e.What == deliverylog.NeverWorks) && e.Detail != deliverylog.EndOfTest
}

// nameMessage says to which other message a step belongs, unless its text has an offset. A read gets no name, because the log
// gives a request without an id to the consumer's newest message.
func nameMessage(e *messagelog.Step, m *messagelog.Message, terms Terms) {
	isWrite := e.IsChange() || e.Table() != "" // it may have failed, or been rolled back
	if e.IsRequest() && !isWrite {
		return
	}
	published, found := m.First(deliverylog.Published)
	showsOffset := e.What == deliverylog.Delivered || e.What.HasOffset()
	if found && e.Text != "" && !showsOffset {
		e.Text = fmt.Sprintf("for %s %d: %s", terms.Offset, published.Offset, e.Text)
	}
}
