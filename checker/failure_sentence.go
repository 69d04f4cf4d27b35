package checker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/tell"
	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// maxStatesShown limits how many possible states of a record a sentence lists.
const maxStatesShown = 4

// describe returns the sentence that explains a violation, and the few words for the arrow at its operation. The
// sentence says what the store did, why that is wrong, and what the record was.
func (j *Judge) describe(h *model.History, rules *model.Rules, id model.InvariantID, found *violation, shown []int, other *model.Key) (sentence, arrow string) {
	if found.invented {
		return describeInvented(h, found)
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
		return answer + ", but " + arrow + ". The record should now be " + right.Describe(h) + ".", arrow
	case record != "" && !strings.HasSuffix(arrow, record): // "already DEAD" needs no second DEAD
		return answer + ", but " + arrow + ". Before that, the record was " + record + ".", arrow
	}
	return answer + ", but " + arrow + ".", arrow
}

// describeCause is describe for a call whose mistake only a later answer shows.
func (j *Judge) describeCause(h *model.History, rules *model.Rules, id model.InvariantID, found *violation) (sentence, arrow string) {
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
		sentence += " Before that, the record was " + record + "."
	}
	return sentence + " The answer to " + call(found.event) + " shows this.", arrow
}

// whyWrongBefore returns why a call is wrong whose mistake only a later answer shows.
func (j *Judge) whyWrongBefore(rules *model.Rules, id model.InvariantID, at *violation) string {
	e := at.event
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
func call(e *model.Event) string { return fmt.Sprintf("%s #%d by w%d", e.Kind, e.ID, e.Worker) }

func answerInWords(h *model.History, e *model.Event) string {
	store := "The store"
	switch e.Kind {
	case model.Deliver:
		store = "The consumer"
	case model.ApplyOnce:
		store = "The inbox"
	}
	a := &e.Answer
	switch {
	case e.Return == 0:
		return fmt.Sprintf("%s did not answer %s", store, call(e))
	case a.Refusal == model.Fenced:
		return fmt.Sprintf("%s refused %s as stale", store, call(e))
	case a.Outcome != model.OK:
		return fmt.Sprintf("%s answered %s with the error %s", store, call(e), `"`+wording.Short(wording.Escaped(cmp.Or(a.Error, string(a.Refusal))))+`"`)
	case e.Granted() && a.Attempts > 0:
		return fmt.Sprintf("%s granted %s as attempt %d", store, call(e), a.Attempts)
	case e.Granted():
		return fmt.Sprintf("%s granted %s", store, call(e))
	case e.Kind.Claims():
		return fmt.Sprintf("%s refused %s and reported %s", store, call(e), cmp.Or(wording.Short(wording.Escaped(string(a.State))), "no record"))
	case e.Kind == model.Deliver || e.Kind == model.ApplyOnce:
		return fmt.Sprintf("%s reported %s as %s", store, call(e), tell.Answered(h, e.Operation))
	case e.Kind == model.Complete || e.Kind == model.Replay || e.Kind.Fenced():
		return fmt.Sprintf("%s accepted %s", store, call(e))
	}
	return fmt.Sprintf("%s answered %s with %s", store, call(e), tell.Answered(h, e.Operation))
}

// recordBefore lists the states that the record can have been in before the operation. It is empty if there was no
// record.
func recordBefore(h *model.History, found *violation) string {
	if found.before.AllAbsent() {
		return ""
	}
	var states []string
	for _, s := range found.before {
		if d := s.Describe(h); !slices.Contains(states, d) {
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
func rightClaim(rules *model.Rules, found *violation) *model.KeyState {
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

// whyWrong returns why an answer violates an invariant. The text stands at the arrow and also follows "but" in the
// sentence. It is empty if only the record's state can say it.
//
// Some answers are right in themselves and only show that an earlier call violated the invariant. They have a text of
// their own.
func (j *Judge) whyWrong(rules *model.Rules, id model.InvariantID, found *violation, shown []int, other *model.Key) string {
	if broken, why := brokenDesign(rules, found); broken == id {
		return why
	}
	e := found.event
	claimed := e.Granted()
	wasHeld := slices.ContainsFunc(found.before, func(s model.KeyState) bool { return s.State == model.Processing })
	accepted := e.Kind.Fenced() && e.Answer.Outcome == model.OK
	prunedLater := func(id int) bool { return id > e.ID && removedRecords(&j.events[id-1]) }
	either := func(itself bool, wrong, shows string) string {
		if itself {
			return wrong
		}
		return shows
	}
	switch {
	case hidesFailure(e):
		return "its effect had failed, and the error is missing"
	case found.lostEffect() && slices.ContainsFunc(shown, prunedLater):
		return "its effect was missing at the end"
	case found.count != "":
		return found.count
	}
	switch id {
	case model.StaleClaimRefused:
		if claimed && slices.ContainsFunc(found.before, func(s model.KeyState) bool { return s.Token == e.Answer.Token }) {
			return "its token belongs to an earlier claim"
		}
		switch {
		case accepted && e.Presented == 0:
			return "it presented no claim"
		case accepted && e.Rows == 0:
			return "its claim was stale, and no effect was written"
		}
		return either(accepted, "its claim was stale", "a stale claim has changed the record")
	case model.StaleClaimRefusedAfterForgetting:
		if accepted && e.Rows == 0 {
			return "its record was forgotten, and no effect was written"
		}
		return either(accepted, "its claim belongs to a record that was forgotten", "a claim on a forgotten record has changed the new one")
	case model.SurvivesRestart:
		return either(e.Crashed && e.Rows == 0, "a server crash lost the effect", "a server crash lost the record")
	case model.AttemptsCountClaims:
		next := slices.ContainsFunc(found.before, func(s model.KeyState) bool { return e.Answer.Attempts == s.Attempts+1 })
		return either(claimed && next, "the message had no attempts left (MaxAttempts)", "the number of attempts is wrong")
	case model.TakeoverAfterExpiry:
		if e.Kind == model.Deliver {
			return "no other delivery was running"
		}
		if !claimed && (rules.NoLease || rules.ReleasesAtOnce && slices.ContainsFunc(found.before, func(s model.KeyState) bool { return s.Released })) {
			return "the earlier claim was released"
		}
		return either(e.Kind.Claims() && !claimed, "the earlier lease was over", "the lease is longer than requested")
	case model.NoEarlySteal:
		return either(claimed && wasHeld, "the earlier lease was still running", "the lease is shorter than requested")
	case model.AtMostOneEffect:
		return repeatedEffect(e)
	case model.NoLostEffect:
		return "the effect was not written"
	case model.ForgottenAfterWindow:
		if e.Kind != model.Prune && rules.Retention == model.ByItself {
			return "the dedup window was over"
		}
		return either(e.Kind == model.Prune, "it had to remove an old DONE record", "a prune should have removed the record")
	case model.RememberedInWindow:
		return either(e.Answer.State == model.Done, "the dedup window starts at the completion", "the store forgot the record too early")
	case model.PruneOnlyOldDone:
		return either(e.Kind == model.Prune, "prune may remove only old DONE records", "a prune wrongly removed the record")
	case model.ExclusiveClaim:
		if claimed && len(found.before) > 0 && found.before[0].State == model.Done {
			return "another worker claimed and completed the message meanwhile"
		}
		return either(claimed, "another claim was live", "the store had granted two claims at once")
	case model.DoneStaysDone:
		return changedDone(found)
	case model.KeysIndependent:
		return "the answer belongs to another key, " + wording.ShortKey(*other)
	}
	return j.wrongAnswer(rules, found)
}

func repeatedEffect(e *model.Event) string {
	switch {
	case e.Rows > 1:
		return fmt.Sprintf("the effect was written %d times", e.Rows)
	case e.Rows == 1 && e.Answer.Outcome == model.NotApplied:
		return "the effect was written anyway"
	case e.Rows == 1:
		return "the message already had its effect"
	}
	return "an earlier call wrote the effect twice"
}

// changedDone returns why an answer is wrong for a message that was already DONE or DEAD.
func changedDone(found *violation) string {
	e := found.event
	was := func(is func(model.KeyState) bool) bool { return slices.ContainsFunc(found.before, is) }
	switch {
	case e.Granted() && was(func(s model.KeyState) bool { return s.State == model.Dead }):
		return "the message was already DEAD"
	case !e.Granted() && e.Answer.State == model.Done && was(func(s model.KeyState) bool { return s.HasResult }):
		return "the result differs from the stored one"
	}
	return "the message was already DONE"
}

// wrongAnswer returns why an answer is wrong that violates no specific invariant.
func (j *Judge) wrongAnswer(rules *model.Rules, found *violation) string {
	e := found.event
	completed := func(s model.KeyState) bool { return s.State == model.Done && s.Claim == e.Presented }
	current := func(s model.KeyState) bool { return s.State == model.Processing && s.Claim == e.Presented }
	switch {
	case e.Answer.Refusal == model.Fenced && slices.ContainsFunc(found.before, completed):
		return "a claim may repeat its own completion"
	case e.Answer.Refusal == model.Fenced && slices.ContainsFunc(found.before, current):
		return "its claim was the current one"
	case e.Answer.Outcome != model.OK:
		return "no fault explains the error"
	case !slices.Contains([]model.State{model.Absent, model.Processing, model.Done, model.Dead}, e.Answer.State):
		return fmt.Sprintf("%q is not a valid state (%s, %s, %s)", e.Answer.State, model.Processing, model.Done, model.Dead)
	case e.Fault != 0 && j.sequential.faults[e.Fault-1].Name == model.ContextCancelled:
		return "its context had ended, and the error is missing"
	case e.Fault != 0 && e.Kind != model.Deliver && losesReply(j.sequential.faults[e.Fault-1].Name) && fitsSecondRun(rules, found):
		if !e.Answer.Yes && e.Answer.Attempts == 0 && e.Answer.UpdatedAt == model.NoInstant {
			return "its reply was lost: a retry met its own write, or an error was answered as a duplicate"
		}
		return "its reply was lost, and only a second call could answer so"
	}
	return ""
}

// losesReply reports whether the server may have executed a request that this fault broke.
func losesReply(fault string) bool {
	return fault == "reply-lost" || fault == "half-reply" || fault == "connection-cut"
}

// fitsSecondRun reports whether the answer would be right if the same call had run once before, unanswered.
func fitsSecondRun(rules *model.Rules, found *violation) bool {
	second := *found.event
	second.Rows = min(second.Rows, 0) // the first run wrote the effect
	return len(found.before.Next(rules, withoutAnswer(found.event)).Next(rules, &second)) > 0
}

// withoutAnswer returns the call as if its answer was lost, so that any is possible.
func withoutAnswer(e *model.Event) *model.Event {
	o, asked := *e.Operation, *e
	o.Closed, o.Fault, o.Answer = o.Return, 1, model.Answer{Refusal: model.Failed}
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
