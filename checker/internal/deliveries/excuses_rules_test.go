package deliveries_test

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
)

func TestExcuseCoversOnlyItsOwnViolation(t *testing.T) {
	const (
		doubled = "1 at 0s delivered; 1 at 1ms effect; 1 at 2ms acknowledged; 2 at 3ms delivered; 2 at 4ms effect; "
		stuck   = "1 at 0s delivered; 1 at 1ms effect-panics; 1 at 2ms error; 1 at 3ms given-up; "
	)
	for name, c := range map[string]struct {
		events, wrong string
		gaps, doubts  int
	}{
		"lost data":                     {events: doubled + "2 at 5ms server-lost-data", gaps: 1},
		"lost rows":                     {events: doubled + `2 at 5ms server-lost-data "rows of a table"`, doubts: 1},
		"lost data beside a hang":       {events: doubled + "2 at 5ms does-not-return; 2 at 5ms server-lost-data", wrong: "HANGS", gaps: 1},
		"data that cannot be read":      {events: doubled + "2 at 5ms server-data-unseen", doubts: 1},
		"stuck after a panic":           {events: stuck + "1 at 4ms error", wrong: "STUCK"},
		"stuck in shared memory":        {events: stuck + "1 at 4ms shares-memory", gaps: 1},
		"shared memory without a panic": {events: "1 at 0s delivered; 1 at 3ms given-up; 1 at 4ms shares-memory", wrong: "STUCK"},
		"doubled in shared memory":      {events: doubled + "2 at 5ms effect-panics; 2 at 5ms shares-memory", wrong: "DOUBLED"},
	} {
		r, wrong := judgedHandler(t, c.events), ""
		if len(r.Reasons) > 0 {
			wrong = r.Reasons[0].Wrong
		}
		if wrong != c.wrong || len(r.Gaps) != c.gaps || len(r.Doubts) != c.doubts {
			t.Errorf("%s: %q, gaps %q, doubts %q", name, wrong, r.Gaps, r.Doubts)
		}
	}
}

func TestRetriedRequestExcusesNoMessageOfItsBatch(t *testing.T) {
	const (
		batch = twoMessages + loopWorks + "m2 delivery=1 w1 delivered; m2 delivery=1 w1 effect; m2 delivery=1 w1 request-lost; "
		again = loopRepeats + loopCommits
	)
	checkRules(t, judgedLoop, []ruleCase{
		{"lost request", batch + again, ruleForgiven},
		{"retried request", batch + "m2 delivery=1 w1 retried; " + again, ruleDoubled},
	})
}

func TestLaterOutageExcusesNoSkip(t *testing.T) {
	const read, outage = loopPublished + loopReads, "m0 delivery=0 w1 network-broken; "
	checkRules(t, judgedLoop, []ruleCase{
		{"outage before the commit", read + outage + loopCommits + loopPassed + loopFact("may-skip"), rulePass},
		{"outage after the commit", read + loopCommits + outage + loopPassed + loopFact("may-skip"), ruleLost},
	})
}

// A store with whole seconds may end such a lease almost at once, but not before it began.
func TestLeaseJustAboveOneSecondForgivesNoMissingClaim(t *testing.T) {
	l := timedLog(t, "0s m1 delivery=1 w1 delivered; 1ms m1 delivery=2 w2 delivered; 2ms m1 delivery=1 w1 effect; 3ms m1 delivery=2 w2 effect")
	l.Lease = 1020 * time.Millisecond
	if r := judge.Deliveries(l); r.Verdict != checker.Violated {
		t.Errorf("%s, want a violation", r.Verdict)
	}
}

func TestLaterKillExcusesNoDeadLetterAtShutdown(t *testing.T) {
	const (
		asked  = loopPublished + loopReads + "m1 delivery=1 w1 context-ended; m1 delivery=1 w1 effect-fails; "
		killed = "m0 delivery=0 w1 worker-crashed; "
		aside  = `m1 delivery=0 w0 ends-elsewhere "dead"; ` + endsPassed
	)
	if r := judgedLoop(t, asked+loopCommits+killed+aside); r.Verdict != checker.Violated || r.Reasons[0].Wrong != "PUT ASIDE" {
		t.Errorf("killed after the commit: %s", r.Explain())
	}
	if r := judgedLoop(t, asked+killed+"m0 delivery=0 w1 loop-started; "+loopCommits+aside); r.Verdict != checker.Pass {
		t.Errorf("killed before the commit: %s", r.Explain())
	}
}
