package looptest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// outputs are the topics that a loop writes to when nothing fails. The value says whether a topic gets each message as it was.
type outputs map[string]bool

// outputsIn finds the outputs among the records of a plan in which nothing failed.
func outputsIn(written []adapters.Elsewhere, messages []*message) outputs {
	found := outputs{}
	for _, record := range written {
		hasWholeMessage := slices.ContainsFunc(messages, func(m *message) bool { return m.isWholeIn(record) })
		found[record.Topic] = found[record.Topic] || hasWholeMessage
	}
	return found
}

func (m *message) isNamedIn(record adapters.Elsewhere) bool {
	return m.names.IsIn(record.Body) || m.names.IsIn(record.Labels)
}

func (m *message) isWholeIn(record adapters.Elsewhere) bool {
	return m.bodyForms.IsIn(record.Body) && m.isNamedIn(record)
}

// waitsIn reports whether a group will read the message in another topic.
func (m *message) waitsIn(record adapters.Elsewhere) bool {
	return record.IsRead && !record.Passed && m.isNamedIn(record)
}

// deadLetters returns the topics in which the loop has put a message aside, with the number of whole copies. A loop may report
// each failure there with the id alone, so that is not counted.
func (o outputs) deadLetters(m *message, written []adapters.Elsewhere) map[string]int {
	copies := map[string]int{}
	for _, record := range written {
		getsMessages, isOutput := o[record.Topic]
		switch {
		case record.IsRead || getsMessages:
			// This is a retry, or a regular output.
		case m.isWholeIn(record):
			copies[record.Topic]++
		case !isOutput && m.isNamedIn(record): // an output can name the message that it belongs to
			copies[record.Topic] += 0 // lists the topic, and counts no copy
		}
	}
	return copies
}

// unclear returns the topics that may hold dead letters: they get something only after a failure, and no message of the test can be
// found in them.
func (o outputs) unclear(messages []*message, written []adapters.Elsewhere) []string {
	isClear := map[string]bool{}
	for _, record := range written {
		_, isOutput := o[record.Topic]
		if isClear[record.Topic] {
			continue
		}
		isNamed := func(m *message) bool { return m.isNamedIn(record) }
		isClear[record.Topic] = isOutput || record.IsRead || slices.ContainsFunc(messages, isNamed)
	}
	maps.DeleteFunc(isClear, func(_ string, is bool) bool { return is })
	return slices.Sorted(maps.Keys(isClear))
}

// minDeadLetterTTL is too little for anyone to read a dead letter.
const minDeadLetterTTL = time.Minute

// noteExpiry says how long the broker keeps a dead letter that has no reader. The caller holds x.Mu.
func (x *execution) noteExpiry(m *message, topic string) {
	for _, record := range x.elsewhere {
		if record.Topic != topic || !m.isNamedIn(record) {
			continue
		}
		after := record.ExpiresAfter
		switch {
		case record.IsRead || record.Reader != "" || after == 0:
			// The dead letter has a reader, or never expires.
		case after < minDeadLetterTTL:
			doubt := fmt.Sprintf("the broker deletes a dead letter in %s after only %s, and then its message is lost. "+
				"Does it keep the expiry of a retry?", topic, observe.Short(after))
			x.suite.Undecided(note.DeadLetterExpires, doubt)
		default:
			x.suite.Observe(fmt.Sprintf("the broker deletes a dead letter in %s after %s", topic, observe.Short(after)))
		}
	}
}

// noteOtherTopics notes in which other topics a message lies in the end. The caller holds x.Mu.
func (x *execution) noteOtherTopics(m *message) {
	found := x.suite.outputs.deadLetters(m, x.elsewhere)
	isGone := m.isOpen() && m.isPassedIn(x.reported) // committed without its effect
	if len(found) > 0 || m.isPutAside {
		x.suite.makesDeadLetters.Store(true)
	}
	for _, topic := range slices.Sorted(maps.Keys(found)) {
		if found[topic] >= deliverylog.ManyCopies {
			x.Add(deliverylog.Event{Message: m.number, What: deliverylog.EndsRepeated, Detail: topic})
		}
		if isGone {
			x.Add(deliverylog.Event{Message: m.number, What: deliverylog.EndsElsewhere, Detail: topic})
			x.noteExpiry(m, topic)
		}
	}
	if !isGone || len(found) > 0 || len(m.workers) == 0 {
		return
	}
	for _, record := range slices.Backward(x.elsewhere) {
		_, isOutput := x.suite.outputs[record.Topic]
		isRetry := record.IsRead && !isOutput
		if isRetry && !m.isRetried && m.isNamedIn(record) {
			x.Add(deliverylog.Event{Message: m.number, What: deliverylog.EndsRetried, Detail: record.Topic})
			break
		}
	}
	for _, topic := range x.suite.outputs.unclear(x.messages, x.elsewhere) {
		x.Add(deliverylog.Event{Message: m.number, What: deliverylog.EndsUnclear, Detail: topic})
	}
}
