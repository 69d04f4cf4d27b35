package deliveries_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// judged judges a log. events are lines of its text, separated by "; ". The words "1 at 5ms" stand
// for delivery 1 of message 1 to worker 1.
func judged(t *testing.T, lease, events string) checker.Report {
	t.Helper()
	lines := strings.Split(events, "; ")
	for i, line := range lines {
		var delivery int
		var at string
		if _, err := fmt.Sscanf(line, "%d at %s ", &delivery, &at); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		_, what, _ := strings.Cut(line, at+" ")
		lines[i] = fmt.Sprintf("%s m1 delivery=%d w%d %s", at, delivery, delivery, what)
	}
	l, err := deliverylog.Parse(fmt.Sprintf("effectonce deliveries 1\nhandler \"h\"\nscene \"it rained\"\nadvice \"\"\nseed 1\nlease %s\n%s\nend %d\n", lease, strings.Join(lines, "\n"), len(lines)))
	if err != nil {
		t.Fatal(err)
	}
	return judge.Deliveries(l)
}

func TestJudgeDeliveries(t *testing.T) {
	for _, c := range []struct{ name, events, want string }{
		{"once", "1 at 0s delivered; 1 at 1ms effect; 1 at 2ms acknowledged", ""},
		{"all within a microsecond", "1 at 0s delivered; 1 at 0s effect; 1 at 0s acknowledged; 2 at 0s delivered; 2 at 0s acknowledged", ""},
		{"acknowledged while the first worker is at work", "1 at 0s delivered; 2 at 1ms delivered; 2 at 2ms acknowledged; 1 at 3ms effect; 1 at 4ms acknowledged", ""},
		{"never", "1 at 0s delivered; 1 at 2ms acknowledged", "LOST"},
		{"the commit failed, and a duplicate made up for it", "1 at 0s delivered; 1 at 1ms effect-in-transaction; 1 at 1ms request-lost; 1 at 2ms acknowledged; " +
			"2 at 3ms delivered; 2 at 4ms effect-in-transaction; 2 at 5ms acknowledged; 2 at 9ms effect-committed", "LOST"},
	} {
		got := ""
		if r := judged(t, "500ms", c.events); r.Verdict == checker.Violated {
			got = r.Reasons[0].Wrong
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// If a handler has returned its error, no advice tells it to do so.
func TestLostMessageWasTakenForDone(t *testing.T) {
	const failed, busy = "1 at 0s delivered; 1 at 1ms effect-fails; ", "1 at 0s delivered; 1 at 1ms stands-before-effect; "
	for _, c := range []struct {
		name, events string
		want         bool
	}{
		{"returned its error", failed + "1 at 2ms error; 2 at 3ms delivered; 2 at 4ms acknowledged", true},
		{"swallowed its error", failed + "1 at 2ms acknowledged; 2 at 3ms delivered; 2 at 4ms acknowledged", false},
		{"swallowed the second error", failed + "1 at 2ms error; 2 at 3ms delivered; 2 at 4ms effect-fails; 2 at 5ms acknowledged", false},
		{"acknowledged while the first worker was at work", busy + "2 at 2ms delivered; 2 at 3ms acknowledged; 1 at 4ms error", false},
	} {
		r := judged(t, "500ms", c.events)
		if len(r.Reasons) == 0 || strings.HasPrefix(r.Reasons[0].Advice, "Mark a message as done only after") != c.want {
			t.Errorf("%s: want this advice: %v\n%s", c.name, c.want, r.Explain())
		}
	}
}

// The kit delivers a message once more when it is done. That is shown only if something happens.
func TestCheckIsShownOnlyIfItChangesSomething(t *testing.T) {
	const twice, check = "1 at 0s delivered; 1 at 1ms effect; 1 at 1ms effect; 1 at 2ms acknowledged", `; 2 at 3ms delivered "once more, as a check"; `
	for events, want := range map[string]bool{"2 at 4ms acknowledged": false, "2 at 4ms effect; 2 at 5ms acknowledged": true} {
		r := judged(t, "500ms", twice+check+events)
		if text := strings.Join(strings.Fields(r.Explain()), " "); strings.Contains(text, "receives the message once more, as a check") != want {
			t.Errorf("%s: want it shown: %v\n%s", events, want, r.Explain())
		}
	}
}

// A second effect outside the handler's database is forgiven only if no handler could have prevented it.
func TestUnavoidableEffectsAreForgiven(t *testing.T) {
	const twoWorkers = "1 at 0s delivered; 2 at %[1]s delivered; 2 at %[1]s effect; 2 at %[1]s acknowledged; 1 at %[1]s effect; 1 at %[1]s acknowledged"
	for _, c := range []struct {
		name, lease, events string
		forgiven            bool
	}{
		{"the first worker still had its lease", "500ms", fmt.Sprintf(twoWorkers, "400ms"), false},
		{"the first worker stood still for too long", "500ms", fmt.Sprintf(twoWorkers, "600ms"), true},
		{"a store with whole seconds ended the lease early", "3s", fmt.Sprintf(twoWorkers, "2.1s"), true},
		{"a long lease was still valid", "3s", fmt.Sprintf(twoWorkers, "1.5s"), false},
		{"crash after the effect", "500ms", "1 at 0s delivered; 1 at 1ms effect; 1 at 1ms worker-crashed; 2 at 600ms delivered; 2 at 601ms effect; 2 at 602ms acknowledged", true},
		{"the handler's own error after the effect", "500ms", "1 at 0s delivered; 1 at 1ms effect; 1 at 2ms error; 2 at 3ms delivered; 2 at 4ms effect; 2 at 5ms acknowledged", false},
		{"the server had done all that it was asked", "500ms", "1 at 0s delivered; 1 at 1ms effect; 1 at 2ms last-reply-lost; 1 at 2ms error; 2 at 3ms delivered; 2 at 4ms effect; 2 at 5ms acknowledged", false},
		{"shutdown after the effect", "500ms", "1 at 0s delivered; 1 at 1ms effect; 1 at 1ms context-ended; 1 at 2ms error; 2 at 600ms delivered; 2 at 601ms effect; 2 at 602ms acknowledged", false},
		{"slow work after an acknowledgement", "500ms", "1 at 0s delivered; 1 at 600ms effect; 1 at 600ms acknowledged; 2 at 601ms delivered; 2 at 1.3s effect; 2 at 1.3s acknowledged", false},
		{"one slow delivery with two effects", "500ms", "1 at 0s delivered; 1 at 1ms effect; 1 at 600ms effect; 1 at 600ms acknowledged", false},
		{"a retry hid the lost request", "500ms", "1 at 0s delivered; 1 at 1ms effect; 1 at 2ms request-lost; 1 at 3ms retried; 1 at 4ms error; 2 at 5ms delivered; 2 at 6ms effect; 2 at 7ms acknowledged", false},
		{"the window has passed", "500ms", "1 at 0s delivered; 1 at 1ms effect; 1 at 2ms acknowledged; 1 at 9s window-over; 2 at 9s delivered; 2 at 9s effect; 2 at 9s acknowledged", true},
		{"the effect is in a transaction", "500ms", "1 at 0s delivered; 1 at 1ms effect-in-transaction; 1 at 1ms reply-lost; 1 at 2ms error; 2 at 3ms delivered; 2 at 4ms effect-in-transaction; " +
			"2 at 5ms acknowledged; 1 at 9ms effect-committed; 2 at 9ms effect-committed", false},
	} {
		r := judged(t, c.lease, c.events)
		if got := r.Verdict == checker.Pass; got != c.forgiven || got != (r.Counts.Unavoidable == 1) {
			t.Errorf("%s: %s, %d unavoidable, want forgiven: %v", c.name, r.Verdict, r.Counts.Unavoidable, c.forgiven)
		}
	}
}
