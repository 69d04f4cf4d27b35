package page

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// searchTime limits how long the page looks for the order of overlapping calls. Without an order it shows no records.
const searchTime = 200 * time.Millisecond

// ofHistory draws the calls of a store.
func ofHistory(h *history.History, reasons []checker.Reason) *timeline {
	t := &timeline{}
	numbers := map[model.Key]int{}
	for _, f := range h.Faults {
		t.Faults = append(t.Faults, fault{readable(f.Name), readable(f.Detail), f.Worker, f.From, f.To})
	}
	quoted := quotedText()
	events := spec.EventsOf(h)
	for i := range events {
		e := &events[i]
		c := call{
			ID: e.ID, Worker: e.Worker, Kind: string(e.Kind), Call: e.Call, Return: e.Return, At: timeOf(h, e.Operation), Claim: e.Claim, Effects: max(e.Rows, 0),
			Text: quoted.ReplaceAllStringFunc(h.PrintOperation(e.Operation), requote),
		}
		c.Answer, c.Outcome = answer(h, e.Operation)
		if e.Unseen {
			c.Answer += ", reply lost"
		}
		if e.Granted() && e.Answer.LeaseUntil != model.NoInstant {
			c.Until = int64(shownTime(h, h.Offset(e.Answer.LeaseUntil)))
		}
		if e.Kind.Keyed() {
			if numbers[e.Key] == 0 {
				t.Messages = append(t.Messages, readable(e.Key.ID))
				numbers[e.Key] = len(t.Messages)
			}
			c.Message = numbers[e.Key]
		}
		t.Calls = append(t.Calls, c)
	}
	t.addRecords(h, numbers)
	t.Story = storyOf(h, reasons)
	return t
}

// quotedText finds the quoted texts in a line of a history.
func quotedText() *regexp.Regexp { return regexp.MustCompile(`"(?:[^"\\]|\\.)*"`) }

// requote writes a quoted text again, with letters of all languages.
func requote(s string) string {
	text, err := strconv.Unquote(s)
	if err != nil {
		return s
	}
	return strconv.Quote(text)
}

// timeOf returns when an operation was called, by the clock that decides about leases.
func timeOf(h *history.History, o *history.Operation) *int64 {
	at := cmp.Or(o.Now, o.CalledAt)
	if at == model.NoInstant {
		return nil
	}
	return new(int64(shownTime(h, h.Offset(at))))
}

// answer returns the answer in a few words, and whether the call was refused or its outcome is unknown.
func answer(h *history.History, o *history.Operation) (words, outcome string) {
	a := &o.Answer
	switch {
	case o.Kind == model.ServerCrash:
		return "and restart", ""
	case o.Return == 0:
		return "no answer", "unknown"
	case a.Outcome == model.Unknown:
		return cmp.Or(string(a.Refusal), "unknown"), "unknown"
	case a.Outcome == model.NotApplied:
		return string(a.Refusal), "refused"
	case o.Granted() && a.Attempts > 1:
		return fmt.Sprintf("claimed, attempt %d", a.Attempts), ""
	case o.Kind == model.Prune:
		return fmt.Sprintf("%d removed", a.Count), ""
	case o.Kind == model.Deliver:
		return a.DeliveryResult.String(), ""
	case o.Kind.Claims() && !a.Yes && a.State != model.Absent:
		return "not claimed: " + readable(string(a.State)), "refused"
	}
	words = "ok"
	if printed := strings.Fields(h.PrintAnswer(o)); len(printed) > 1 && !strings.Contains(printed[1], "=") && printed[1] != history.UnseenAnswer {
		words = strings.ReplaceAll(printed[1], "-", " ") // the word for the bool that the method returned
		if !a.Yes {
			outcome = "refused"
		}
	}
	return words, outcome
}

// addRecords follows the records, so that each call shows what its record was.
func (t *timeline) addRecords(h *history.History, numbers map[model.Key]int) {
	judge := stores.Judge{Timeout: searchTime}
	places := map[state]int{}
	place := func(p spec.Possible) int {
		s := inWords(h, p)
		at, known := places[s]
		if !known {
			at = len(t.States)
			places[s] = at
			t.States = append(t.States, s)
		}
		return at
	}
	for _, s := range judge.FollowRecords(h) {
		t.Records = append(t.Records, record{s.Operation, numbers[s.Key], place(s.Before), place(s.After)})
	}
}

// inWords describes a record. If several states are possible, each field lists what it can be.
func inWords(h *history.History, p spec.Possible) state {
	field := func(of func(spec.KeyState) string) string {
		var all []string
		for _, s := range p {
			if text := of(s); text != "" && !slices.Contains(all, text) {
				all = append(all, text)
			}
		}
		return strings.Join(all, " or ")
	}
	return state{
		State: field(func(s spec.KeyState) string { return cmp.Or(string(s.State), "absent") }),
		Claim: field(func(s spec.KeyState) string {
			if s.Claim == 0 {
				return ""
			}
			return fmt.Sprintf("#%d", s.Claim)
		}),
		Attempts: field(func(s spec.KeyState) string {
			if s.Attempts == 0 || h.Contract.WithDefaults().NoAttempts {
				return ""
			}
			return strconv.Itoa(s.Attempts)
		}),
		Lease: field(func(s spec.KeyState) string { return shownSpan(h, s.LeaseUntil(h)) }),
		Done:  field(func(s spec.KeyState) string { return shownSpan(h, s.DoneAt(h)) }),
	}
}

// storyOf lists the calls that show the first violation: those that the report names, and all others for the same message.
func storyOf(h *history.History, reasons []checker.Reason) []int {
	if len(reasons) == 0 {
		return nil
	}
	var story []int
	wrong := reasons[0].WrongOperation
	for i := range h.Operations {
		o := &h.Operations[i]
		same := wrong > 0 && wrong <= len(h.Operations) && o.Kind.Keyed() && o.Key == h.Operations[wrong-1].Key
		if same || slices.Contains(reasons[0].Operations, o.ID) {
			story = append(story, o.ID)
		}
	}
	return story
}
