package page

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// failure is the body of the page for a handler, a loop or a relay.
type failure struct {
	Prefix   string // see [chapter.Prefix]
	Findings []finding
	Story    *sequence
	Whole    *sequence // nil if the story has every step
	Steps    string    // how many the whole log has
	Legend   []string
}

// sequence is a table with a row for each step and a column for each worker.
type sequence struct {
	Prefix  string // see [chapter.Prefix]
	Workers []string
	Rows    []row
}

// row is one step. If it concerns all workers, it has no lanes and spans the table.
type row struct {
	Call    int // the N of #call-N, if the step begins a delivery
	At      string
	Kind    string // classes in the style sheet
	Worker  string // set if the row before belongs to another worker; a phone shows it in place of the columns
	Lanes   []lane
	Label   string // before the text
	Via     string
	Request bool // the text is a statement
	Text    string
	Reply   string
	Fate    string // of a write: kept or rolled back
	Remark  string
	Note    string
	Source  string
}

// lane is the cell of one worker in a row.
type lane struct {
	Acts  bool
	Rails []string // the classes of each transaction's piece of rail; empty: a gap
}

// narrator lays out the steps of a log. It keeps facts about the whole log, because a sequence may show only a part of it.
type narrator struct {
	log      *deliverylog.Log
	told     []checker.ToldEvent
	reason   checker.Reason
	anchored map[delivery]bool          // the deliveries that have their #call-N already
	calls    map[delivery]int           // the numbers of deliveries, as they began
	effects  map[deliverylog.Event]int  // 1 for a message's first effect of that name, 2 for its repeat
	messages map[int]string             // the names of a loop's messages, such as "offset 2"
	fates    map[int]deliverylog.Writes // by transaction
}

type delivery struct{ message, number int }

func deliveryOf(e *deliverylog.Event) delivery { return delivery{e.Message, e.Delivery} }

func begins(e *deliverylog.Event) bool {
	return e.Delivery > 0 && (e.What == deliverylog.Delivered || e.What == deliverylog.JobBegins)
}

// newFailure reads the delivery log in a report.
func newFailure(r *checker.Report) (*failure, error) {
	l, err := deliverylog.Parse(r.History)
	if err != nil {
		return nil, err
	}
	told := checker.TellDeliveries(l)
	n := newNarrator(l, told)
	whole := stepsOf(told)
	story := whole
	f := &failure{Steps: count(len(whole), "step", "steps")}
	if len(r.Reasons) > 0 {
		n.reason = r.Reasons[0]
		story = stepsOf(checker.TellStory(l, &n.reason))
		f.Findings = n.findings()
	}
	f.Story = n.sequence(story)
	f.Legend = legendOf(story)
	if len(story) < len(whole) {
		f.Whole = n.sequence(whole)
	}
	return f, nil
}

func (f *failure) setPrefix(prefix string) {
	f.Prefix = prefix
	f.Story.Prefix = prefix
	if f.Whole != nil {
		f.Whole.Prefix = prefix
	}
}

func newNarrator(l *deliverylog.Log, told []checker.ToldEvent) *narrator {
	n := &narrator{
		log:      l,
		told:     told,
		anchored: map[delivery]bool{},
		calls:    map[delivery]int{},
		effects:  numberEffects(l),
		messages: map[int]string{},
		fates:    map[int]deliverylog.Writes{},
	}
	for i := range told {
		e := &told[i]
		switch {
		case begins(&e.Event):
			n.calls[deliveryOf(&e.Event)] = len(n.calls) + 1
		case e.What == deliverylog.Published:
			n.messages[e.Message], _, _ = strings.Cut(e.Text, " is ") // its offset, which the headline names
		case e.Transaction > 0 && e.Writes != "":
			n.fates[e.Transaction] = e.Writes
		}
	}
	return n
}

// numberEffects counts the repeats of each effect. A delivery may write its effect more often than it commits it, because of a retry.
// Then its last writes count.
func numberEffects(l *deliverylog.Log) map[deliverylog.Event]int {
	type ofDelivery struct {
		delivery
		name string
	}
	uncommitted := map[ofDelivery]int{}
	for _, e := range l.Events {
		effect := ofDelivery{deliveryOf(&e), e.Detail}
		switch e.What {
		case deliverylog.EffectWritten:
			uncommitted[effect]++
		case deliverylog.CommittedEffect:
			uncommitted[effect]--
		}
	}

	type ofMessage struct {
		message int
		name    string
	}
	counts := map[ofMessage]int{}
	numbers := map[deliverylog.Event]int{}
	for _, e := range l.Events {
		write := ofDelivery{deliveryOf(&e), e.Detail}
		switch {
		case e.What == deliverylog.EffectWritten && uncommitted[write] > 0:
			uncommitted[write]--
		case e.What == deliverylog.EffectWritten, e.What == deliverylog.EffectApplied, e.What == deliverylog.KeyedEffect:
			effect := ofMessage{e.Message, e.Detail}
			counts[effect]++
			numbers[e] = counts[effect]
		}
	}
	return numbers
}

