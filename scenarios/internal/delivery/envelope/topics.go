package envelope

import (
	"maps"
	"slices"

	"github.com/effectonce/effectonce/adapters"
)

// Message is a message in the forms in which another topic may hold it.
type Message struct{ id, body Forms }

// MessageOf returns the forms of a message.
func MessageOf(id string, body []byte) Message { return Message{FormsOf([]byte(id)), FormsOf(body)} }

// IsNamedIn reports whether a text holds the message or at least its id.
func (m Message) IsNamedIn(text []byte) bool { return m.id.IsIn(text) }

// Outputs are the topics that a program writes to when nothing fails. The value says whether a topic gets each message as it was.
type Outputs map[string]bool

// OutputsIn finds them after a run in which nothing failed.
func OutputsIn(written []adapters.Elsewhere, messages []Message) Outputs {
	all := Outputs{}
	for _, w := range written {
		all[w.Topic] = all[w.Topic] || slices.ContainsFunc(messages, func(m Message) bool { return m.body.IsIn(w.Body) })
	}
	return all
}

// DeadLetters returns the topics in which the program has put a message aside, with the number of whole copies. A program may report
// each failure there with the id alone, so that is not counted.
func (o Outputs) DeadLetters(m Message, written []adapters.Elsewhere) map[string]int {
	copies := map[string]int{}
	for _, w := range written {
		getsMessages, isOutput := o[w.Topic]
		isWhole := m.body.IsIn(w.Body)
		// An output can name the message that it belongs to, so its id alone shows nothing.
		if w.IsRead || getsMessages || !isWhole && (isOutput || !m.IsNamedIn(w.Body)) {
			continue
		}
		if copies[w.Topic] += 0; isWhole {
			copies[w.Topic]++
		}
	}
	return copies
}

// Unclear returns the topics that may hold dead letters: they get something only after a failure, and no message of the test can be
// found in them.
func (o Outputs) Unclear(messages []Message, written []adapters.Elsewhere) []string {
	isUnclear := map[string]bool{}
	for _, w := range written {
		_, isOutput := o[w.Topic]
		isClear := isOutput || w.IsRead || slices.ContainsFunc(messages, func(m Message) bool { return m.IsNamedIn(w.Body) })
		if before, seen := isUnclear[w.Topic]; !seen || before {
			isUnclear[w.Topic] = !isClear
		}
	}
	maps.DeleteFunc(isUnclear, func(_ string, is bool) bool { return !is })
	return slices.Sorted(maps.Keys(isUnclear))
}
