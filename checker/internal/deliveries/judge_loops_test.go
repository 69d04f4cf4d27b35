package deliveries_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// judgedLoop judges the log of a loop. Each line of events lacks only its time.
func judgedLoop(t *testing.T, events string) checker.Report {
	t.Helper()
	return judge.Deliveries(untimedLog(t, events))
}

// untimedLog parses events as [judgedLoop] takes them.
func untimedLog(t *testing.T, events string) *deliverylog.Log {
	t.Helper()
	lines := strings.Split(events, "; ")
	for i, line := range lines {
		lines[i] = fmt.Sprintf("%v %s", time.Duration(i)*time.Millisecond, line)
	}
	l, err := deliverylog.Parse(fmt.Sprintf("effectonce deliveries 1\nhandler \"h\"\nscene \"it rained\"\nadvice \"\"\nseed 1\nlease 500ms\n%s\nend %d\n", strings.Join(lines, "\n"), len(lines)))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

const (
	twoMessages = `m1 delivery=0 w0 published 0/2 "c"; m2 delivery=0 w0 published 0/3 "c"; `
	secondIsOK  = `m2 delivery=1 w1 delivered; m2 delivery=1 w1 effect; `
	passesFirst = `m1 delivery=0 w1 offset-committed 0/3; `
	crash       = `m0 delivery=0 w1 worker-crashed; `
	endsPassed  = `m1 delivery=0 w0 ends-passed 0/2`
)

// Each way to lose a message is told in the words of Kafka. A consumer that only the end of the test stops may have skipped the message,
// so it gets no remedy.
func TestLostMessageIsExplained(t *testing.T) {
	for _, c := range []struct{ events, want string }{
		{twoMessages + `m1 delivery=1 w1 delivered; m1 delivery=1 w1 effect-fails; ` + secondIsOK + passesFirst + endsPassed,
			"the loop committed past offset 2, which had failed"},
		{twoMessages + `m1 delivery=1 w1 delivered; m1 delivery=1 w1 effect-fails; m1 delivery=0 w1 offset-committed 0/2; ` + secondIsOK + endsPassed,
			"the loop committed past offset 2, which had failed"},
		{twoMessages + `m1 delivery=1 w1 delivered; ` + secondIsOK + passesFirst + crash + endsPassed,
			"the loop committed past offset 2, which was still being handled, and then the consumer crashed"},
		{twoMessages + `m1 delivery=1 w1 delivered; m1 delivery=0 w1 offset-committed 0/2; ` + secondIsOK + crash + endsPassed,
			"the loop committed past offset 2, which was still being handled, and then the consumer crashed"},
		{twoMessages + secondIsOK + passesFirst + crash + endsPassed,
			"the loop committed past offset 2, which had not been handled yet, and then the consumer crashed"},
		{twoMessages + `m1 delivery=1 w1 delivered; m1 delivery=1 w1 effect-in-transaction; ` + secondIsOK + passesFirst + endsPassed,
			"the loop committed past offset 2, which had no committed effect"},
		{twoMessages + `m1 delivery=1 w1 delivered; m1 delivery=0 w1 offset-committed 0/2; m0 delivery=0 w1 worker-crashed "end of the test"; ` + endsPassed,
			"the loop committed past offset 2, which was still being handled, and then the consumer was stopped"},
		{twoMessages + `m1 delivery=0 w1 offset-committed 0/2; m0 delivery=0 w1 worker-crashed "end of the test"; ` + endsPassed, "the loop committed past offset 2, but never handled it"},
		{twoMessages + `m1 delivery=0 w0 committed-early 0/2; ` + secondIsOK + endsPassed, "the loop had committed past offset 2 before it was even published"},
	} {
		r := judgedLoop(t, c.events)
		if len(r.Reasons) == 0 || r.Reasons[0].Wrong != "LOST" || r.Reasons[0].Sentence != "When it rained, "+c.want+"." || hasSpecialRemedy(r.Reasons[0]) == strings.Contains(c.events, "end of the test") {
			t.Errorf("want %q:\n%s", c.want, r.Explain())
		}
	}
}

// The commit that lost a message stands out, and the reader sees where it came from.
func TestCommitThatLostMessageIsMarked(t *testing.T) {
	r := judgedLoop(t, twoMessages+`m1 delivery=1 w1 delivered; m1 delivery=1 w1 effect-fails; `+secondIsOK+passesFirst+endsPassed+`; m0 delivery=0 w1 worker-crashed "end of the test"`)
	text := strings.Join(strings.Fields(r.Explain()), " ")
	for _, want := range []string{"begins its work on offset 2", "begins its work on offset 3", "commits past offset 3: this passes offset 2, which had failed"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%s", want, r.Explain())
		}
	}
	if strings.Contains(text, "CRASHES") {
		t.Errorf("the end of the test looks like a crash:\n%s", r.Explain())
	}
}