// stepsOf returns the events that get a row. The log has an event for each message that a commit passes, and the page shows one.
func stepsOf(told []checker.ToldEvent) (steps []checker.ToldEvent) {
	for i := range told {
		e := &told[i]
		if e.Text == "" {
			continue
		}
		last := len(steps) - 1
		switch {
		case last < 0 || !isSameCommit(e, &steps[last]):
			steps = append(steps, *e)
		case e.IsWrong && steps[last].IsWrong: // each lost message keeps its row
			steps = append(steps, *e)
		case e.IsWrong:
			steps[last] = *e
		}
	}
	return steps
}

func isSameCommit(e, before *checker.ToldEvent) bool {
	if e.What != deliverylog.OffsetCommitted || before.What != deliverylog.OffsetCommitted {
		return false
	}
	samePlace := e.Partition == before.Partition && e.Offset == before.Offset
	return e.Worker == before.Worker && samePlace && e.Message != before.Message
}

// workerWord is the word before the number of a worker.
func workerWord(l *deliverylog.Log) string {
	switch {
	case l.OfRelay():
		return "process "
	case l.OfLoop() || l.Has(deliverylog.InLoop):
		return "consumer "
	}
	return "worker "
}

func concernsAll(e *checker.ToldEvent) bool {
	switch e.What {
	case deliverylog.TimePasses, deliverylog.WindowOver, deliverylog.ServerCrashed, deliverylog.ServerLostData:
		return true
	}
	return e.Worker == 0
}

// sequence lays steps out. An id must be unique, so the first sequence that shows a delivery gets its anchor.
func (n *narrator) sequence(steps []checker.ToldEvent) *sequence {
	workers := workersOf(steps)
	word := workerWord(n.log)
	s := &sequence{}
	for _, w := range workers {
		s.Workers = append(s.Workers, fmt.Sprint(word, w))
	}
	rails := railsOf(steps, n.fates)
	lastWorker := 0
	lastMessage := map[int]int{} // by worker
	for i := range steps {
		e := &steps[i]
		r := n.row(e)
		d := deliveryOf(&e.Event)
		if begins(&e.Event) && !n.anchored[d] {
			r.Call = n.calls[d]
			n.anchored[d] = true
		}
		if !concernsAll(e) {
			for _, w := range workers {
				r.Lanes = append(r.Lanes, lane{Acts: w == e.Worker, Rails: rails.at(i, w)})
			}
			if e.Worker != lastWorker && len(workers) > 1 {
				r.Worker = fmt.Sprint(word, e.Worker)
			}
			lastWorker = e.Worker
		}
		if e.Delivery > 0 && !concernsAll(e) {
			last := lastMessage[e.Worker]
			if last > 0 && last != e.Message && !begins(&e.Event) {
				r.Note = "for " + n.message(e.Message)
			}
			lastMessage[e.Worker] = e.Message
		}
		s.Rows = append(s.Rows, r)
	}
	return s
}

// workersOf returns the workers that need a column, in ascending order.
func workersOf(steps []checker.ToldEvent) (workers []int) {
	for i := range steps {
		e := &steps[i]
		if !concernsAll(e) && !slices.Contains(workers, e.Worker) {
			workers = append(workers, e.Worker)
		}
	}
	slices.Sort(workers)
	return workers
}

func (n *narrator) message(number int) string {
	if name := n.messages[number]; name != "" {
		return name
	}
	return fmt.Sprint("m", number)
}

// concerns reports whether an event is about the message with the violation.
func (n *narrator) concerns(e *deliverylog.Event) bool {
	return fmt.Sprint("m", e.Message) == n.reason.MessageID
}

