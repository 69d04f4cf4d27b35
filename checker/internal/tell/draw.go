package tell

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// DrawStory returns the steps of a violation as a picture, with one column for each worker.
func DrawStory(l *deliverylog.Log, reason *Violation) string {
	who := "worker"
	if l.OfLoop() || l.Has(deliverylog.InLoop) {
		who = "consumer"
	} else if l.OfRelay() {
		who = "process"
	}
	var b strings.Builder
	story := storyOf(l, reason)
	markEvidence(story, l, reason)
	story = withoutAftermath(story, reason)
	drawDeliveries(&b, shorten(withoutObvious(foldChatter(story, reason))), who, reason.Source)
	countCommitted(&b, eventsOf(l, reason.MessageID))
	return b.String()
}

func drawDeliveries(b *strings.Builder, events []messagelog.Step, who, blamed string) {
	var texts []string
	for _, e := range events {
		texts = append(texts, e.Text)
	}
	statements := newSpeller(texts)
	var rows []row
	for _, e := range events {
		e.Text = statements.spell(e.Text, "at "+timeOf(e))
		rows = append(rows, rowOfEvent(e, blamed))
	}
	drawRows(b, rows, who)
	if legend := legendOf(events); legend != "" {
		drawRemark(b, "("+legend+")")
	}
}

// countCommitted says how many effects the transactions have left, if there were any.
func countCommitted(b *strings.Builder, events []messagelog.Step) {
	written, committed := 0, 0
	for _, e := range events {
		switch e.What {
		case deliverylog.EffectWritten:
			written++
		case deliverylog.CommittedEffect:
			committed++
		}
	}
	if committed+written > 0 {
		drawRemark(b, fmt.Sprintf("in the end: %d committed %s", committed, wording.Plural(committed, "effect")))
	}
}

const legendOfEvidence = wording.EvidenceMark + ": the verdict rests on it"

// legendOf explains the marks, and the names in Via.
func legendOf(events []messagelog.Step) string {
	var names []string
	if slices.ContainsFunc(events, func(e messagelog.Step) bool { return e.IsEvidence }) {
		names = append(names, legendOfEvidence)
	}
	if slices.ContainsFunc(events, func(e messagelog.Step) bool { return e.IsRequest() && strings.Contains(e.Text, " ?") }) {
		names = append(names, "?: a value")
	}
	for _, name := range [][2]string{{"c", "c1, c2: a worker's connections"}, {"tx", "tx1: a transaction"}} {
		if slices.ContainsFunc(events, func(e messagelog.Step) bool { return strings.Contains(e.Via, name[0]) }) {
			names = append(names, name[1])
		}
	}
	return strings.Join(names, "; ")
}

func timeOf(e messagelog.Step) string {
	if e.At >= 10*time.Second {
		return e.At.Round(time.Second).String()
	}
	return fmt.Sprintf("%d ms", e.At.Round(time.Millisecond).Milliseconds())
}

func rowOfEvent(e messagelog.Step, blamed string) row {
	r := row{
		at:          timeOf(e),
		worker:      e.Worker,
		source:      e.Source,
		isEvidence:  e.IsEvidence,
		mustBeShown: e.IsEffect || e.IsWrong || e.IsEvidence,
	}
	if blamed != "" && fileOf(e.Source) != fileOf(blamed) && !e.IsRequest() && !e.IsEvidence { // the test's call of the effect would only widen each row
		r.source = ""
	}
	if e.What == deliverylog.TimePasses { // for all workers
		r.worker = 0
	}
	if e.What == deliverylog.WaitsForLock && e.Source != "" { // the statement follows with its reply
		e.Text = "waits for a lock"
	}
	if e.Folds > 0 {
		e.Text = "… " + e.Text
	}
	e.Remark = unbroken(e.Remark)
	r.text = e.Line()
	return r
}
