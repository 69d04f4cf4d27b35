package run

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/chaos/proxy"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/sqltext"
	"github.com/effectonce/effectonce/scenarios/internal/engine/callsite"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	request "github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// Statement is a line of a failure's statements, with what the proxy knows about its request.
type Statement struct {
	checker.Statement
	What           deliverylog.Step
	Request, Reply string // empty unless What is deliverylog.Statement
	Table          string // that an SQL statement writes; it may be unknown
	IsRedis        bool
	InTransaction  bool
	IsControl      bool // it only begins or ends a transaction
	IsWrite        bool // it may change data
	IsBroken       bool // a fault has hit it
	FoundNothing   bool // or has changed nothing
	Sent           callsite.Sent

	sql string
}

// loggedStatement is an event at a request of a call.
type loggedStatement struct {
	Statement
	event deliverylog.Event // Delivery is the number of the call
	at    time.Time
}

// IsRequest is false for something that has only happened to a request.
func (s Statement) IsRequest() bool { return s.What == deliverylog.Statement }

// WaitsForLock reports whether the next request of the call has met the lock of another worker.
func (s Statement) WaitsForLock() bool { return s.What == deliverylog.WaitsForLock }

// eventTexts has the events that a failure lists between the statements.
var eventTexts = map[deliverylog.Step]string{
	deliverylog.WaitsForLock:  "(waits for a lock)",
	deliverylog.LostRequest:   "(the request is lost)",
	deliverylog.LostReply:     "(the reply is lost)",
	deliverylog.WorkerCrashed: "(crashes)",
}

// statementsOf returns a function that notes the requests of a call.
func (l *Log) statementsOf(o history.Operation) func(instance.Event) {
	return func(e instance.Event) {
		if e.What != deliverylog.Statement && eventTexts[e.What] == "" {
			return
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		s := loggedStatement{at: e.At}
		s.What, s.Text = e.What, eventTexts[e.What]
		s.event = deliverylog.Event{Message: 1, Delivery: o.ID, Worker: o.Worker, What: e.What}
		detail := e.Detail
		if e.What == deliverylog.Statement {
			detail = withTTLs(detail, e.Stop.Request)
			s.describe(&o, detail, e.Stop)
			l.numbers.Describe(&s.event, e.Stop)
		}
		s.event.Detail = strings.ReplaceAll(detail, e.Stop.Call.Instance.Env.Namespace, "<namespace>")
		l.statements = append(l.statements, s)
	}
}

// withTTLs shows the TTLs in the detail of a statement. If a pipeline was split, the detail has only its first commands, or "…"
// and its last ones.
func withTTLs(detail string, r *proxy.Request) string {
	if r.Protocol != proxy.Redis {
		return detail
	}
	masked, _, _ := strings.Cut(detail, " → ")
	all := strings.Split(r.TextWithTTLs(), "; ")
	commands := strings.Split(masked, "; ")
	switch {
	case len(commands) > len(all):
		return detail
	case commands[0] == "…":
		copy(commands[1:], all[len(all)-len(commands)+1:])
	default:
		copy(commands, all)
	}
	return strings.Join(commands, "; ") + detail[len(masked):]
}

func (s *Statement) describe(o *history.Operation, detail string, stop *instance.Stop) {
	r := stop.Request
	s.Request, s.Reply, _ = strings.Cut(detail, " → ")
	s.IsRedis = r.Protocol == proxy.Redis
	s.InTransaction = r.InTransaction
	s.IsControl = r.Role == proxy.Begin || r.Role == proxy.Commit || r.Role == proxy.Rollback
	s.IsBroken = stop.Reply.Broken != "" || stop.Reply.Lost
	s.FoundNothing = request.FoundNothing(s.Reply) || request.ChangedNoRow(s.Request, s.Reply)
	s.Sent = stop.Sent()
	if s.IsRedis {
		s.IsWrite = r.Role == proxy.Statement
		// One script may serve all calls, and then only the call tells its requests apart.
		s.Sent.Text = MethodOf(o.Kind) + " " + strings.ReplaceAll(r.Text, o.Key.ID, "")
		return
	}
	s.sql = r.Text
}

// findWrite reads the SQL. That is slow, and only the statements of a failure need it.
func (s *Statement) findWrite() {
	if s.sql == "" {
		return
	}
	s.Table = sqltext.FirstWrite(s.sql).Table
	s.IsWrite = s.Table != ""
}

// MethodOf names the function of the store that a call of this kind runs.
func MethodOf(kind model.Kind) string {
	switch kind {
	case model.BeginAs:
		return "Begin"
	case model.CompleteClaim, model.CommitEffect, model.CompleteResult:
		return "Complete"
	case model.ApplyOnce:
		return "ApplyOnce"
	}
	return strings.ToUpper(string(kind[:1])) + string(kind[1:])
}

// sortedStatements returns the statements in the server's order. Those of another run help to tell a line that sends one
// statement from a helper that sends many.
func (l *Log) sortedStatements(ofOtherRun ...Statement) (statements []Statement) {
	l.mu.Lock()
	defer l.mu.Unlock()
	slices.SortStableFunc(l.statements, func(a, b loggedStatement) int { return a.at.Compare(b.at) })
	hasTransaction := slices.ContainsFunc(l.statements, func(s loggedStatement) bool {
		return s.event.Transaction > 0 || request.Verb(s.Request) == "WATCH"
	})
	var requests deliverylog.Log
	var sent callsite.Requests
	for i, s := range l.statements {
		requests.Events = append(requests.Events, s.event)
		sent.Add(i, s.Sent)
	}
	for i, s := range ofOtherRun {
		sent.Add(len(l.statements)+i, s.Sent)
	}
	lines := sent.Lines()
	for i, e := range checker.TellDeliveries(&requests) {
		if !hasTransaction {
			e.Via = "" // it does not matter which connection of the pool has sent it
		}
		s := l.statements[i].Statement
		s.findWrite()
		s.Statement = checker.Statement{Operation: e.Delivery, Worker: e.Worker, Text: cmp.Or(s.Text, e.Line()), Source: lines[i]}
		statements = append(statements, s)
	}
	return statements
}
