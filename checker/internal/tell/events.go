package tell

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// This file has the words for what happened to messages. The text of a failure and its page use the same ones.

// Events says in a few words what each event of a log is. An event without a text says nothing that a reader needs.
func Events(l *model.DeliveryLog) []messagelog.Step {
	told := tellEach(l)
	if l.Has(model.JobBegins) {
		dropRepeatedFaults(told)
	}
	tellIdleJobs(told)
	nameConnections(told)
	switch {
	case l.OfRelay():
		tellRelay(told)
	case l.OfLoop():
		tellOffsets(l, told)
	default:
		nameMessages(l, told)
	}
	return told
}

// tellEach words each event by itself.
func tellEach(l *model.DeliveryLog) []messagelog.Step {
	type delivery struct{ message, number int }
	hasCommitted := map[delivery]bool{}
	isMoreThanCheck := map[delivery]bool{}
	for _, e := range l.Events {
		of := delivery{e.Message, e.Delivery}
		if e.What == model.CommittedEffect {
			hasCommitted[of] = true
		}
		if !fitsCheck(&e) {
			isMoreThanCheck[of] = true
		}
	}
	words := wordsOf(l)
	isOfMiddleware := l.Has(model.OfMiddleware)
	told := messagelog.Steps(l)
	for i, e := range l.Events {
		of := delivery{e.Message, e.Delivery}
		isKeptWrite := e.What == model.EffectWritten && hasCommitted[of]
		told[i].Text = tell(&e, words)
		told[i].IsCheck = !isMoreThanCheck[of]
		told[i].IsEffect = e.What == model.EffectApplied || e.What == model.KeyedEffect || isKeptWrite
		if e.Status > 0 {
			tellStatus(&told[i], isOfMiddleware)
		}
	}
	return told
}

// fitsCheck reports whether an event is usual in the duplicate with which the kit checks a finished message.
func fitsCheck(e *model.DeliveryEvent) bool {
	switch e.What {
	case model.OfKind, model.Acknowledged, model.Statement, model.ResultMatches, model.StatusWritten, model.OfMiddleware:
		return true
	}
	if isResultOfWork(e) {
		return true
	}
	return e.What == model.Delivered && e.Detail == model.AsCheck
}

func isResultOfWork(e *model.DeliveryEvent) bool {
	return e.What == model.WrapperReturned && strings.HasPrefix(e.Detail, model.ResultOfDelivery)
}

// dropRepeatedFaults tells a worker's fault once. The log has it for the worker's delivery, and for each of its jobs.
func dropRepeatedFaults(told []messagelog.Step) {
	for i := 1; i < len(told); i++ {
		e, before := &told[i], &told[i-1]
		isSame := e.What == before.What && e.Worker == before.Worker && e.Detail == before.Detail
		if isSame && e.What.IsFault() {
			e.Text = ""
		}
	}
}

// nameMessages says which message a handler or a job receives, if there are several.
func nameMessages(l *model.DeliveryLog, told []messagelog.Step) {
	all := messagelog.Read(l)
	hasKinds := l.Has(model.OfKind)
	if len(all) <= 1 && !hasKinds {
		return
	}
	for i := range told {
		e := &told[i]
		if e.What != model.Delivered && e.What != model.JobBegins {
			continue
		}
		name := "message " + wording.MessageName(e.Message)
		if kind := all[e.Message-1].Kind; kind != "" {
			name = strconv.Quote(kind)
		}
		if e.What == model.JobBegins && hasKinds { // its requests may only name the thing that all events share
			name = "one of the events"
		}
		e.Text = strings.Replace(e.Text, "the message", name, 1)
		e.Text = strings.Replace(e.Text, "the request", "request "+wording.MessageName(e.Message), 1)
	}
}

// tellIdleJobs rewords the jobs that have only sent requests without a result. The log takes each unusual request of a worker for a
// job, also one that sets up its queue.
func tellIdleJobs(told []messagelog.Step) {
	hasWorked := map[messagelog.DeliveryID]bool{}
	for i := range told {
		e := &told[i]
		isIdleRequest := e.IsRequest() && (e.FoundNothing() || e.ControlsTransaction())
		if e.What != model.JobBegins && !isIdleRequest {
			hasWorked[messagelog.DeliveryOfEvent(e)] = true
		}
	}
	for i := range told {
		if e := &told[i]; e.What == model.JobBegins && !hasWorked[messagelog.DeliveryOfEvent(e)] {
			e.Text = "in the background"
		}
	}
}

