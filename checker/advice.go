package checker

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
)

// This file has the evidence for advice. A rule gives a remedy only if the log rules out the causes that it would not mend.

// advice is [Reason.Shows] and [Reason.Advice]. Each may be empty.
type advice struct{ shows, remedy string }

func shows(format string, args ...any) advice { return advice{shows: fmt.Sprintf(format, args...)} }

func remedy(text string) advice { return advice{remedy: text} }

func (a advice) so(remedy string) advice { return advice{a.shows, remedy} }

// and adds a fact.
func (a advice) and(fact string) advice {
	return advice{strings.TrimSpace(a.shows + " " + fact), a.remedy}
}

// trail is a delivery with its told events.
type trail struct {
	*delivery
	steps []ToldEvent
}

// trails lists the deliveries of a message as they began.
func (m *message) trails() (all []trail) {
	for _, d := range m.inOrder() {
		all = append(all, trail{d, m.facts.told()[deliveryID{m.number, d.events[0].Delivery}]})
	}
	return all
}

func trailOf(all []trail, d *delivery) trail {
	return all[slices.IndexFunc(all, func(t trail) bool { return t.delivery == d })]
}

func (t trail) where(holds func(*ToldEvent) bool) (found []ToldEvent) {
	for i := range t.steps {
		if holds(&t.steps[i]) {
			found = append(found, t.steps[i])
		}
	}
	return found
}

// requests are those to the database.
func (t trail) requests() []ToldEvent { return t.where((*ToldEvent).isRequest) }

// changes are the requests from one time until another that have left something in the database.
func (t trail) changes(from, until time.Duration) []ToldEvent {
	return t.where(func(e *ToldEvent) bool { return e.isChange() && from <= e.At && e.At < until })
}

func (t trail) changedData() bool { return t.changes(0, never) != nil }

func (t trail) madeEffect() bool {
	return t.has(model.EffectApplied, model.KeyedEffect, model.EffectWritten)
}

// failure returns the last fault that the delivery met as an error before it returned, unless a retry made up for it.
func (t trail) failure() (model.DeliveryEvent, bool) {
	for _, e := range slices.Backward(t.events) {
		switch e.What {
		case model.Retried:
			return e, false
		case model.EffectFails, model.EffectPanics, model.ServerError, model.LostRequest, model.LostReply, model.LostLastReply, model.NetworkBroken, model.ContextEnded:
			if e.At <= t.returned {
				return e, true
			}
		}
	}
	return model.DeliveryEvent{}, false
}

// end returns when the delivery failed or crashed; never: it did neither.
func (t trail) end() time.Duration {
	if e, failed := t.failure(); failed {
		return e.At
	}
	if e, crashed := t.last(model.WorkerCrashed); crashed && e.At <= t.returned && e.Detail != model.EndOfTest {
		return e.At
	}
	return never
}

// isClean reports whether the kit has broken nothing in the delivery. It may have held it.
func (t trail) isClean() bool { return t.end() == never && !t.has(model.Retried) }

// triedAgain reports whether a request after this time is like one before it.
func (t trail) triedAgain(after time.Duration) bool {
	all := t.requests()
	return slices.ContainsFunc(all, func(again ToldEvent) bool {
		return again.At > after && slices.ContainsFunc(all, func(e ToldEvent) bool { return e.At <= after && e.request() == again.request() })
	})
}

// strayWrite returns a write that was kept beside a transaction which did not commit.
func (t trail) strayWrite() (ToldEvent, bool) {
	for _, e := range t.steps {
		if e.outside > 0 && !slices.ContainsFunc(t.steps, func(end ToldEvent) bool { return end.Transaction == e.outside && end.Writes == model.Kept }) {
			return e, true
		}
	}
	return ToldEvent{}, false
}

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
		slices.Contains([]string{"SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "MERGE", "WITH", "CALL", "BEGIN", "START", "COMMIT", "ROLLBACK"}, e.verb())
}

// isChange takes each command of Redis for one, unless it only reads or its reply is empty.
func (e *ToldEvent) isChange() bool {
	if !e.isRequest() || e.isSQL() {
		return e.fate == model.Kept
	}
	return !readsRedis.MatchString(e.verb()) && !e.foundNothing()
}

// readsRedis matches the families of commands that change nothing. A first letter names the type of the value.
var readsRedis = regexp.MustCompile(`^[HLPSXZ]?(M?GET(ALL|BIT|RANGE)?|EXISTS|TTL|TYPE|KEYS|VALS|SCAN|(STR)?LEN|CARD|COUNT|INDEX|POS|MEMBERS|M?ISMEMBER|M?SCORE|` +
	`(REV)?(RANK|RANGE(BY\w+)?)|PENDING|INFO|READ|(UN)?WATCH|PING|TIME|\w+_RO)$`)

func (e *ToldEvent) foundNothing() bool {
	if e.verb() == "SET" && e.names("GET") { // it answers with the old value
		return e.names("NX") && e.reply() != "nil" || changesNothing.MatchString(e.reply())
	}
	return e.reply() == "nil" || e.reply() == "0" || e.isAborted() || changesNothing.MatchString(e.reply())
}

// isAborted reports whether Redis has dropped a transaction, because a watched key had changed.
func (e *ToldEvent) isAborted() bool { return strings.HasSuffix(e.reply(), "QUEUED, nil") }

// table returns the one that an SQL statement writes; empty: there is none.
func (e *ToldEvent) table() string {
	if found := writesRows.FindStringSubmatch(e.request()); found != nil {
		return strings.Trim(found[len(found)-1][strings.LastIndex(found[len(found)-1], ".")+1:], "\"`")
	}
	return ""
}

// names reports whether a request has a word, such as a table.
func (e *ToldEvent) names(word string) bool {
	return slices.ContainsFunc(strings.FieldsFunc(e.request(), func(r rune) bool { return strings.ContainsRune(" .,;()\"`", r) }), func(w string) bool {
		return strings.EqualFold(w, word)
	})
}

// quotedRequest is enough of it to find it in the picture.
func (e *ToldEvent) quotedRequest() string {
	const width = 56
	lines := wrap(printable(e.request()), width)
	if len(lines) > 1 {
		lines = []string{lines[0], "…"}
	}
	return `"` + strings.Join(lines, " ") + `"`
}

func strayAdvice(e ToldEvent) advice {
	return shows("%s went over another connection than the transaction, so it was kept although the transaction did not commit.", e.quotedRequest()).
		so("Send that statement through the transaction, and not through the pool.")
}
