package page

import (
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// inTheEnd begins what the broker has in the end. That is no step of a trace.
const inTheEnd = "in the end, "

// ofDeliveries turns the deliveries to a handler or a consume loop into the calls of a trace. The steps of a delivery stand inside it.
func ofDeliveries(l *deliverylog.Log) *timeline {
	t := &timeline{Lane: workerWord(l)}
	places := map[delivery]int{} // in t.Calls
	for i, e := range stepsOf(checker.TellDeliveries(l)) {
		for len(t.Messages) < e.Message {
			t.Messages = append(t.Messages, fmt.Sprintf("m%d", len(t.Messages)+1))
		}
		s, d := step{Moment: int64(i + 1), At: int64(e.At), Worker: e.Worker, Text: wordsOf(&e)}, deliveryOf(&e.Event)
		switch {
		case e.What == deliverylog.Published && e.Message > 0:
			t.Messages[e.Message-1], _, _ = strings.Cut(e.Text, " is ") // its offset, which the explanation names
		case strings.HasPrefix(e.Text, inTheEnd):
		case e.Delivery == 0:
			t.Marks = append(t.Marks, s)
		case begins(&e.Event):
			c := call{
				ID: len(t.Calls) + 1, Worker: e.Worker, Kind: fmt.Sprintf("delivery %d", e.Delivery), Message: e.Message,
				Call: s.Moment, At: &s.At, Answer: "does not return", Text: s.Text,
			}
			switch {
			case e.What == deliverylog.JobBegins:
				c.Kind, c.Answer = "job", ""
			case l.OfLoop(): // it returns nothing for a single message
				c.Answer = ""
			case l.OfRelay():
				c.Kind = "write"
			}
			places[d], t.Calls = len(t.Calls), append(t.Calls, c)
		default:
			t.Calls[places[d]].add(e.What, s)
		}
	}
	return t
}

// add appends a step to a delivery, and notes how it ended.
func (c *call) add(what deliverylog.Step, s step) {
	c.Return, c.Steps = s.Moment, append(c.Steps, s)
	switch what {
	case deliverylog.Acknowledged:
		c.Answer = "acknowledged"
	case deliverylog.HandlerError:
		c.Answer = "error"
	case deliverylog.WorkerCrashed:
		c.Answer = "crashed"
	case deliverylog.GivenUp, deliverylog.DeliveryIsStuck:
		c.Answer = s.Text
	}
}