func TestJudgeLoops(t *testing.T) {
	const (
		one      = `m1 delivery=0 w0 published 0/2 "c"; `
		reads    = `m1 delivery=1 w1 delivered; `
		fails    = `m1 delivery=1 w1 effect-fails "no"; `
		effect   = `m1 delivery=%[1]d w1 delivered; m1 delivery=%[1]d w1 effect; `
		stops    = `m1 delivery=1 w1 context-ended; m0 delivery=0 w1 loop-returned; m0 delivery=0 w1 loop-started; `
		cleanly  = `m1 delivery=0 w1 offset-committed 0/2; m0 delivery=0 w0 may-repeat; m0 delivery=0 w0 stops-cleanly`
		repeated = one + effect + `m1 delivery=0 w1 offset-committed 0/2; m1 delivery=0 w0 offsets-reset 0/2; `
	)
	first, second := fmt.Sprintf(effect, 1), fmt.Sprintf(effect, 2)
	for _, c := range []struct{ name, events, want string }{
		{"once", one + first + `m1 delivery=0 w1 offset-committed 0/2`, ""},
		{"still waits", one + `m1 delivery=0 w0 ends-waiting 0/2`, "STUCK"},
		{"in another topic after an error", one + `m1 delivery=1 w1 delivered; m1 delivery=1 w1 effect-fails; m1 delivery=0 w0 ends-passed 0/2; m1 delivery=0 w0 ends-elsewhere "dead"`, ""},
		{"in another topic without an error", one + `m1 delivery=1 w1 delivered; m1 delivery=0 w0 ends-passed 0/2; m1 delivery=0 w0 ends-elsewhere "dead"`, "PUT ASIDE"},
		{"in another topic after a shutdown", one + `m1 delivery=1 w1 delivered; m1 delivery=1 w1 context-ended; m1 delivery=1 w1 effect-fails "context canceled"; ` +
			`m1 delivery=0 w0 ends-passed 0/2; m1 delivery=0 w0 ends-elsewhere "dead"`, "PUT ASIDE"},
		{"in another topic again and again", one + reads + fails + fails + fails + second + `m1 delivery=0 w1 offset-committed 0/2; m1 delivery=0 w0 ends-repeated "dead"`, "NEVER ENDS"},
		{"in another topic once for each copy", one + `m1 delivery=0 w0 published 0/3 "c"; m1 delivery=0 w0 published 0/4 "c"; m1 delivery=0 w0 published 0/5 "c"; ` +
			reads + fails + fails + fails + `m1 delivery=0 w1 offset-committed 0/2; ` + second + `m1 delivery=0 w0 ends-repeated "dead"`, ""},
		{"in another topic once for each try, and then committed", one + reads + fails + fails + fails + `m1 delivery=0 w1 offset-committed 0/2; ` +
			`m1 delivery=0 w0 ends-repeated "dead"; m1 delivery=0 w0 ends-elsewhere "dead"; m1 delivery=0 w0 ends-passed 0/2`, ""},
		{"again and again in a retry topic", one + reads + fails + `m1 delivery=0 w1 offset-committed 0/2; ` + fails + fails + second + `m1 delivery=0 w0 ends-repeated "retry"`, ""},
		{"no offsets", one + `m1 delivery=0 w0 ends-waiting 0/2; m0 delivery=0 w0 never-commits`, "MISSING"},
		{"again after a crash before the commit", one + first + crash + second + `m1 delivery=0 w1 offset-committed 0/2`, ""},
		{"again after a reset", fmt.Sprintf(repeated, 1) + second + `m1 delivery=0 w1 offset-committed 0/2`, "DOUBLED"},
		{"again, and the team accepts it", fmt.Sprintf(repeated, 1) + second + `m0 delivery=0 w0 may-repeat`, ""},
		{"out of order", twoMessages + secondIsOK + first + `m0 delivery=0 w0 keeps-order`, "OUT OF ORDER"},
		{"out of order, because a copy is in another partition", twoMessages + `m2 delivery=0 w0 published 1/0 "c"; ` + secondIsOK + first + `m0 delivery=0 w0 keeps-order`, ""},
		{"again after a shutdown", one + first + `m1 delivery=1 w1 context-ended; m0 delivery=0 w1 loop-returned; ` + second + `m1 delivery=0 w1 offset-committed 0/2`, "DOUBLED"},
		{"before and after a clean stop", one + first + stops + second + cleanly, "DOUBLED"},
		{"twice after a clean stop", one + reads + stops + second + fmt.Sprintf(effect, 3) + cleanly, ""},
		{"again after a crash and a commit", one + first + crash + `m1 delivery=0 w2 offset-committed 0/2; ` + strings.TrimSuffix(second, "; "), "DOUBLED"},
		{"put aside at a shutdown, whatever the error says", one + reads + `m1 delivery=1 w1 context-ended; ` + fails + `m1 delivery=1 w1 put-aside`, "PUT ASIDE"},
		{"put aside after an error that reads like a shutdown", one + reads + `m1 delivery=1 w1 effect-fails "context canceled"; m1 delivery=1 w1 put-aside; m1 delivery=1 w1 context-ended`, ""},
		{"out of order, and nobody asks", twoMessages + secondIsOK + strings.TrimSuffix(first, "; "), ""},
	} {
		got := ""
		r := judgedLoop(t, c.events)
		if r.Verdict == checker.Violated {
			got = r.Reasons[0].Wrong
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q\n%s", c.name, got, c.want, r.Explain())
		}
	}
}

