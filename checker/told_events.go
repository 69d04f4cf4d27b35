package checker

import (
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// ToldEvent is an event of a log, in a few words.
type ToldEvent struct {
	deliverylog.Event // of a loop: a delivery has the offset of its message, too
	Text              string
	IsEffect          bool // an effect that really happened
	IsWrong           bool // the commit that lost the message
	// IsEvidence says that the verdict rests on this statement or failed effect. Only [TellStory] sets it.
	IsEvidence bool
	// IsCheck says that the kit only delivered the message once more, and that nothing happened.
	IsCheck bool
	// Via names the connection and the transaction of a statement, such as "c2 tx1". Each worker counts its own connections.
	Via string
	// Remark says what became of a write: "kept" or "rolled back", and maybe why.
	Remark string
	// Folds is set if the event stands for further rounds of so many events before it. It has the time of the last one.
	Folds int
}

// Line is the text with all that belongs to it, such as "c2 tx1: DELETE FROM jobs → DELETE 1 [rolled back]".
func (e *ToldEvent) Line() string {
	step := messagelog.Step{Text: e.Text, Via: e.Via, Remark: e.Remark}
	return step.Line()
}

// TellDeliveries says in a few words what each event of a log is. An event without a text says nothing that a reader needs.
func TellDeliveries(l *deliverylog.Log) []ToldEvent { return toldEvents(tell.Events(l)) }

// TellStory returns the events that show why a message has a violation, each with a text. Equal retries are folded into one event,
// which has Folds.
func TellStory(l *deliverylog.Log, reason *Reason) []ToldEvent {
	return toldEvents(tell.Story(l, reason.toTell()))
}

// toldEvents leaves out what only the judge and the advice read.
func toldEvents(steps []messagelog.Step) []ToldEvent {
	events := make([]ToldEvent, len(steps))
	for i, s := range steps {
		events[i] = ToldEvent{
			Event:      s.Event,
			Text:       s.Text,
			IsEffect:   s.IsEffect,
			IsWrong:    s.IsWrong,
			IsEvidence: s.IsEvidence,
			IsCheck:    s.IsCheck,
			Via:        s.Via,
			Remark:     s.Remark,
			Folds:      s.Folds,
		}
	}
	return events
}

func (r *Reason) toTell() *tell.Violation {
	return &tell.Violation{Invariant: r.Invariant, MessageID: r.MessageID, Shows: r.Shows, Advice: r.Advice, Source: r.Source}
}
