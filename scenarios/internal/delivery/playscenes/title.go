package playscenes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// TitleOf completes "When …" for a plan that did not go as its title says. It names the faults that the log has.
func TitleOf(l *deliverylog.Log) string {
	words := wordsOfFaults()
	var parts []string
	if slices.ContainsFunc(l.Events, func(e deliverylog.Event) bool { return e.Message >= SmallBacklog }) {
		parts = []string{"many messages waited"}
	}
	for _, e := range l.Events {
		if part := words[e.What]; part != "" && e.Detail != deliverylog.EndOfTest {
			parts = AppendNew(parts, part)
		}
	}
	return cmp.Or(List(parts, "and"), "nothing had failed yet")
}

// List writes parts as in "a, b or c". It returns "" if there are none.
func List(parts []string, conjunction string) string {
	last := len(parts) - 1
	if last <= 0 {
		return strings.Join(parts, "")
	}
	return strings.Join(parts[:last], ", ") + " " + conjunction + " " + parts[last]
}

func wordsOfFaults() map[deliverylog.Step]string {
	return map[deliverylog.Step]string{
		deliverylog.WorkerCrashed:   "a process crashed",
		deliverylog.ContextEnded:    "a process was asked to end",
		deliverylog.LostRequest:     "a request was lost",
		deliverylog.LostReply:       "a reply was lost",
		deliverylog.LostLastReply:   "a reply was lost",
		deliverylog.LateRequest:     "a request was slow",
		deliverylog.StandsBefore:    "an effect was slow",
		deliverylog.StandsAfter:     "an effect was slow",
		deliverylog.EffectFails:     "an effect failed",
		deliverylog.EffectPanics:    "an effect panicked",
		deliverylog.NeverWorks:      "a message was bad",
		deliverylog.ServerError:     "the server returned an error",
		deliverylog.NetworkBroken:   "the network broke",
		deliverylog.ServerCrashed:   "the server crashed",
		deliverylog.SessionOver:     "the broker gave up on a consumer",
		deliverylog.RefusedCommit:   "an acknowledgement failed",
		deliverylog.UnseenCommit:    "the reply to an acknowledgement was lost",
		deliverylog.OffsetsReset:    "the consumers were reset to an earlier message",
		deliverylog.BrokerDisturbed: "the broker had a fault",
		deliverylog.PublishHeld:     "a publish was slow",
		deliverylog.PublishRefused:  "the broker refused a publish",
		deliverylog.PublishUnseen:   "the ack of a publish was lost",
	}
}
