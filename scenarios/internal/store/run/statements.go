package run

import (
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
)

// statement is an event at a request of a call.
type statement struct {
	checker.Statement
	at time.Time
}

// statementsOf returns a function that notes the requests of a call.
func (l *Log) statementsOf(o model.Operation) func(instance.Event) {
	return func(e instance.Event) {
		text := strings.ReplaceAll(e.Detail, e.Stop.Call.Instance.Env.Namespace, "<namespace>")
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
		l.statements = append(l.statements, statement{checker.Statement{Operation: o.ID, Worker: o.Worker, Text: text}, e.At})
	}
}

func (l *Log) sortedStatements() (all []checker.Statement) {
	l.mu.Lock()
	defer l.mu.Unlock()
	slices.SortStableFunc(l.statements, func(a, b statement) int { return a.at.Compare(b.at) })
	for _, s := range l.statements {
		all = append(all, s.Statement)
	}
	return all
}
