package deliverylog

import "encoding/json"

// BrokerWords are the broker-specific terms and advice for the failure text of a consume loop. They are stored in the
// [Log], so a judge needs no list of brokers. For an empty field the judge uses neutral words.
type BrokerWords struct {
	Topic       string `json:"topic,omitempty"`        // where messages lie, such as "queue"
	SessionOver string `json:"session_over,omitempty"` // the broker takes messages back from a slow consumer, such as "AckWait runs out"

	// Advice for a message without an effect, by how it ended.
	AfterFailure string `json:"after_failure,omitempty"` // it was acknowledged although it had failed
	TooEarly     string `json:"too_early,omitempty"`     // it was acknowledged before its work was done
	WithLater    string `json:"with_later,omitempty"`    // the acknowledgement of a later message covered it
	TooHigh      string `json:"too_high,omitempty"`      // it was acknowledged before it was published
	GivenUp      string `json:"given_up,omitempty"`      // the broker gave it up, because it came too often
	_            struct{}
}

// Event returns the words as a line of a log.
func (w BrokerWords) Event() Event {
	text, _ := json.Marshal(w) // a struct of strings cannot fail
	return Event{What: WordsOfBroker, Detail: string(text)}
}

// Words returns the words of the log's broker. Fields that the log does not state keep their value in neutral.
func (l *Log) Words(neutral BrokerWords) BrokerWords {
	for _, e := range l.Events {
		if e.What != WordsOfBroker {
			continue
		}
		stated := neutral
		if err := json.Unmarshal([]byte(e.Detail), &stated); err == nil {
			return stated
		}
	}
	return neutral
}
