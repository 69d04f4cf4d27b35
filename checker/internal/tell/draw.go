package tell

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/internal/wording"
	"github.com/effectonce/effectonce/model"
)

// maxShownEvents bounds the picture of a failure. Its middle is left out, where a message comes again and again.
const maxShownEvents = 48

// DrawStory returns the steps of a violation as a picture, with one column for each worker.
func DrawStory(l *model.DeliveryLog, reason *Violation) string {
	who := "worker"
	if l.OfLoop() || l.Has(model.InLoop) {
		who = "consumer"
	} else if l.OfRelay() {
		who = "process"
	}
	var b strings.Builder
	story := storyOf(l, reason)
	markEvidence(story, l, reason)
	drawDeliveries(&b, shorten(foldChatter(story, reason)), who)
	countCommitted(&b, eventsOf(l, reason.MessageID))
	return b.String()
}

// Each line has one event, so its text may run from its worker's column to the right edge.
const (
	textWidth   = 120
	timeWidth   = 12
	columnWidth = 36 // from one worker to the next, at most
	leastWidth  = 56 // of the last worker's texts
	AdviceWidth = 100
	// longestStatement is how much the text shows of one. The page has all of it.
	longestStatement = 280
)

func drawDeliveries(b *strings.Builder, events []messagelog.Step, who string) {
	workers, sourceWidth := 0, 0
	for _, e := range events {
		workers = max(workers, e.Worker)
		if e.Source != "" {
			sourceWidth = max(sourceWidth, utf8.RuneCountInString(wording.ShortSource(e.Source))+2)
		}
	}
	step := max(len(who)+4, min(columnWidth, (textWidth-timeWidth-sourceWidth-leastWidth)/max(1, workers-1)))
	head := strings.Repeat(" ", timeWidth+sourceWidth)
	for w := range workers {
		head += fmt.Sprintf("%-*s", step, fmt.Sprintf("%s %d", who, w+1))
	}
	b.WriteString(strings.TrimRight(head, " ") + "\n")
	for i, e := range events {
		isInMiddle := i >= maxShownEvents/2 && i < len(events)-maxShownEvents/2
		if isInMiddle && !mustBeShown(&e) {
			if i == maxShownEvents/2 || mustBeShown(&events[i-1]) {
				fmt.Fprintf(b, "%*s(report.html has the steps in between)\n", timeWidth, "…   ")
			}
			continue
		}
		if e.What == model.TimePasses { // for all workers
			e.Worker = 0
		}
		drawEvent(b, &e, sourceWidth+max(0, e.Worker-1)*step)
	}
	if legend := legendOf(events); legend != "" {
		fmt.Fprintf(b, "%*s(%s)\n", timeWidth, "", legend)
	}
}

func mustBeShown(e *messagelog.Step) bool { return e.IsEffect || e.IsWrong || e.IsEvidence }

// countCommitted says how many effects the transactions have left, if there were any.
func countCommitted(b *strings.Builder, events []messagelog.Step) {
	written, committed := 0, 0
	for _, e := range events {
		switch e.What {
		case model.EffectWritten:
			written++
		case model.CommittedEffect:
			committed++
		}
	}
	if committed+written > 0 {
		fmt.Fprintf(b, "  in the end: %d committed %s\n", committed, wording.Plural(committed, "effect"))
	}
}

// legendOf explains the mark, and the names in Via.
func legendOf(events []messagelog.Step) string {
	var names []string
	if slices.ContainsFunc(events, func(e messagelog.Step) bool { return e.IsEvidence }) {
		names = append(names, wording.EvidenceMark+": the verdict rests on it")
	}
	for _, name := range [][2]string{{"c", "c1, c2: a worker's connections"}, {"tx", "tx1: a transaction"}} {
		if slices.ContainsFunc(events, func(e messagelog.Step) bool { return strings.Contains(e.Via, name[0]) }) {
			names = append(names, name[1])
		}
	}
	return strings.Join(names, "; ")
}

// drawEvent writes one line. A longer text continues below.
func drawEvent(b *strings.Builder, e *messagelog.Step, indent int) {
	at := fmt.Sprintf("%d ms   ", e.At.Round(time.Millisecond).Milliseconds())
	if e.At >= time.Minute {
		at = e.At.Round(time.Second).String() + "   "
	}
	e.Text = wording.ShortTo(e.Text, longestStatement/2)
	if e.Folds > 0 {
		e.Text = "… " + e.Text
	}
	const glue = "\x00" // keeps the remark on one line; no text has it
	e.Remark = strings.ReplaceAll(e.Remark, " ", glue)
	source := wording.ShortSource(e.Source)
	if e.IsEvidence {
		at = fmt.Sprintf("%s%*s", wording.EvidenceMark, timeWidth-len(wording.EvidenceMark), at)
	}
	for i, line := range wording.Wrap(e.Line(), max(leastWidth, textWidth-timeWidth-indent)-2) {
		fmt.Fprintf(b, "%*s%-*s%s\n", timeWidth, at, indent+2*min(i, 1), source, strings.ReplaceAll(line, glue, " "))
		at, source = "", ""
	}
}
