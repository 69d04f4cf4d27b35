package page

import (
	"strconv"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/history"
)

// timeline is what the script draws of a store. Moments are numbers that order the calls and their answers.
// Times are nanoseconds since the start.
type timeline struct {
	Messages []string    `json:"messages"`
	Calls    []call      `json:"calls"`
	Faults   []fault     `json:"faults,omitempty"`
	Records  []record    `json:"records,omitempty"`
	States   []state     `json:"states,omitempty"`
	Reasons  []reason    `json:"reasons"`
	Story    []int       `json:"story"` // the calls that show the violation
	effects  map[int]int // by message
}

// call is one call of a store.
type call struct {
	ID      int    `json:"id"`
	Worker  int    `json:"worker"` // 0: the server
	Kind    string `json:"kind"`
	Message int    `json:"message,omitempty"` // from 1; 0: the call concerns all messages
	Call    int64  `json:"call"`              // moments
	Return  int64  `json:"return,omitempty"`  // 0: never
	At      *int64 `json:"at,omitempty"`      // a time, if it is known
	Answer  string `json:"answer"`
	Outcome string `json:"outcome,omitempty"` // refused, unknown, or empty
	Until   int64  `json:"until,omitempty"`   // the end of the lease that the call got
	Claim   int    `json:"claim,omitempty"`   // the call that got the claim
	Effects int    `json:"effects,omitempty"` // found for this call
	Text    string `json:"text,omitempty"`    // its line in the history
}

// fault is something that was broken on purpose.
type fault struct {
	Name   string `json:"name"`
	Detail string `json:"detail,omitempty"`
	Worker int    `json:"worker,omitempty"` // 0: all
	From   int64  `json:"from"`
	To     int64  `json:"to,omitempty"` // 0: until the end
}

// record says what the contract has the record of a message be around a call. Before and After are places in timeline.States.
type record struct {
	Call    int `json:"call"`
	Message int `json:"message"`
	Before  int `json:"before"`
	After   int `json:"after"`
}

// state is a record in words, field by field.
type state struct {
	State    string `json:"state"`
	Claim    string `json:"claim,omitempty"`
	Attempts string `json:"attempts,omitempty"`
	Lease    string `json:"lease until,omitempty"`
	Done     string `json:"done at,omitempty"`
}

// reason marks the call that violated an invariant.
type reason struct {
	Call  int    `json:"call"`
	Note  string `json:"note"`            // a few words below the call
	Right string `json:"right,omitempty"` // the right answer
}

// newTimeline reads the history of a store in a report. It returns nil if there is none.
func newTimeline(r *checker.Report) (*timeline, error) {
	if r.History == "" {
		return nil, nil
	}
	h, err := history.Parse(r.History)
	if err != nil {
		return nil, err
	}
	t := ofHistory(h, r.Reasons)
	t.effects = map[int]int{}
	for _, c := range t.Calls {
		t.effects[c.Message] += c.Effects
	}
	t.Reasons = make([]reason, 0, len(r.Reasons)) // the script wants a list also if nothing is wrong
	for i := range r.Reasons {
		w := &r.Reasons[i]
		note := w.Wrong
		if n := w.WrongOperation; n > 0 && n <= len(t.Calls) && t.Calls[n-1].Outcome != "unknown" {
			note += duty(w)
		}
		t.Reasons = append(t.Reasons, reason{Call: w.WrongOperation, Note: note, Right: quotedText().ReplaceAllStringFunc(w.Right, requote)})
	}
	return t, nil
}

// duty says what the store had to decide, if its decision was wrong.
func duty(w *checker.Reason) string {
	switch {
	case w.Right == "" || len(w.Fields) > 0:
		return ""
	case strings.HasPrefix(w.Right, "ok claimed"):
		return ": it had to be granted"
	case strings.HasPrefix(w.Right, "ok not-claimed"), strings.HasPrefix(w.Right, "not-applied"):
		return ": it had to be refused"
	case w.Right == "ok":
		return ": it had to be accepted"
	}
	return ""
}

// visible is readable for a text that nobody compares byte for byte, so that a backslash can stay one.
func visible(s string) string { return strings.ReplaceAll(readable(s), `\\`, `\`) }

// readable shows what does not print, such as a character that turns the direction of the text. It leaves other letters as
// they are.
func readable(s string) string {
	q := strconv.Quote(s)
	return strings.ReplaceAll(q[1:len(q)-1], `\"`, `"`)
}