func (n *narrator) row(e *checker.ToldEvent) row {
	r := row{At: shortTime(e.At), Via: e.Via, Text: wordsOf(e), Source: visible(e.Source)}
	nth := n.effects[e.Event]
	switch {
	case e.Folds > 0:
		r.Kind, r.Text = "fold", "… "+e.Text
	case e.What == deliverylog.Statement:
		r.Request = true
		r.Text, r.Reply, _ = strings.Cut(e.Text, " → ")
		r.Fate, r.Remark, _ = strings.Cut(e.Remark, ": ")
		if r.Remark != "" {
			r.Kind = "outside"
		}
	case nth > 0:
		r.Kind, r.Label = "effect", "★"
		if nth > 1 {
			r.Remark = "for the " + ordinal(nth) + " time"
		}
		if nth > 1 && n.reason.Invariant == model.AtMostOneEffect && n.calls[deliveryOf(&e.Event)] == n.reason.WrongOperation {
			r.Kind = "effect wrong"
		}
	case e.IsWrong:
		r.Kind, r.Label = "wrong", "wrong"
	case e.What.IsFault() && e.Detail != deliverylog.EndOfTest:
		r.Kind, r.Label = "injected", "fault"
	case begins(&e.Event):
		r.Kind = "begins"
		if e.What == deliverylog.Delivered && e.Delivery > 1 {
			r.Note = fmt.Sprint("delivery ", e.Delivery)
		}
	case e.What == deliverylog.EventCommitted:
		r.Kind = "effect"
	}
	if e.IsEvidence {
		r.Kind = strings.TrimSpace(r.Kind + " evidence")
	}
	return r
}

func ordinal(n int) string {
	suffix := "th"
	ones, tens := n%10, n/10%10
	if ones >= 1 && ones <= 3 && tens != 1 {
		suffix = []string{"st", "nd", "rd"}[ones-1]
	}
	return strconv.Itoa(n) + suffix
}

func shortTime(at time.Duration) string {
	switch {
	case at >= time.Minute:
		return at.Round(time.Second).String()
	case at >= 10*time.Second:
		return fmt.Sprintf("%.3f s", at.Seconds())
	}
	return fmt.Sprintf("%d ms", at.Round(time.Millisecond).Milliseconds())
}

var (
	capitals = regexp.MustCompile(`^[A-Z]{2,}( [A-Z]{2,})*\b`)
	cutOut   = regexp.MustCompile(`\.\.\.\(\d+ more\)\.\.\.`)
)

// wordsOf returns the text of an event for a page. The text for a terminal has capitals in place of colors, and cuts a long detail.
// wordsOf undoes both.
func wordsOf(e *checker.ToldEvent) string {
	if e.What == deliverylog.Statement {
		return e.Text
	}
	text := capitals.ReplaceAllStringFunc(strings.TrimPrefix(e.Text, "<- "), strings.ToLower)
	quoted := strconv.QuoteToASCII(e.Detail)
	detail := strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
	if before, found := strings.CutSuffix(text, ": "+detail); found {
		return before + ": " + visible(e.Detail)
	}
	if cut := cutOut.FindStringIndex(text); cut != nil {
		for at := range cut[0] {
			if strings.HasSuffix(text[:at], ": ") && strings.HasPrefix(detail, text[at:cut[0]]) {
				return text[:at] + visible(e.Detail)
			}
		}
	}
	return text
}

// legendOf explains the names and the faults that a newcomer cannot guess.
func legendOf(steps []checker.ToldEvent) (legend []string) {
	add := func(text string, applies func(checker.ToldEvent) bool) {
		if slices.ContainsFunc(steps, applies) {
			legend = append(legend, text)
		}
	}
	add("A red bar marks a statement that the verdict rests on.", func(e checker.ToldEvent) bool { return e.IsEvidence })
	add("c1, c2: a worker's connections.", func(e checker.ToldEvent) bool { return strings.HasPrefix(e.Via, "c") })
	add("tx1: a transaction. Its bracket is solid if it committed, and dashed if it rolled back.", func(e checker.ToldEvent) bool {
		return e.Transaction > 0
	})
	add("The kit injects each fault.", func(e checker.ToldEvent) bool { return e.What.IsFault() && e.Detail != deliverylog.EndOfTest })
	add("A worker that stands still is paused, as in a long garbage collection.", func(e checker.ToldEvent) bool {
		return e.What == deliverylog.StandsBefore || e.What == deliverylog.StandsAfter
	})
	add("A request on the way is held back until its worker goes on.", func(e checker.ToldEvent) bool {
		return e.What == deliverylog.LateRequest && strings.Contains(e.Text, "request")
	})
	return legend
}
