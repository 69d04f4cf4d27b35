package checker

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file has what the advice_*.go rules share. A rule gives a remedy only if the log rules out every cause that the remedy
// would not fix.

// advice is [Reason.Shows] and [Reason.Advice]. Each may be empty.
type advice struct{ shows, remedy string }

func shows(format string, args ...any) advice { return advice{shows: fmt.Sprintf(format, args...)} }

func remedy(text string) advice { return advice{remedy: text} }

// so adds the remedy that follows from the facts.
func (a advice) so(remedy string) advice { return advice{a.shows, remedy} }

// and adds a fact.
func (a advice) and(fact string) advice {
	return advice{strings.TrimSpace(a.shows + " " + fact), a.remedy}
}

// trace is a delivery with its told events.
type trace struct {
	*delivery
	steps []ToldEvent
}

// traces lists the deliveries of a message in the order in which they began.
func (m *message) traces() (traces []trace) {
	for _, d := range m.inOrder() {
		id := deliveryID{m.number, d.events[0].Delivery}
		traces = append(traces, trace{d, m.facts.told()[id]})
	}
	return traces
}

func traceOf(traces []trace, d *delivery) trace {
	return traces[slices.IndexFunc(traces, func(t trace) bool { return t.delivery == d })]
}

func (t trace) where(holds func(*ToldEvent) bool) (found []ToldEvent) {
	for i := range t.steps {
		if holds(&t.steps[i]) {
			found = append(found, t.steps[i])
		}
	}
	return found
}

// requests returns the delivery's requests to the database, or nil if it sent none.
func (t trace) requests() []ToldEvent { return t.where((*ToldEvent).isRequest) }

// changes returns the requests in [from, until) that have left something in the database, or nil if there are none.
func (t trace) changes(from, until time.Duration) []ToldEvent {
	return t.where(func(e *ToldEvent) bool { return e.isChange() && from <= e.At && e.At < until })
}

func (t trace) changedData() bool { return t.changes(0, never) != nil }

func (t trace) madeEffect() bool {
	return t.has(model.EffectApplied, model.KeyedEffect, model.EffectWritten)
}

// failure returns the last fault that the delivery met as an error before it returned, unless a retry made up for it.
func (t trace) failure() (model.DeliveryEvent, bool) {
	for _, e := range slices.Backward(t.events) {
		switch e.What {
		case model.Retried:
			return e, false
		case model.EffectFails, model.EffectPanics, model.ServerError, model.LostRequest, model.LostReply, model.LostLastReply,
			model.NetworkBroken, model.ContextEnded:
			if e.At <= t.returned {
				return e, true
			}
		}
	}
	return model.DeliveryEvent{}, false
}

// failedAt returns when the delivery failed or crashed, or never if it did neither.
func (t trace) failedAt() time.Duration {
	if e, failed := t.failure(); failed {
		return e.At
	}
	if e, crashed := t.last(model.WorkerCrashed); crashed && e.At <= t.returned && e.Detail != model.EndOfTest {
		return e.At
	}
	return never
}

// isClean reports whether the kit has broken nothing in the delivery. A pause does not count.
func (t trace) isClean() bool { return t.failedAt() == never && !t.has(model.Retried) }

// triedAgain reports whether a request after this time repeats one from before it.
func (t trace) triedAgain(after time.Duration) bool {
	requests := t.requests()
	for _, again := range requests {
		isOriginal := func(e ToldEvent) bool { return e.At <= after && e.hasSameRequest(again) }
		if again.At > after && slices.ContainsFunc(requests, isOriginal) {
			return true
		}
	}
	return false
}

// strayWrite returns a write that another connection committed while the delivery's transaction did not commit.
func (t trace) strayWrite() (ToldEvent, bool) {
	for _, e := range t.steps {
		isCommit := func(end ToldEvent) bool { return end.Transaction == e.outside && end.Writes == model.Kept }
		if e.outside > 0 && !slices.ContainsFunc(t.steps, isCommit) {
			return e, true
		}
	}
	return ToldEvent{}, false
}

// mentionsTableOf reports whether a request of the delivery names the table of a write.
func (t trace) mentionsTableOf(write ToldEvent) bool {
	return slices.ContainsFunc(t.requests(), func(e ToldEvent) bool { return e.hasWord(write.table()) })
}

