package stores

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// maxStatesShown limits how many possible states of a record a sentence lists.
const maxStatesShown = 4

// describe writes the sentence that explains a violation, and the few words for the arrow at its operation. The
// sentence says what the store did, why that is wrong, and what the record was.
func (j *Judge) describe(r *checker.Reason, h *history.History, rules *spec.Rules, found *violation, other *model.Key) {
	switch {
	case found.invented:
		describeInvented(r, h, found)
	case found.ignoredFault:
		j.describeIgnoredFault(r, found)
	case found.cause != found.event:
		j.describeCause(r, h, rules, found)
	case found.wrong != nil && r.Invariant != model.KeysIndependent:
		r.Sentence, r.Wrong = describeWrongFields(found)
	default:
		j.describeAnswer(r, h, rules, found, other)
	}
}

// describeAnswer is describe for an answer that is wrong by itself.
func (j *Judge) describeAnswer(r *checker.Reason, h *history.History, rules *spec.Rules, found *violation, other *model.Key) {
	id := r.Invariant
	answer, record := answerInWords(h, found.event), recordBefore(h, found)
	arrow := j.whyWrong(rules, id, found, r.Operations, other)
	switch right := rightClaim(rules, found); {
	case arrow == "" && len(found.before) == 0:
		r.Sentence, r.Wrong = answer+", but no order of the operations explains this.", "nothing explains this answer"
	case arrow == "" && record == "":
		contradict(r, answer, "there was no record")
	case arrow == "":
		r.Sentence, r.Wrong = answer+", but the record was "+record+".", "the record was in another state"
		nameClaims(r, found.before)
	case id == model.AtMostOneEffect || id == model.NoLostEffect || found.event.Kind == model.Deliver:
		contradict(r, answer, arrow) // the table lists the effects, which matter more than the record
	case right != nil && id != model.StaleClaimRefused:
		contradict(r, answer, arrow)
		r.Sentence += " The record should now be " + right.Summary(h) + "."
	default:
		contradict(r, answer, arrow)
		if !strings.HasSuffix(arrow, record) { // "already DEAD" needs no second DEAD
			addRecord(r, h, found)
		}
	}
}

// contradict begins the sentence with an answer, and with the words of its arrow.
func contradict(r *checker.Reason, answer, arrow string) {
	r.Wrong = arrow
	r.Sentence = answer + ", but " + arrow + "."
	r.Drawn = append(r.Drawn, r.Sentence)
}

// addRecord adds the states of the record before the call, if there was one.
func addRecord(r *checker.Reason, h *history.History, at *violation) {
	if record := recordBefore(h, at); record != "" {
		r.Sentence += " The earlier answers imply that the record was " + record + "."
		nameClaims(r, at.before)
	}
}

// nameClaims notes the claims that the summaries of these states refer to.
func nameClaims(r *checker.Reason, states spec.Possible) {
	for _, s := range states {
		isNamed := s.State == model.Processing || s.State == model.Done
		if isNamed && s.Claim > 0 && !slices.Contains(r.Named, s.Claim) {
			r.Named = append(r.Named, s.Claim)
		}
	}
}

// addWitness adds the later call whose answer shows the mistake.
func addWitness(r *checker.Reason, later *spec.Event) {
	words := " The answer to " + call(later) + " shows this."
	r.Sentence += words
	r.Drawn = append(r.Drawn, words)
	r.Named = append(r.Named, later.ID)
}

// describeCause is describe for a call whose mistake only a later answer shows.
func (j *Judge) describeCause(r *checker.Reason, h *history.History, rules *spec.Rules, found *violation) {
	at := violation{key: found.key, event: found.cause, before: j.statesBefore(rules, found.key, found.cause)}
	arrow := "it wrote no effect and changed nothing"
	if !found.idle {
		arrow = j.whyWrongBefore(rules, r.Invariant, &at)
	}
	if found.risky {
		arrow = whatRiskyCallDid(found.cause)
	}
	if found.cause.Kind == model.ServerCrash {
		r.Sentence, r.Wrong = fmt.Sprintf("The server crashed (#%d), and %s.", found.cause.ID, arrow), arrow
	} else {
		contradict(r, answerInWords(h, found.cause), arrow)
	}
	addRecord(r, h, &at)
	addWitness(r, found.event)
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
