package deliverylog

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model/internal/lineparser"
	"github.com/effectonce/effectonce/model/textfile"
)

// deliveryLogHeader is the first line of a printed [Log].
const deliveryLogHeader = "effectonce deliveries 1"

// IsLog reports whether a text is a printed [Log], and not a [history.History].
func IsLog(text string) bool {
	for _, line := range textfile.Lines(text) {
		return line == deliveryLogHeader
	}
	return false
}

// Print writes the log as text, one event on each line.
func (l *Log) Print() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\nhandler %+q\nscene %+q\nadvice %+q\nseed %d\nlease %v\n", deliveryLogHeader, l.Handler, l.Scene, l.Advice, l.Seed, l.Lease)
	for _, e := range l.Events {
		b.WriteString(e.line() + "\n")
	}
	fmt.Fprintf(&b, "end %d\n", len(l.Events))
	return b.String()
}

func (e *Event) line() string {
	line := fmt.Sprintf("%v m%d delivery=%d w%d %s", e.At, e.Message, e.Delivery, e.Worker, e.What)
	if e.What.HasOffset() {
		line += fmt.Sprintf(" %d/%d", e.Partition, e.Offset)
	}
	if e.Connection > 0 {
		line += fmt.Sprintf(" connection=%d", e.Connection)
	}
	if e.Transaction > 0 {
		line += fmt.Sprintf(" transaction=%d", e.Transaction)
	}
	if e.Writes != "" {
		line += " writes=" + string(e.Writes)
	}
	if e.Status > 0 {
		line += fmt.Sprintf(" status=%d", e.Status)
	}
	if e.IsUnowned {
		line += " " + unknownOwner
	}
	if e.Source != "" {
		line += fmt.Sprintf(" source=%+q", e.Source)
	}
	if e.Detail != "" {
		line += fmt.Sprintf(" %+q", e.Detail)
	}
	return line
}

// Parse reads a log as Print writes it, in any spelling that package textfile accepts. It refuses a text that is
// truncated or impossible, and names the line.
func Parse(text string) (*Log, error) {
	l, p := &Log{}, &lineparser.Parser{}
	head := []struct {
		verb string
		set  func(string) error
	}{
		{"handler", lineparser.Quoted(&l.Handler)}, {"scene", lineparser.Quoted(&l.Scene)}, {"advice", lineparser.Quoted(&l.Advice)},
		{"seed", lineparser.Unsigned(&l.Seed)}, {"lease", lineparser.Parsed(&l.Lease, time.ParseDuration)},
	}
	var lines []int // of the events
	err := p.Parse(text, deliveryLogHeader, func() error {
		first, _ := p.Next()
		switch {
		case len(head) > 0 && first != head[0].verb:
			return fmt.Errorf("want the line %q, not %q", head[0].verb, first)
		case len(head) > 0:
			set := head[0].set
			head = head[1:]
			return p.Word(set)
		case first == "end":
			return p.End(len(l.Events), "events")
		}
		e, err := parseEvent(p, first)
		l.Events, lines = append(l.Events, e), append(lines, p.Number)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("model: delivery log: %w", err)
	}
	if err := l.Validate(); err != nil {
		wrong := sort.Search(len(lines)-1, func(i int) bool { return (&Log{Events: l.Events[:i+1]}).Validate() != nil })
		return nil, &textfile.LineError{Line: lines[wrong], Err: textfile.Shorten(err)}
	}
	return l, nil
}

// parseEvent reads the words after an event's time.
func parseEvent(p *lineparser.Parser, at string) (e Event, err error) {
	if e.At, err = time.ParseDuration(at); err != nil {
		return e, err
	}
	err = p.Word(lineparser.Numbered("m", &e.Message, lineparser.MaxMessage), lineparser.Numbered("delivery=", &e.Delivery, math.MaxInt32), lineparser.Numbered("w", &e.Worker, lineparser.MaxWorker), e.setStep)
	if err == nil && e.What.HasOffset() {
		err = p.Word(e.setPlace)
	}
	if err == nil && strings.HasPrefix(strings.TrimSpace(p.Rest), "connection=") {
		err = p.Word(lineparser.Numbered("connection=", &e.Connection, math.MaxInt32))
	}
	if err == nil && strings.HasPrefix(strings.TrimSpace(p.Rest), "transaction=") {
		err = p.Word(lineparser.Numbered("transaction=", &e.Transaction, math.MaxInt32))
	}
	if err == nil && strings.HasPrefix(strings.TrimSpace(p.Rest), "writes=") {
		err = p.Word(e.setWrites)
	}
	if err == nil && strings.HasPrefix(strings.TrimSpace(p.Rest), "status=") {
		err = p.Word(e.setStatus)
	}
	if err == nil && strings.HasPrefix(strings.TrimSpace(p.Rest), "owner=") {
		err = p.Word(e.setUnowned)
	}
	if err == nil && strings.HasPrefix(strings.TrimSpace(p.Rest), "source=") {
		err = p.Word(e.setSource)
	}
	if err == nil && p.Rest != "" {
		err = p.Word(lineparser.Quoted(&e.Detail))
	}
	return e, err
}

func (e *Event) setStep(word string) error {
	e.What = Step(word)
	ofDelivery := []Step{Acknowledged, HandlerError, LostRequest, LostReply, EffectApplied, CommittedEffect}
	switch {
	case !slices.Contains(deliverySteps(), e.What):
		return fmt.Errorf("unknown event %q", word)
	case e.What == Published && e.Message == 0:
		return fmt.Errorf("the event %s needs a message, from 1", word)
	case slices.Contains(ofDelivery, e.What) && e.Message > 0 && e.Delivery == 0:
		return fmt.Errorf("the event %s needs a delivery, from 1", word)
	}
	return nil
}

func (e *Event) setWrites(word string) error {
	if e.Writes = Writes(strings.TrimPrefix(word, "writes=")); e.Writes != Kept && e.Writes != RolledBack {
		return fmt.Errorf("want writes=%s or writes=%s, not %q", Kept, RolledBack, word)
	}
	return nil
}

func (e *Event) setStatus(word string) error {
	if e.What != Acknowledged && e.What != HandlerError {
		return fmt.Errorf("the event %s has no status", e.What)
	}
	if lineparser.Integer(&e.Status)(strings.TrimPrefix(word, "status=")) != nil || e.Status < 100 || e.Status > 999 {
		return fmt.Errorf("want an HTTP status, such as status=200, not %q", word)
	}
	return nil
}

const unknownOwner = "owner=unknown"

func (e *Event) setUnowned(word string) error {
	if word != unknownOwner {
		return fmt.Errorf("want %s, not %q", unknownOwner, word)
	}
	e.IsUnowned = true
	return nil
}

func (e *Event) setSource(word string) error {
	return lineparser.Quoted(&e.Source)(strings.TrimPrefix(word, "source="))
}

func (e *Event) setPlace(word string) error {
	partition, offset, _ := strings.Cut(word, "/")
	if lineparser.Integer(&e.Partition)(partition) != nil || lineparser.Moment(&e.Offset)(offset) != nil {
		return fmt.Errorf("%q is not a partition and an offset, such as 0/7", word)
	}
	return nil
}
