package spec

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// WrongField is a field in an answer that differs from the record.
type WrongField struct {
	Name string // as in a printed history, such as "lease-until"
	// Told is what the answer said, and Right what the contract allows. Both are texts for people.
	Told, Right string
}

// WrongFields finds what is wrong with an answer whose decision was right: a message was claimed, refused or found as it
// should be, but the record in the answer differs from the real one. It returns nil for a wrong decision.
func (r *Rules) WrongFields(h *history.History, before Possible, e *Event) []WrongField {
	if e.Answer.Outcome != model.OK || !history.ShapeOf(e.Kind).Record || e.Kind == model.Lookup && !e.Answer.Yes {
		return nil
	}
	var fewest []WrongField
	for _, s := range before {
		for _, right := range r.answerable(s, e) {
			if wrong := r.wrongFields(h, s, right, e); wrong != nil && (fewest == nil || len(wrong) < len(fewest)) {
				fewest = wrong
			}
		}
	}
	return fewest
}

// answerable returns the records that the call could have answered with in state s.
func (r *Rules) answerable(s KeyState, e *Event) []KeyState {
	if e.Kind == model.Lookup || e.Kind.Claims() && !e.Answer.Yes {
		if s.State == model.Absent {
			return nil
		}
		return []KeyState{s}
	}
	o, lost := *e.Operation, *e // as if the answer was lost, so that any answer is possible
	o.Closed, o.Fault, o.Answer, lost.Operation = o.Return, 1, history.Answer{Refusal: history.Failed}, &o
	claim := cmp.Or(e.Presented, e.Grants)
	return slices.DeleteFunc(r.Step(nil, s, &lost), func(n KeyState) bool { return n.State != model.Processing || n.Claim != claim })
}

// wrongFields corrects the answer until the contract allows it, and returns the fields that had to be corrected. It
// returns nil if correct fields are not enough.
func (r *Rules) wrongFields(h *history.History, s, right KeyState, e *Event) []WrongField {
	o, corrected := *e.Operation, *e
	corrected.Operation = &o
	allowed := func() bool { return len(r.Step(nil, s, &corrected)) > 0 }
	fields := r.fields(h, right, e)
	for _, f := range fields {
		f.correct(&o.Answer)
	}
	if !allowed() {
		return nil
	}
	var wrong []WrongField
	for _, f := range fields {
		answer := o.Answer
		if f.restore(&o.Answer, &e.Answer); allowed() {
			continue // the told value is as good
		}
		o.Answer = answer
		wrong = append(wrong, f.WrongField)
	}
	return wrong
}

// recordField is one field of the record in an answer.
type recordField struct {
	WrongField
	correct func(*history.Answer)       // writes the right value
	restore func(to, a *history.Answer) // copies the told value
}

// fields lists the fields that an answer can tell wrongly. Told and Right are already filled in.
func (r *Rules) fields(h *history.History, s KeyState, e *Event) []recordField {
	a, token, anyToken := &e.Answer, s.Token, ""
	if e.Granted() { // a new claim needs a token that no claim had before
		token, anyToken = nextToken(s.Token, a.Token), "a new one"
	} else if !s.tokenKnown {
		token = a.Token
	}
	lease, updated := s.lease, s.updated
	if e.Granted() && updated == (span{}) {
		updated = s.claimed
	}
	return []recordField{
		{WrongField{"state", text(string(a.State)), text(string(s.State))},
			func(a *history.Answer) { a.State = s.State }, func(to, a *history.Answer) { to.State = a.State }},
		{WrongField{"attempts", strconv.Itoa(a.Attempts), strconv.Itoa(s.Attempts)},
			func(a *history.Answer) { a.Attempts = s.Attempts }, func(to, a *history.Answer) { to.Attempts = a.Attempts }},
		{WrongField{"token", text(a.Token), cmp.Or(anyToken, text(token))},
			func(a *history.Answer) { a.Token = token }, func(to, a *history.Answer) { to.Token = a.Token }},
		{WrongField{"result", text(a.Result), text(s.Result)},
			func(a *history.Answer) { a.Result = s.Result }, func(to, a *history.Answer) { to.Result = a.Result }},
		{WrongField{"lease-until", h.PrintInstant(a.LeaseUntil), lease.describe(h)},
			func(a *history.Answer) { a.LeaseUntil = lease.instant(a.LeaseUntil) }, func(to, a *history.Answer) { to.LeaseUntil = a.LeaseUntil }},
		{WrongField{"updated-at", h.PrintInstant(a.UpdatedAt), updated.describe(h)},
			func(a *history.Answer) { a.UpdatedAt = updated.instant(a.UpdatedAt) }, func(to, a *history.Answer) { to.UpdatedAt = a.UpdatedAt }},
	}
}

// instant returns an instant of the span, near the given one. The zero span allows any.
func (s span) instant(near model.Instant) model.Instant {
	if s == (span{}) {
		return near
	}
	return min(max(near, s.from), s.to)
}

// nextToken returns a token that differs from the last one and is greater if tokens are ordered.
func nextToken(last, told string) string {
	if n, err := strconv.ParseUint(last, 10, 64); err == nil {
		return strconv.FormatUint(n+1, 10)
	}
	if told != last && told != "" {
		return told
	}
	return "1"
}

// none stands for a missing field.
const none = "none"

func text(s string) string {
	if s == "" {
		return none
	}
	return strconv.QuoteToASCII(s)
}

// String returns the field as a failure text has it, after "reported".
func (f WrongField) String() string {
	if f.Told == none {
		return fmt.Sprintf("no %s instead of %s", f.Name, f.Right)
	}
	return fmt.Sprintf("%s=%s instead of %s", f.Name, f.Told, f.Right)
}
