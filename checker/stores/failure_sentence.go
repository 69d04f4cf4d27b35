package stores

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// maxStatesShown limits how many possible states of a record a sentence lists.
const maxStatesShown = 4

// describe returns the sentence that explains a violation, and the few words for the arrow at its operation. The
// sentence says what the store did, why that is wrong, and what the record was.
func (j *Judge) describe(h *history.History, rules *spec.Rules, id model.InvariantID, found *violation, shown []int, other *model.Key) (sentence, arrow string) {
	if found.invented {
		return describeInvented(h, found)
	}
	if found.ignoredFault {
		return j.describeIgnoredFault(found)
	}
	if found.cause != found.event {
		return j.describeCause(h, rules, id, found)
	}
	if found.wrong != nil && id != model.KeysIndependent {
		return describeWrongFields(found)
	}
	answer, record := answerInWords(h, found.event), recordBefore(h, found)
	arrow = j.whyWrong(rules, id, found, shown, other)
	switch right := rightClaim(rules, found); {
	case arrow == "" && len(found.before) == 0:
		return answer + ", but no order of the operations explains this.", "nothing explains this answer"
	case arrow == "" && record == "":
		return answer + ", but there was no record.", "there was no record"
	case arrow == "":
		return answer + ", but the record was " + record + ".", "the record was in another state"
	case id == model.AtMostOneEffect || id == model.NoLostEffect || found.event.Kind == model.Deliver:
		return answer + ", but " + arrow + ".", arrow // the table lists the effects, which matter more than the record
	case right != nil && id != model.StaleClaimRefused:
		return answer + ", but " + arrow + ". The record should now be " + right.Summary(h) + ".", arrow
	case record != "" && !strings.HasSuffix(arrow, record): // "already DEAD" needs no second DEAD
		return answer + ", but " + arrow + ". The earlier answers imply that the record was " + record + ".", arrow
	}
	return answer + ", but " + arrow + ".", arrow
}

// describeCause is describe for a call whose mistake only a later answer shows.
func (j *Judge) describeCause(h *history.History, rules *spec.Rules, id model.InvariantID, found *violation) (sentence, arrow string) {
	at := violation{key: found.key, event: found.cause, before: j.statesBefore(rules, found.key, found.cause)}
	if arrow = "it wrote no effect and changed nothing"; !found.idle {
		arrow = j.whyWrongBefore(rules, id, &at)
	}
	if found.risky {
		arrow = whatRiskyCallDid(found.cause)
	}
	sentence = answerInWords(h, found.cause) + ", but " + arrow + "."
	if found.cause.Kind == model.ServerCrash {
		sentence = fmt.Sprintf("The server crashed (#%d), and %s.", found.cause.ID, arrow)
	}
	if record := recordBefore(h, &at); record != "" {
		sentence += " The earlier answers imply that the record was " + record + "."
	}
	return sentence + " The answer to " + call(found.event) + " shows this.", arrow
}

// whyWrongBefore returns why a call is wrong whose mistake only a later answer shows.
func (j *Judge) whyWrongBefore(rules *spec.Rules, id model.InvariantID, at *violation) string {
	e := at.event
	isTakeover := e.Granted() && at.mayHaveBeen(model.Processing)
	switch {
	case e.EffectFailed && id == model.AtMostOneEffect:
		return "it kept the write of the failed handler"
	case e.EffectFailed && id == model.NoLostEffect:
		return "the message counted as handled although its effect failed"
	case e.Kind == model.ServerCrash:
		return "acknowledged changes were lost"
	case e.Kind == model.Prune && id == model.ForgottenAfterWindow:
		return "it left an old DONE record"
	case e.Kind == model.Prune && id == model.RememberedInWindow:
		return "it removed a DONE record inside the dedup window"
	case e.Kind == model.Prune:
		return "it removed a record that it had to keep"
	case e.Kind.Fenced() && e.Answer.Outcome != model.OK:
		return "it changed the record all the same"
	case e.Kind == model.Replay:
		return "it reopened a message that was not DEAD"
	case e.Kind == model.Release && (id == model.StaleClaimRefused || id == model.StaleClaimRefusedAfterForgetting):
		return "its claim was stale, and it changed the record"
	case id == model.TakeoverAfterExpiry:
		return "its claim outlasted its lease"
	case id == model.NoEarlySteal && !isTakeover:
		return "its claim did not last for its lease"
	}
	if why := j.whyWrong(rules, id, at, nil, nil); why != "" {
		return why
	}
	return "this was wrong"
}

// longestArrow is how long the words at an arrow may be. The sentence has room for more.
const longestArrow = 80

