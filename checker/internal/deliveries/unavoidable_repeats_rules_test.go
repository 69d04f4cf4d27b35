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

// timedLog parses whole lines of a log, separated by "; ". The lease is 500ms.
func timedLog(t *testing.T, events string) *deliverylog.Log {
	t.Helper()
	lines := strings.Split(events, "; ")
	l, err := deliverylog.Parse(fmt.Sprintf("effectonce deliveries 1\nhandler \"h\"\nscene \"it rained\"\nadvice \"\"\nseed 1\nlease 500ms\n%s\nend %d\n", strings.Join(lines, "\n"), len(lines)))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// judgedAtOnce is like [judgedLoop], but all events happen in the same microsecond.
func judgedAtOnce(t *testing.T, events string) checker.Report {
	t.Helper()
	return judge.Deliveries(timedLog(t, "0s "+strings.ReplaceAll(events, "; ", "; 0s ")))
}

func TestFaultBetweenEffectsRules(t *testing.T) {
	const (
		begins = "1 at 0s delivered; "
		first  = begins + "1 at 2ms effect; "
		second = "2 at 5ms delivered; 2 at 6ms effect; "
	)
	checkRules(t, judgedHandler, []ruleCase{
		{"no fault", first + second, ruleDoubled},
		{"two different effects", first + `2 at 5ms delivered; 2 at 6ms effect "mail"`, rulePass},
		{"crash", first + "1 at 3ms worker-crashed; " + second, ruleForgiven},
		{"lost request", first + "1 at 3ms request-lost; " + second, ruleForgiven},
		{"lost reply", first + "1 at 3ms reply-lost; " + second, ruleForgiven},
		{"server error", first + "1 at 3ms server-error; " + second, ruleForgiven},
		{"fault just before the first effect", begins + "1 at 1.999ms request-lost; 1 at 2ms effect; " + second, ruleDoubled},
		{"fault at the first effect", first + "1 at 2ms request-lost; " + second, ruleForgiven},
		{"fault at the second effect", first + second + "1 at 6ms request-lost", ruleForgiven},
		{"fault just after the second effect", first + second + "1 at 6.001ms request-lost", ruleDoubled},
		{"fault of the second delivery", first + "2 at 5ms delivered; 2 at 5ms request-lost; 2 at 6ms effect", ruleDoubled},
		{"fault within one delivery", first + "1 at 3ms reply-lost; 1 at 4ms effect", ruleForgiven},
		{"fault before an ack", first + "1 at 3ms reply-lost; 1 at 4ms acknowledged; " + second, ruleDoubled},
		{"fault before an error", first + "1 at 3ms reply-lost; 1 at 4ms error; " + second, ruleForgiven},
		{"retried request", first + "1 at 3ms request-lost; 1 at 4ms retried; " + second, ruleDoubled},
		{"retried server error", first + "1 at 3ms server-error; 1 at 4ms retried; " + second, ruleDoubled},
		{"retry after a lost reply", first + "1 at 3ms reply-lost; 1 at 4ms retried; " + second, ruleForgiven},
		{"retry of only the last fault", first + "1 at 3ms request-lost; 1 at 4ms request-lost; 1 at 4ms retried; " + second, ruleForgiven},
		{"two crashes, three effects", first + "1 at 3ms worker-crashed; " + second + "2 at 7ms worker-crashed; 3 at 8ms delivered; 3 at 9ms effect", ruleForgiven},
		{"one crash, three effects", first + "1 at 3ms worker-crashed; " + second + "2 at 7ms error; 3 at 8ms delivered; 3 at 9ms effect", ruleDoubled},
	})
}

// A transaction or an idempotency key can prevent the repeat, so a crash is no excuse.
func TestPreventableRepeatRules(t *testing.T) {
	crash := func(first, second string) string {
		return "1 at 0s delivered; 1 at 1ms " + first + "; 1 at 2ms worker-crashed; 2 at 3ms delivered; 2 at 4ms " + second + "; 2 at 5ms acknowledged; "
	}
	const plain, keyed, written = "effect", "effect-with-key", "effect-in-transaction"
	checkRules(t, judgedHandler, []ruleCase{
		{"plain effects", crash(plain, plain), ruleForgiven},
		{"first has a key", crash(keyed, plain), ruleDoubled},
		{"second has a key", crash(plain, keyed), ruleDoubled},
		{"same key", crash(keyed, "effect-replayed"), rulePass},
		{"first transaction rolled back", crash(written, written) + "2 at 9ms effect-committed", rulePass},
		{"both transactions committed", crash(written, written) + "1 at 9ms effect-committed; 2 at 9ms effect-committed", ruleDoubled},
		{"only the second is in a transaction", crash(plain, written) + "2 at 9ms effect-committed", ruleDoubled},
	})
}

func TestDedupWindowRules(t *testing.T) {
	const done, over = "1 at 0s delivered; 1 at 1ms effect; 1 at 2ms acknowledged; ", "1 at 9s window-over; "
	const committed = "1 at 0s delivered; 1 at 2ms acknowledged; %s2 at 9s delivered; 2 at 9s acknowledged; 1 at 10s effect-committed; 2 at 10s effect-committed"
	checkRules(t, judgedHandler, []ruleCase{
		{"repeat just before the end", done + "2 at 8.9s delivered; 2 at 8.999999s effect; " + over, ruleDoubled},
		{"repeat at the end", done + "2 at 8.9s delivered; " + over + "2 at 9s effect", ruleForgiven},
		{"first end counts", done + over + "2 at 10s delivered; 2 at 10s effect; 1 at 18s window-over", ruleForgiven},
		{"one delivery repeats after the end", done + over + "2 at 9s delivered; 2 at 9s effect; 2 at 9s effect", ruleDoubled},
		{"transaction without a time, in the window", fmt.Sprintf(committed, ""), ruleDoubled},
		{"transaction without a time, after the window", fmt.Sprintf(committed, over), ruleForgiven},
	})
}

func TestLeaseEndRules(t *testing.T) {
	const takeover = "1 at 0s delivered; 1 at 0s effect; 1 at 0s stands-after-effect; 2 at %[1]v delivered; 2 at %[1]v effect"
	for lease, end := range map[string]time.Duration{"500ms": 475 * time.Millisecond, "1s": 950 * time.Millisecond, "2s": 900 * time.Millisecond, "20s": 18 * time.Second} {
		judge := func(t *testing.T, events string) checker.Report { return judged(t, lease, events) }
		checkRules(t, judge, []ruleCase{
			{"at the earliest end of " + lease, fmt.Sprintf(takeover, end), ruleDoubled},
			{"just after the earliest end of " + lease, fmt.Sprintf(takeover, end+time.Microsecond), ruleForgiven},
		})
	}
}

func TestLostClaimRules(t *testing.T) {
	const (
		first   = "1 at 0s delivered; 1 at 1ms effect; "
		soon    = "2 at 5ms delivered; 2 at 6ms effect; "
		late    = "2 at 600ms delivered; 2 at 601ms effect; "
		renewed = "1 at 1s renews-claims"
		stands  = "1 at 0s delivered; 1 at 0s stands-before-effect; "
	)
	checkRules(t, judgedHandler, []ruleCase{
		{"returned at the end of the lease", first + "1 at 475ms error; " + late, ruleDoubled},
		{"returned just after the lease", first + "1 at 475.001ms error; " + late, ruleForgiven},
		{"worker renews its claim", first + late + renewed, ruleDoubled},
		{"stale worker repeats after a takeover", stands + late + "1 at 700ms effect", ruleForgiven},
		{"stale worker repeats after an early takeover", stands + soon + "2 at 7ms acknowledged; 1 at 700ms effect", ruleDoubled},
		{"renewing worker lost its network", first + "1 at 2ms network-broken; " + late + renewed, ruleForgiven},
		{"network broke at the second effect", first + soon + "1 at 6ms network-broken", ruleForgiven},
		{"network broke just after the second effect", first + soon + "1 at 6.001ms network-broken", ruleDoubled},
		{"network broke within one delivery", first + "1 at 2ms network-broken; 1 at 3ms effect", ruleDoubled},
		{"server crashed during the work", first + "1 at 2ms server-crashed; 1 at 3ms error; " + soon, ruleForgiven},
		{"server crashed after the work", first + "1 at 2ms error; 1 at 3ms server-crashed; " + soon, ruleDoubled},
	})
}

// If both deliveries begin within the lease and the kit holds neither, a takeover looks like a missing claim.
func TestSlowWorkRules(t *testing.T) {
	slow := func(secondBegins string) string {
		return "1 at 0s delivered; 2 at " + secondBegins + " delivered; 1 at 600ms effect; 2 at 601ms effect; "
	}
	checkRules(t, judgedHandler, []ruleCase{
		{"both begin at once", slow("0s"), ruleInconclusive},
		{"second begins at the end of the lease", slow("475ms"), ruleInconclusive},
		{"second begins just after the lease", slow("475.001ms"), ruleForgiven},
		{"kit held a worker", slow("0s") + "1 at 1s stands-after-effect", ruleForgiven},
		{"kit let time pass", slow("0s") + "1 at 1s time-passes", ruleForgiven},
		{"team accepts repeats", slow("0s") + "1 at 1s may-repeat", ruleForgiven},
		{"different effects", `1 at 0s delivered; 2 at 0s delivered; 1 at 600ms effect "mail"; 2 at 601ms effect "bill"`, rulePass},
		{"violation of the same message", slow("0s") + "1 at 2s does-not-return", ruleHangs},
	})
}

func TestExcusedByDelayRules(t *testing.T) {
	const (
		first = "0s m1 delivery=1 w1 delivered; 1ms m1 delivery=1 w1 effect; "
		again = "575ms m1 delivery=2 w2 delivered; 575ms m1 delivery=2 w2 effect"
	)
	for _, c := range []struct {
		name, events string
		delay        time.Duration
		want         bool
	}{
		{"delay covers the overrun", first + again, 100 * time.Millisecond, true},
		{"delay is just too short", first + again, 100*time.Millisecond - time.Microsecond, false},
		{"crash is the excuse", first + "2ms m1 delivery=1 w1 worker-crashed; " + again, time.Second, false},
		{"repeat has no excuse", first + "2ms m1 delivery=1 w1 acknowledged; " + again, time.Second, false},
	} {
		if got := judge.ExcusedByDelay(timedLog(t, c.events), c.delay); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

// The delivery of a loop ends with its last work, because the commit may come much later.
func TestLoopLeaseRules(t *testing.T) {
	const (
		begins = `0s m1 delivery=0 w0 published 0/2 "c"; 0s m1 delivery=1 w1 delivered; `
		again  = "600ms m1 delivery=2 w2 delivered; 601ms m1 delivery=2 w2 effect; "
	)
	judge := func(t *testing.T, events string) checker.Report { return judge.Deliveries(timedLog(t, events)) }
	checkRules(t, judge, []ruleCase{
		{"fast work, late commit", begins + "1ms m1 delivery=1 w1 effect; " + again + "700ms m1 delivery=0 w1 offset-committed 0/2", ruleDoubled},
		{"work until the end of the lease", begins + "475ms m1 delivery=1 w1 effect; " + again, ruleDoubled},
		{"work beyond the lease", begins + "475.001ms m1 delivery=1 w1 effect; " + again, ruleForgiven},
		{"row found at the end of the test", begins + "1ms m1 delivery=1 w1 effect; " + again + `2s m1 delivery=1 w1 effect-committed "row"`, ruleDoubled},
	})
}
