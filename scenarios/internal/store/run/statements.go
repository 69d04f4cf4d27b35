package run

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	request "github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// statement is an event at a request of a call.
type statement struct {
	model.DeliveryEvent        // Delivery is the number of the call
	text                string // describes an event that is no statement
	at                  time.Time
	sent                callsite.Sent
}

// statementsOf returns a function that notes the requests of a call.
func (l *Log) statementsOf(o model.Operation) func(instance.Event) {
	return func(e instance.Event) {
		text := ""
		switch e.What {
		case model.Statement:
		case model.WaitsForLock:
			text = "(waits for a lock)"
		case model.LostRequest:
			text = "(the request is lost)"
		case model.LostReply:
			text = "(the reply is lost)"
		case model.WorkerCrashed:
			text = "(crashes)"
		default:
			return
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		detail := strings.ReplaceAll(e.Detail, e.Stop.Call.Instance.Env.Namespace, "<namespace>")
		logged := model.DeliveryEvent{Message: 1, Delivery: o.ID, Worker: o.Worker, What: e.What, Detail: detail}
		if e.What == model.Statement {
			l.numbers.Describe(&logged, e.Stop)
		}
		l.statements = append(l.statements, statement{logged, text, e.At, e.Stop.Sent()})
	}
}

func (l *Log) sortedStatements(suspects ...int) (statements []checker.Statement) {
	l.mu.Lock()
	defer l.mu.Unlock()
	slices.SortStableFunc(l.statements, func(a, b statement) int { return a.at.Compare(b.at) })
	var requests model.DeliveryLog
	var sent callsite.Requests
	for i, s := range l.statements {
		requests.Events = append(requests.Events, s.DeliveryEvent)
		if s.What == model.Statement {
			sent.Add(i, s.sent)
		}
	}
	lines := sent.Lines()
	for i, e := range checker.TellDeliveries(&requests) {
		statements = append(statements, checker.Statement{
			Operation: e.Delivery, Worker: e.Worker, Text: cmp.Or(l.statements[i].text, e.Line()), Source: lines[i],
			IsEvidence: slices.Contains(suspects, e.Delivery) && e.What == model.Statement && !request.ControlsTransaction(e.Detail),
		})
	}
	return statements
}
