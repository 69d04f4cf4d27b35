package checker

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/effectonce/effectonce/model"
)

// maxShownEvents bounds the picture of a failure. Its middle is left out, where a message comes again and again.
const maxShownEvents = 48

const maxShownAlso = 4 // of the other situations

// explainDeliveries tells what happened to each violated message, as a picture with one column for each worker.
func (r *Report) explainDeliveries() string {
	l, err := model.ParseDeliveryLog(r.History)
	if err != nil { // another program wrote the report
		return fmt.Sprintf("%s\n   the deliveries in the report cannot be read: %v\n", r.Reasons[0].Sentence, err)
	}
	var b strings.Builder
	for i := range r.Reasons {
		reason := &r.Reasons[i]
		fmt.Fprintf(&b, "%s: %s\n\n", reason.Wrong, reason.Sentence)
		who := "worker"
		if l.OfLoop() || l.Has(model.InLoop) {
			who = "consumer"
		} else if l.OfRelay() {
			who = "process"
		}
		drawDeliveries(&b, eventsOf(l, reason.MessageID), who)
		if reason.Advice != "" {
			fmt.Fprintf(&b, "\n  %s\n", strings.Join(wrap(reason.Advice, adviceWidth), "\n  "))
		}
		fmt.Fprintf(&b, "  (violated invariant: %s)\n", reason.Invariant)
	}
	if shown := r.Also[:min(len(r.Also), maxShownAlso)]; len(shown) > 0 {
		such := ""
		if len(shown) < len(r.Also) {
			such = ", such as"
		}
		fmt.Fprintf(&b, "\nIt also fails in %d other %s, maybe for the same reason%s:\n  %s\n",
			len(r.Also), plural(len(r.Also), "situation"), such, strings.Join(shown, "\n  "))
	}
	return b.String()
}

// eventsOf returns what a reader has to know about one message.
func eventsOf(l *model.DeliveryLog, message string) []ToldEvent {
	if l.OfRelay() {
		return relayStory(l, message)
	}
	all, isLoop := TellDeliveries(l), l.OfLoop()
	passed := slices.IndexFunc(all, func(e ToldEvent) bool { return e.IsWrong && nameOf(e.Message) == message })
	beside := racing(messagesOf(l))
	return slices.DeleteFunc(all, func(e ToldEvent) bool {
		if e.Delivery > 0 && slices.Contains(beside, e.Message) {
			return false
		}
		if isLoop && e.What == model.Delivered && passed >= 0 && all[passed].Offset == e.Offset && all[passed].Partition == e.Partition {
			return false // the message whose commit has passed this one
		}
		if isLoop && (e.What.IsFault() || e.What == model.NeverWorks) && l.Has(model.LoopStalled) {
			return false // a loop can stop at another message than the one that waits
		}
		return e.IsCheck || isLoop && nameOf(e.Message) != message && !e.What.OfWorker() // a handler's plan keeps only the messages that matter
	})
}

func nameOf(message int) string { return fmt.Sprintf("m%d", message) }

const (
	timeWidth   = 12
	columnWidth = 36 // of a worker
	adviceWidth = 100
)

func drawDeliveries(b *strings.Builder, events []ToldEvent, who string) {
	workers, written, committed := 0, 0, 0
	for _, e := range events {
		workers = max(workers, e.Worker)
		switch e.What {
		case model.EffectWritten:
			written++
		case model.CommittedEffect:
			committed++
		}
	}
	head := strings.Repeat(" ", timeWidth)
	for w := range workers {
		head += fmt.Sprintf("%-*s", columnWidth, fmt.Sprintf("%s %d", who, w+1))
	}
	b.WriteString(strings.TrimRight(head, " ") + "\n")
	events = slices.DeleteFunc(events, func(e ToldEvent) bool { return e.Text == "" })
	for i, e := range events {
		if n := len(events); n > maxShownEvents && i >= maxShownEvents/2 && i < n-maxShownEvents/2 {
			if i == maxShownEvents/2 {
				fmt.Fprintf(b, "%*s%d more lines\n", timeWidth, "…   ", n-maxShownEvents)
			}
			continue
		}
		drawEvent(b, &e)
	}
	if committed+written > 0 {
		fmt.Fprintf(b, "  in the end: %d committed %s\n", committed, plural(committed, "effect"))
	}
}

// drawEvent writes one line. A text that is longer than its column continues below.
func drawEvent(b *strings.Builder, e *ToldEvent) {
	at := fmt.Sprintf("%d ms   ", e.At.Round(time.Millisecond).Milliseconds())
	if e.At >= time.Minute {
		at = e.At.Round(time.Second).String() + "   "
	}
	for _, line := range wrap(e.Text, columnWidth-2) {
		fmt.Fprintf(b, "%*s%s%s\n", timeWidth, at, strings.Repeat(" ", max(0, e.Worker-1)*columnWidth), line)
		at = ""
	}
}

// wrap breaks a text into lines at its spaces. A longer word is not broken.
func wrap(text string, width int) []string {
	var lines []string
	for _, word := range strings.Fields(text) {
		if last := len(lines) - 1; last >= 0 && utf8.RuneCountInString(lines[last]+" "+word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}