// tellOffsets names the messages of a loop by their offsets, and marks each commit that lost one.
func tellOffsets(l *model.DeliveryLog, told []messagelog.Step) {
	call, lines := TermsOf(l), map[int][]int{} // by message
	for i := range told {
		lines[told[i].Message] = append(lines[told[i].Message], i)
	}
	for _, m := range messagelog.Read(l) {
		first, _ := m.First(model.Published)
		passed, isPassed := m.Last(model.EndsPassed)
		commit, found := m.Passing(passed.Partition, passed.Offset)
		isLost := isPassed && found && !m.Aside
		for _, i := range lines[m.Number] {
			e := &told[i]
			switch {
			case e.What == model.Delivered && !m.HasCopies(): // else nobody knows which copy it is
				e.Partition, e.Offset = first.Partition, first.Offset
				e.Text = fmt.Sprintf("begins its work on %s %d", call.Offset, first.Offset) // the kit does not see it arrive
			case e.What == model.Delivered:
				e.Text = "begins its work on the message"
			case isLost && e.DeliveryEvent == commit:
				e.IsWrong = true
				if m.Result != nil && m.ProgressAt(commit) == messagelog.AtWork {
					continue // the log does not show when watched work is done
				}
				if did := m.ProgressAt(commit).Words(); commit.Offset == passed.Offset {
					e.Text += " (it " + did + ")"
				} else {
					e.Text += fmt.Sprintf(": this passes %s %d, which %s", call.Offset, passed.Offset, did)
				}
			}
		}
	}
}

func tell(e *model.DeliveryEvent, words map[model.DeliveryStep]string) string {
	if e.Detail == model.EndOfTest { // no crash of the plan
		return "is stopped: end of the test"
	}
	text := words[e.What]
	if e.What.HasOffset() {
		text = fmt.Sprintf(text, e.Offset)
	}
	switch {
	case e.What == model.Statement:
		return wording.Printable(e.Detail)
	case isResultOfWork(e):
		return ""
	case e.Detail == model.ResponseOfEffect:
		return "the effect returns an error all the same"
	case text == "" || e.Detail == "" || e.What == model.Published:
	case e.What == model.OffsetCommitted && strings.HasSuffix(text, "acknowledged"):
		text = strings.TrimSuffix(text, "acknowledged") + "ended by " + wording.Short(wording.Escaped(e.Detail))
	case e.What == model.EffectFails && messagelog.HTTPRequest.MatchString(e.Detail):
		text = "the provider answers with an error status: " + wording.Short(wording.Escaped(e.Detail))
	case e.What == model.StandsAfter && strings.HasPrefix(e.Detail, model.AfterReply):
		text = "stands still " + wording.Short(wording.Escaped(e.Detail))
	case e.What == model.Delivered, e.What == model.ReusedKey:
		text += " " + e.Detail
	default:
		text += ": " + wording.Short(strings.ReplaceAll(wording.Escaped(e.Detail), `\"`, `"`))
	}
	return text
}

// wordsOf says in a few words what each step is.
func wordsOf(l *model.DeliveryLog) map[model.DeliveryStep]string {
	words := map[model.DeliveryStep]string{
		model.Delivered:       "receives the message",
		model.StandsBefore:    "stands still before the effect",
		model.StandsAfter:     "stands still after the effect",
		model.LateRequest:     "its request is on the way",
		model.Continues:       "goes on",
		model.EffectFails:     "the effect fails: nothing was done",
		model.EffectApplied:   "THE EFFECT HAPPENS",
		model.EffectWritten:   "writes the effect in its transaction",
		model.MessageAside:    "puts the message aside",
		model.Acknowledged:    "returns nil: acknowledged",
		model.HandlerError:    "returns an error",
		model.WorkerCrashed:   "CRASHES",
		model.ContextEnded:    "its context ends: shutdown",
		model.LostRequest:     "a request is lost",
		model.LostReply:       "a reply is lost",
		model.LostLastReply:   "the last reply is lost",
		model.DeliveryIsStuck: "does not return",
		model.PoolExhausted:   "waits, and each connection of its pool is in use",
		model.GivenUp:         "<- the kit delivers it no more",

		model.JobBegins:        "in the background, a job for the message",
		model.Unacknowledged:   "no acknowledgement",
		model.WaitsForLock:     "waits for a lock",
		model.TimePasses:       "time passes",
		model.ReconnectOverdue: "has not used its store again after",
		model.StatusWritten:    "writes the status",
		model.WrapperReturned:  "its result",
		model.WindowOver:       "the dedup window is over",
		model.ServerError:      "the server fails the request",
		model.Retried:          "the request was sent again, and got a reply",
		model.NetworkBroken:    "its network breaks",
		model.EffectPanics:     "the effect panics",
		model.ServerCrashed:    "THE SERVER CRASHES",
		model.ServerLostData:   "the server has lost data",
		model.KeyedEffect:      "THE EFFECT HAPPENS under a new key",
		model.CallRefused:      "the provider refuses a call that seems to be its own",
		model.EffectReplayed:   "the provider knows the key",
	}
	maps.Copy(words, loopWords(l))
	if l.Has(model.OfMiddleware) {
		maps.Copy(words, middlewareWords())
	}
	if l.Has(model.TimesOut) { // such a plan has no other fault of these kinds
		words[model.ContextEnded] = "its context ends: the deadline has passed"
		words[model.LostRequest] = "a request times out before the server has it"
		words[model.LostReply] = "a request times out after the server has it"
		words[model.LostLastReply] = words[model.LostReply]
	}
	if l.Has(model.InLoop) {
		words[model.Acknowledged] = "acknowledges the message"
		words[model.HandlerError] = "leaves the message"
	}
	return words
}