func isOneOf[T comparable](value T, options ...T) bool { return slices.Contains(options, value) }

func (e *ToldEvent) request() string {
	request, _ := requestAndReply(&e.DeliveryEvent)
	return request
}

func (e *ToldEvent) reply() string {
	_, reply := requestAndReply(&e.DeliveryEvent)
	return reply
}

func (e *ToldEvent) verb() string {
	verb, _, _ := strings.Cut(strings.ToUpper(e.request()), " ")
	return strings.TrimSuffix(verb, ";")
}

func (e *ToldEvent) isRequest() bool {
	return e.What == model.Statement && !httpRequest.MatchString(e.request())
}

func (e *ToldEvent) isSQL() bool {
	return e.Transaction > 0 || e.Writes != "" ||
		isOneOf(e.verb(), "SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "MERGE", "WITH", "CALL", "BEGIN", "START", "COMMIT", "ROLLBACK")
}

// isChange reports whether a request has left something in the database. For SQL, the write must have been kept. A Redis command
// counts unless it only reads or has found nothing.
func (e *ToldEvent) isChange() bool {
	if !e.isRequest() || e.isSQL() {
		return e.fate == model.Kept
	}
	return !readsRedis.MatchString(e.verb()) && !e.foundNothing()
}

// readsRedis matches the families of commands that change nothing. A first letter names the type of the value.
var readsRedis = regexp.MustCompile(`^[HLPSXZ]?(M?GET(ALL|BIT|RANGE)?|EXISTS|TTL|TYPE|KEYS|VALS|SCAN|(STR)?LEN|CARD|COUNT|INDEX|POS|MEMBERS|M?ISMEMBER|M?SCORE|` +
	`(REV)?(RANK|RANGE(BY\w+)?)|PENDING|INFO|READ|(UN)?WATCH|PING|TIME|\w+_RO)$`)

// foundNothing reports whether the reply says that the request has found or changed nothing.
func (e *ToldEvent) foundNothing() bool {
	reply := e.reply()
	if e.verb() == "SET" && e.hasWord("GET") { // the reply is the old value, so nil means that the key was new
		keyExisted := e.hasWord("NX") && reply != "nil"
		return keyExisted || changesNothing.MatchString(reply)
	}
	return isOneOf(reply, "nil", "0") || e.isAborted() || changesNothing.MatchString(reply)
}

// isNoOpWrite reports whether a request is an SQL write that has changed no row.
func (e *ToldEvent) isNoOpWrite() bool {
	return e.isRequest() && e.table() != "" && e.foundNothing()
}

// isAborted reports whether Redis has dropped a transaction, because a watched key had changed.
func (e *ToldEvent) isAborted() bool { return strings.HasSuffix(e.reply(), "QUEUED, nil") }

// table returns the table that an SQL statement writes, without schema and quotes. It is empty for other requests.
func (e *ToldEvent) table() string {
	match := writesRows.FindStringSubmatch(e.request())
	if match == nil {
		return ""
	}
	qualified := match[len(match)-1]
	name := qualified[strings.LastIndex(qualified, ".")+1:]
	return strings.Trim(name, "\"`")
}

// hasWord reports whether a request has a word, such as a keyword or a table. It ignores case.
func (e *ToldEvent) hasWord(word string) bool {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" .,;()\"`", r) }
	words := strings.FieldsFunc(e.request(), isSeparator)
	return slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, word) })
}

func (e *ToldEvent) hasAnyWord(words ...string) bool { return slices.ContainsFunc(words, e.hasWord) }

func (e *ToldEvent) hasSameRequest(other ToldEvent) bool { return e.request() == other.request() }

// quotedRequest returns the start of the request in quotes. That is enough to find it among the printed steps.
func (e *ToldEvent) quotedRequest() string {
	const width = 56
	lines := wrap(printable(e.request()), width)
	if len(lines) > 1 {
		lines = []string{lines[0], "…"}
	}
	return `"` + strings.Join(lines, " ") + `"`
}

func strayAdvice(e ToldEvent) advice {
	return shows("%s went over another connection than the transaction, so it was kept although the transaction did not commit.",
		e.quotedRequest()).
		so("Send that statement through the transaction, and not through the pool.")
}