// describeWrongFields is describe for a right decision whose answer has wrong fields.
func describeWrongFields(found *violation) (sentence, arrow string) {
	e, wrong := found.event, found.wrong
	if wrong[0].Name == "state" {
		wrong = wrong[:1] // the other fields follow from it
	}
	var words, names []string
	for _, f := range wrong {
		words, names = append(words, wording.Plain(f.String())), append(names, f.Name)
	}
	did := "answered"
	switch {
	case e.Granted():
		did = "granted"
	case e.Kind.Claims():
		did = "correctly refused"
	}
	arrow = "reported " + strings.Join(words, ", and ")
	sentence = fmt.Sprintf("The store %s %s, but %s.", did, call(e), arrow)
	if len(arrow) > longestArrow {
		arrow = "reported the wrong " + strings.Join(names, " and ")
	}
	return sentence, arrow
}

// call names a call as the table of operations shows it.
func call(e *spec.Event) string { return fmt.Sprintf("%s #%d by w%d", e.Kind, e.ID, e.Worker) }

func answerInWords(h *history.History, e *spec.Event) string {
	store := "The store"
	switch e.Kind {
	case model.Deliver:
		store = "The consumer"
	case model.ApplyOnce:
		store = "The inbox"
	}
	a := &e.Answer
	plain := *e.Operation // the table has its faults
	plain.Fault, plain.Unreachable = 0, 0
	switch {
	case e.Return == 0:
		return fmt.Sprintf("%s did not answer %s", store, call(e))
	case a.Refusal == history.Fenced:
		return fmt.Sprintf("%s refused %s as stale", store, call(e))
	case a.Outcome != model.OK:
		return fmt.Sprintf("%s answered %s with the error %s", store, call(e), `"`+wording.Short(wording.Escaped(cmp.Or(a.Error, string(a.Refusal))))+`"`)
	case e.Granted() && a.Attempts > 0:
		return fmt.Sprintf("%s granted %s as attempt %d", store, call(e), a.Attempts)
	case e.Granted():
		return fmt.Sprintf("%s granted %s", store, call(e))
	case e.Kind.Claims() && h.Contract.WithDefaults().NoTimes && a.State == model.Absent:
		return fmt.Sprintf("%s refused %s", store, call(e))
	case e.Kind == model.Prune && h.Contract.NoCount:
		return fmt.Sprintf("%s ran %s", store, call(e))
	case e.Kind.Claims():
		return fmt.Sprintf("%s refused %s and reported %s", store, call(e), cmp.Or(wording.Short(wording.Escaped(string(a.State))), "no record"))
	case e.Kind == model.Deliver || e.Kind == model.ApplyOnce:
		return fmt.Sprintf("%s reported %s as %s", store, call(e), wording.Answered(h, &plain))
	case e.Kind == model.Complete || e.Kind == model.Replay || e.Kind.Fenced():
		return fmt.Sprintf("%s accepted %s", store, call(e))
	}
	return fmt.Sprintf("%s answered %s with %s", store, call(e), wording.Answered(h, &plain))
}

// recordBefore lists the states that the record can have been in before the operation. It is empty if there was no
// record.
func recordBefore(h *history.History, found *violation) string {
	if found.before.AllAbsent() {
		return ""
	}
	var states []string
	for _, s := range found.before {
		if d := s.Summary(h); !slices.Contains(states, d) {
			states = append(states, d)
		}
	}
	if more := len(states) - maxStatesShown; more > 0 {
		states = append(states[:maxStatesShown], fmt.Sprintf("in %d more %s", more, wording.Plural(more, "state")))
	}
	return strings.Join(states, ", or ")
}

// rightClaim returns the record that a granted claim should have created. It returns nil if the message could not be
// claimed at all.
func rightClaim(rules *spec.Rules, found *violation) *spec.KeyState {
	if !found.event.Granted() {
		return nil
	}
	asked := withoutAnswer(found.event)
	for _, s := range found.before.Next(rules, asked) {
		if s.State == model.Processing && s.Claim == asked.Grants {
			return &s
		}
	}
	return nil
}

// withoutAnswer returns the call as if its answer was lost, so that any is possible.
func withoutAnswer(e *spec.Event) *spec.Event {
	o, asked := *e.Operation, *e
	o.Closed, o.Fault, o.Answer = o.Return, 1, history.Answer{Refusal: history.Failed}
	asked.Operation = &o
	return &asked
}

// numbers lists operations as "#3, #4 and #5".
func numbers(ids []int) string {
	var b strings.Builder
	for i, id := range ids {
		switch {
		case i > 0 && i == len(ids)-1:
			b.WriteString(" and ")
		case i > 0:
			b.WriteString(", ")
		}
		fmt.Fprintf(&b, "#%d", id)
	}
	return b.String()
}