func TestUnreadableDeadLetterIsNoProof(t *testing.T) {
	const lost = `m1 delivery=0 w0 published 0/2 "c"; m1 delivery=1 w1 delivered; m1 delivery=1 w1 effect-fails; m1 delivery=0 w1 offset-committed 0/2; ` + endsPassed
	r := judgedLoop(t, lost+`; m1 delivery=0 w0 ends-unclear "dead"`)
	if r.Verdict != checker.Inconclusive || !strings.Contains(r.Limit, "your loop wrote to the topic dead") {
		t.Errorf("%s: %s", r.Verdict, r.Limit)
	}
	r = judgedLoop(t, lost)
	if text := r.Explain(); r.Verdict != checker.Violated || !strings.Contains(text, "  consumer 1\n") || !strings.Contains(text, "commits past offset 2 (it had") {
		t.Error(text)
	}
}

// NATS JetStream has no offsets, so its failures use other words.
func TestAckLoopsAreExplained(t *testing.T) {
	const (
		one      = `m1 delivery=0 w0 published 0/2 "c"; `
		works    = `m1 delivery=1 w1 delivered; `
		fails    = works + `m1 delivery=1 w1 effect-fails; `
		acked    = `m1 delivery=0 w1 offset-committed 0/2; `
		inTheEnd = `; m0 delivery=0 w0 acks-messages`
	)
	for _, c := range []struct{ events, want string }{
		{one + fails + acked + endsPassed, "LOST: When it rained, message 2 was acknowledged although it had failed, and no later attempt was seen."},
		{one + fails + `m1 delivery=0 w1 offset-committed 0/2 "a term"; ` + endsPassed, "LOST: When it rained, message 2 was ended by a term although it had failed, and no later attempt was seen."},
		{one + works + acked + crash + endsPassed, "LOST: When it rained, message 2 was acknowledged before its work was done, and then the consumer crashed."},
		{one + fails + works[:3] + `delivery=2 w1 delivered; ` + acked + endsPassed, "LOST: When it rained, message 2 came again, and was acknowledged without its effect."},
		{twoMessages + secondIsOK + passesFirst + crash + endsPassed, "LOST: When it rained, message 3 was acknowledged, and message 2 with it, which had not been handled yet, and then the consumer crashed."},
		{one + endsPassed, "LOST: When it rained, message 2 counts as done, but its effect never happened."},
		{one + fails + `m1 delivery=0 w0 ends-dropped "3 deliveries"`, "GIVEN UP: When it rained, the server gave up on message 2 after 3 deliveries, and its effect never happened."},
		{one + works + `m1 delivery=1 w1 effect; m0 delivery=0 w0 never-commits`, "NEVER ENDS: When it rained, the effect of message 2 happened, but the loop acknowledges no message, so each comes again."},
		{one + `m1 delivery=0 w0 ends-waiting 0/2`, "STUCK: When it rained, message 2 was never handled, although nothing was broken any more and a new consumer had started."},
		{one + works + `m1 delivery=1 w1 effect; ` + strings.TrimSuffix(acked, "; "), ""},
	} {
		got := ""
		r := judgedLoop(t, c.events+inTheEnd)
		if len(r.Reasons) > 0 {
			got = r.Reasons[0].Wrong + ": " + r.Reasons[0].Sentence
		}
		if got != c.want {
			t.Errorf("%s\nwant %s\n%s", got, c.want, r.Explain())
		}
	}
}

func TestFailureSpeaksWordsOfBroker(t *testing.T) {
	words := deliverylog.BrokerWords{AfterFailure: "Call Nack with requeue.", SessionOver: "its channel is closed"}.Event()
	r := judgedLoop(t, twoMessages+secondIsOK+`m1 delivery=1 w1 delivered; m1 delivery=1 w1 effect-fails; m1 delivery=0 w1 offset-committed 0/2; m0 delivery=0 w1 session-over; `+
		endsPassed+fmt.Sprintf(`; m0 delivery=0 w0 acks-messages; m0 delivery=0 w0 %s %q`, words.What, words.Detail))
	if text := r.Explain(); !strings.Contains(r.Reasons[0].Advice, "Call Nack with requeue.") || !strings.Contains(text, "its channel is closed") {
		t.Error(text)
	}
}
