package tell

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file has the words for what happened to messages. The text of a failure and its page use the same ones.

// Events says in a few words what each event of a log is. An event without a text says nothing that a reader needs.
func Events(l *deliverylog.Log) []messagelog.Step {
	told := tellEach(l)
	if l.Has(deliverylog.JobBegins) {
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
func tellEach(l *deliverylog.Log) []messagelog.Step {
	type delivery struct{ message, number int }
	hasCommitted := map[delivery]bool{}
	isMoreThanCheck := map[delivery]bool{}
	for _, e := range l.Events {
		of := delivery{e.Message, e.Delivery}
		if e.What == deliverylog.CommittedEffect {
			hasCommitted[of] = true
		}
		if !fitsCheck(&e) {
			isMoreThanCheck[of] = true
		}
	}
	words := wordsOf(l)
	isOfMiddleware := l.Has(deliverylog.OfMiddleware)
	told := messagelog.Steps(l)
	for i, e := range l.Events {
		of := delivery{e.Message, e.Delivery}
		isKeptWrite := e.What == deliverylog.EffectWritten && hasCommitted[of]
		told[i].Text = tell(&e, words)
		told[i].IsCheck = !isMoreThanCheck[of]
		told[i].IsEffect = e.What == deliverylog.EffectApplied || e.What == deliverylog.KeyedEffect || isKeptWrite
		if e.Status > 0 {
			tellStatus(&told[i], isOfMiddleware)
		}
	}
	return told
}

// fitsCheck reports whether an event is usual in the duplicate with which the kit checks a finished message.
func fitsCheck(e *deliverylog.Event) bool {
	switch e.What {
	case deliverylog.OfKind, deliverylog.Acknowledged, deliverylog.Statement, deliverylog.ResultMatches, deliverylog.StatusWritten, deliverylog.OfMiddleware:
		return true
	}
	if isResultOfWork(e) {
		return true
	}
	return e.What == deliverylog.Delivered && e.Detail == deliverylog.AsCheck
}

func isResultOfWork(e *deliverylog.Event) bool {
	return e.What == deliverylog.WrapperReturned && strings.HasPrefix(e.Detail, deliverylog.ResultOfDelivery)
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
func nameMessages(l *deliverylog.Log, told []messagelog.Step) {
	all := messagelog.Read(l)
	hasKinds := l.Has(deliverylog.OfKind)
	if len(all) <= 1 && !hasKinds {
		return
	}
	for i := range told {
		e := &told[i]
		if e.What != deliverylog.Delivered && e.What != deliverylog.JobBegins {
			continue
		}
		name := "message " + wording.MessageName(e.Message)
		if kind := all[e.Message-1].Kind; kind != "" {
			name = strconv.Quote(kind)
		}
		if e.What == deliverylog.JobBegins && hasKinds { // its requests may only name the thing that all events share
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
		if e.What != deliverylog.JobBegins && !isIdleRequest {
			hasWorked[messagelog.DeliveryOfEvent(e)] = true
		}
	}
	for i := range told {
		if e := &told[i]; e.What == deliverylog.JobBegins && !hasWorked[messagelog.DeliveryOfEvent(e)] {
			e.Text = "in the background"
		}
	}
}

// tellOffsets names the messages of a loop by their offsets, and marks each commit that lost one.
func tellOffsets(l *deliverylog.Log, told []messagelog.Step) {
	call, lines := TermsOf(l), map[int][]int{} // by message
	for i := range told {
		lines[told[i].Message] = append(lines[told[i].Message], i)
	}
	for _, m := range messagelog.Read(l) {
		first, _ := m.First(deliverylog.Published)
		passed, isPassed := m.Last(deliverylog.EndsPassed)
		commit, found := m.Passing(passed.Partition, passed.Offset)
		isLost := isPassed && found && !m.Aside
		for _, i := range lines[m.Number] {
			e := &told[i]
			switch {
			case e.What == deliverylog.Delivered && !m.HasCopies(): // else nobody knows which copy it is
				e.Partition, e.Offset = first.Partition, first.Offset
				e.Text = fmt.Sprintf("begins its work on %s %d", call.Offset, first.Offset) // the kit does not see it arrive
			case e.What == deliverylog.Delivered:
				e.Text = "begins its work on the message"
			case isLost && e.Event == commit:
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

func tell(e *deliverylog.Event, words map[deliverylog.Step]string) string {
	if e.Detail == deliverylog.EndOfTest { // no crash of the plan
		return "is stopped by the kit"
	}
	text := words[e.What]
	if e.What.HasOffset() {
		text = fmt.Sprintf(text, e.Offset)
	}
	switch {
	case e.What == deliverylog.Statement:
		return wording.Printable(e.Detail)
	case isResultOfWork(e):
		return ""
	case e.Detail == deliverylog.ResponseOfEffect:
		return "the effect returns an error all the same"
	case text == "" || e.Detail == "" || e.What == deliverylog.Published:
	case e.What == deliverylog.OffsetCommitted && strings.HasSuffix(text, "acknowledged"):
		text = strings.TrimSuffix(text, "acknowledged") + "ended by " + wording.Short(wording.Escaped(e.Detail))
	case e.What == deliverylog.EffectFails && messagelog.HTTPRequest.MatchString(e.Detail):
		text = "the provider answers with an error status: " + wording.Short(wording.Escaped(e.Detail))
	case e.What == deliverylog.StandsAfter && strings.HasPrefix(e.Detail, deliverylog.AfterReply):
		text = "stands still " + wording.Short(wording.Escaped(e.Detail))
	case e.What == deliverylog.Delivered, e.What == deliverylog.ReusedKey:
		text += " " + e.Detail
	default:
		text += ": " + wording.Short(strings.ReplaceAll(wording.Escaped(e.Detail), `\"`, `"`))
	}
	return text
}

// wordsOf says in a few words what each step is.
func wordsOf(l *deliverylog.Log) map[deliverylog.Step]string {
	words := map[deliverylog.Step]string{
		deliverylog.Delivered:       "receives the message",
		deliverylog.StandsBefore:    "stands still before the effect",
		deliverylog.StandsAfter:     "stands still after the effect",
		deliverylog.LateRequest:     "its request is on the way",
		deliverylog.Continues:       "goes on",
		deliverylog.EffectFails:     "the effect fails: nothing was done",
		deliverylog.EffectApplied:   "THE EFFECT HAPPENS",
		deliverylog.EffectWritten:   "writes the effect in its transaction",
		deliverylog.MessageAside:    "puts the message aside",
		deliverylog.Acknowledged:    "returns nil: acknowledged",
		deliverylog.HandlerError:    "returns an error",
		deliverylog.WorkerCrashed:   "CRASHES",
		deliverylog.ContextEnded:    "its context ends: shutdown",
		deliverylog.LostRequest:     "a request is lost",
		deliverylog.LostReply:       "a reply is lost",
		deliverylog.LostLastReply:   "the last reply is lost",
		deliverylog.DeliveryIsStuck: "does not return",
		deliverylog.PoolExhausted:   "waits, and each connection of its pool is in use",
		deliverylog.GivenUp:         "<- the kit delivers it no more",

		deliverylog.JobBegins:        "in the background, a job for the message",
		deliverylog.Unacknowledged:   "no acknowledgement",
		deliverylog.WaitsForLock:     "waits for a lock",
		deliverylog.TimePasses:       "time passes",
		deliverylog.ReconnectOverdue: "has not used its store again after",
		deliverylog.StatusWritten:    "writes the status",
		deliverylog.WrapperReturned:  "its result",
		deliverylog.WindowOver:       "the dedup window is over",
		deliverylog.ServerError:      "the server fails the request",
		deliverylog.Retried:          "the request was sent again, and got a reply",
		deliverylog.NetworkBroken:    "its network breaks",
		deliverylog.EffectPanics:     "the effect panics",
		deliverylog.ServerCrashed:    "THE SERVER CRASHES",
		deliverylog.ServerLostData:   "the server has lost data",
		deliverylog.KeyedEffect:      "THE EFFECT HAPPENS under a new key",
		deliverylog.CallRefused:      "the provider refuses a call that seems to be its own",
		deliverylog.EffectReplayed:   "the provider knows the key",
	}
	maps.Copy(words, loopWords(l))
	if l.Has(deliverylog.OfMiddleware) {
		maps.Copy(words, middlewareWords())
	}
	if l.Has(deliverylog.TimesOut) { // such a plan has no other fault of these kinds
		words[deliverylog.ContextEnded] = "its context ends: the deadline has passed"
		words[deliverylog.LostRequest] = "a request times out before the server has it"
		words[deliverylog.LostReply] = "a request times out after the server has it"
		words[deliverylog.LostLastReply] = words[deliverylog.LostReply]
	}
	if l.Has(deliverylog.InLoop) {
		words[deliverylog.Acknowledged] = "acknowledges the message"
		words[deliverylog.HandlerError] = "leaves the message"
	}
	return words
}
