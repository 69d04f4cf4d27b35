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
	type delivery struct{ message, number int }
	words, told := wordsOf(l), make([]messagelog.Step, len(l.Events))
	committed, changes := map[delivery]bool{}, map[delivery]bool{}
	for _, e := range l.Events {
		committed[delivery{e.Message, e.Delivery}] = committed[delivery{e.Message, e.Delivery}] || e.What == model.CommittedEffect
		if e.What != model.OfKind && e.What != model.Acknowledged && e.What != model.Statement && e.What != model.ResultMatches && e.What != model.StatusWritten && (e.What != model.Delivered || e.Detail != model.AsCheck) {
			changes[delivery{e.Message, e.Delivery}] = true
		}
	}
	for i, e := range l.Events {
		of := delivery{e.Message, e.Delivery}
		told[i] = messagelog.Step{
			DeliveryEvent: e, Text: tell(&e, words), IsCheck: !changes[of],
			IsEffect: e.What == model.EffectApplied || e.What == model.KeyedEffect || e.What == model.EffectWritten && committed[of],
		}
		if e.Status > 0 {
			tellStatus(&told[i])
		}
	}
	hasJobs, hasKinds := l.Has(model.JobBegins), l.Has(model.OfKind)
	for i := 1; i < len(told) && hasJobs; i++ { // a fault of a worker is logged for its delivery and for each of its jobs
		if e, before := &told[i], &told[i-1]; e.What.IsFault() && e.What == before.What && e.Worker == before.Worker && e.Detail == before.Detail {
			e.Text = ""
		}
	}
	tellTransactions(told)
	tellIdleJobs(told)
	if nameConnections(told); l.OfRelay() {
		tellRelay(told)
	} else if l.OfLoop() {
		tellOffsets(l, told)
	} else if all := messagelog.Read(l); len(all) > 1 || hasKinds {
		for i := range told {
			if e := &told[i]; e.What == model.Delivered || e.What == model.JobBegins {
				name := "message " + wording.MessageName(e.Message)
				if kind := all[e.Message-1].Kind; kind != "" {
					name = strconv.Quote(kind)
				}
				if e.What == model.JobBegins && hasKinds { // its requests may only name the thing that all events share
					name = "one of the events"
				}
				e.Text = strings.Replace(e.Text, "the message", name, 1)
			}
		}
	}
	return told
}

// tellIdleJobs rewords the jobs that have only sent requests without a result. The log takes each unusual request of a worker for a
// job, also one that sets up its queue.
func tellIdleJobs(told []messagelog.Step) {
	hasWorked := map[messagelog.DeliveryID]bool{}
	for i := range told {
		e := &told[i]
		isIdle := e.What == model.JobBegins || (e.IsRequest() && (e.FoundNothing() || e.ControlsTransaction()))
		if !isIdle {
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
		last, _ := m.Last(model.Published)
		passed, isPassed := m.Last(model.EndsPassed)
		commit, found := m.Passing(passed.Partition, passed.Offset)
		for _, i := range lines[m.Number] {
			e := &told[i]
			switch {
			case e.What == model.Delivered && first == last: // else nobody knows which copy it is
				e.Partition, e.Offset = first.Partition, first.Offset
				e.Text = fmt.Sprintf("receives %s %d", call.Offset, first.Offset)
			case isPassed && found && !m.Aside && e.DeliveryEvent == commit:
				if e.IsWrong = true; m.Result != nil && m.ProgressAt(commit) == messagelog.AtWork {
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
	case text == "" || e.Detail == "" || e.What == model.Published:
	case e.What == model.OffsetCommitted && strings.HasSuffix(text, "acknowledged"):
		text = strings.TrimSuffix(text, "acknowledged") + "ended by " + wording.Short(wording.Escaped(e.Detail))
	case e.What == model.EffectFails && messagelog.HTTPRequest.MatchString(e.Detail):
		text = "the provider answers with an error status: " + wording.Short(wording.Escaped(e.Detail))
	case e.What == model.Delivered:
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
		model.GivenUp:         "<- the kit delivers it no more",

		model.JobBegins:      "in the background, a job for the message",
		model.WaitsForLock:   "waits for a lock",
		model.TimePasses:     "time passes",
		model.StatusWritten:  "writes the status",
		model.WindowOver:     "the dedup window is over",
		model.ServerError:    "the server fails the request",
		model.Retried:        "the request was sent again, and got a reply",
		model.NetworkBroken:  "its network breaks",
		model.EffectPanics:   "the effect panics",
		model.ServerCrashed:  "THE SERVER CRASHES",
		model.ServerLostData: "the server has lost data",
		model.KeyedEffect:    "THE EFFECT HAPPENS under a new key",
		model.CallRefused:    "the provider refuses a call that seems to be its own",
		model.EffectReplayed: "the provider knows the key",
	}
	if maps.Copy(words, loopWords(l)); l.Has(model.InLoop) {
		words[model.Acknowledged], words[model.HandlerError] = "acknowledges the message", "leaves the message"
	}
	return words
}
