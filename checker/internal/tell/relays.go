package tell

import (
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// tellRelay replaces the words for a consume loop by those for a relay.
func tellRelay(told []messagelog.Step) {
	words := map[deliverylog.Step]string{ // @ stands for the event's name
		deliverylog.Delivered:        "begins to write @",
		deliverylog.LateRequest:      "waits before the commit of @",
		deliverylog.EventCommitted:   "COMMITS @",
		deliverylog.Acknowledged:     "the write of @ returns",
		deliverylog.PublishSent:      "sends @",
		deliverylog.PublishHeld:      "@ is slow on its way",
		deliverylog.PublishRefused:   "the broker refuses @",
		deliverylog.PublishUnseen:    "the broker gets @, but its ack is lost",
		deliverylog.MessageAside:     "@ is a dead letter",
		deliverylog.LoopStalled:      "@ has waited for the recovery time",
		deliverylog.PublishedOnAndOn: "@ is still being sent after the recovery time",
	}
	for i := range told {
		e := &told[i]
		switch e.What {
		case deliverylog.LoopStarted, deliverylog.LoopReturned:
			e.Text = strings.Replace(e.Text, "loop", "relay", 1) // keeps the detail that follows the words
		case deliverylog.EndsPublished:
			e.Text = fmt.Sprintf("in the end, %s is in %s at %d/%d", wording.MessageName(e.Message), wording.Escaped(e.Detail), e.Partition, e.Offset)
		default:
			if text, ok := words[e.What]; ok {
				e.Text = strings.ReplaceAll(text, "@", wording.MessageName(e.Message))
			}
		}
	}
}

// mostToldEvents is more than a plan has, unless it is a backlog.
const mostToldEvents = 20

// relayStory leaves out the statements of other events. The log has each request of a relay only once. Of a backlog, it tells
// only the event and its neighbours.
func relayStory(l *deliverylog.Log, event string) []messagelog.Step {
	isOwn := func(number int) bool { return wording.MessageName(number) == event }
	isBacklog := slices.ContainsFunc(l.Events, func(e deliverylog.Event) bool { return e.Message > mostToldEvents })
	return slices.DeleteFunc(Events(l), func(e messagelog.Step) bool {
		switch {
		case e.What == deliverylog.Acknowledged:
			return true
		case e.Message == 0 || isOwn(e.Message):
			return false
		}
		isNeighbour := isOwn(e.Message-1) || isOwn(e.Message+1)
		return e.What == deliverylog.Statement || (isBacklog && !isNeighbour)
	})
}
