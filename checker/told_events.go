package checker

import (
	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// ToldEvent is an event of a log, in a few words.
type ToldEvent = messagelog.Step

// TellDeliveries says in a few words what each event of a log is. An event without a text says nothing that a reader needs.
func TellDeliveries(l *deliverylog.Log) []ToldEvent { return tell.Events(l) }

// TellStory returns the events that show why a message has a violation, each with a text. Equal retries are folded into one event,
// which has Folds.
func TellStory(l *deliverylog.Log, reason *Reason) []ToldEvent {
	return tell.Story(l, reason.toTell())
}

func (r *Reason) toTell() *tell.Violation {
	return &tell.Violation{Invariant: r.Invariant, MessageID: r.MessageID, Shows: r.Shows, Advice: r.Advice, Source: r.Source}
}
