package deliveries_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
)

func TestFactOfRunExcusesOnlyWhatItExplains(t *testing.T) {
	const (
		begins  = "m1 delivery=1 w1 delivered; "
		lost    = begins + "m1 delivery=1 w1 acknowledged; m1 delivery=1 w1 "
		doubled = begins + "m1 delivery=1 w1 effect; m1 delivery=1 w1 effect; m1 delivery=1 w1 "
		stuck   = begins + "m1 delivery=1 w1 error; m1 delivery=1 w1 given-up; m1 delivery=1 w1 "
		overdue = lost + `job-overdue "65s"; m1 delivery=1 w1 `
		aged    = "data-aged; m1 delivery=1 w1 "
		waits   = loopPublished + "m0 delivery=0 w1 loop-started; " + loopWaits + "m0 delivery=0 w0 "
	)
	phantom := loopFact("relay-tested") + relayBegins(1, "k") + relayCopy(1, "0/0", "orders") + "m1 delivery=1 w2 "
	for events, want := range map[string]string{
		lost + `beyond-declared "Declare it"`: "partial: Declare it",
		doubled + "beyond-declared":           "violated: DOUBLED",
		doubled + aged + `time-unmoved "day"`: "partial: reads a time that stayed: day",
		doubled + "time-unmoved":              "violated: DOUBLED",
		doubled + "data-aged":                 "violated: DOUBLED",
		stuck + aged + "time-unmoved":         "violated: STUCK",
		stuck + `lease-aged "leases of 5m"`:   "inconclusive: waiting for leases of 5m",
		lost + "lease-aged":                   "violated: LOST",
		stuck + "lease-unknown":               "inconclusive: declare it with HandlerLease",
		overdue + `lease-unknown "{seen}"`:    "partial: its lease may be longer, and {seen}",
		lost + "lease-unknown":                "violated: LOST",
		stuck + `lease-longer "9s"`:           "inconclusive: handled the message after 9s",
		waits + `lease-longer "1h"`:           "inconclusive: the data was 1h older",
		doubled + "lease-longer":              "violated: DOUBLED",
		stuck + "ended-in-rerun":              "inconclusive: too busy",
		lost + "ended-in-rerun":               "violated: LOST",
		phantom + "commit-unknown":            "not checked: gave up its commit",
		phantom + "error":                     "violated: PHANTOM",
	} {
		r := judgedLoop(t, events)
		result, text := resultOf(&r)
		wantResult, wantText, _ := strings.Cut(want, ": ")
		if result != wantResult || !strings.Contains(text, wantText) {
			t.Errorf("%s\n%s: %s\nwant %s", events, result, text, want)
		}
		if r.Verdict == checker.Violated {
			continue
		}
		if len(r.Withdrawn) != 1 {
			t.Fatalf("%s: the report keeps %d logs", events, len(r.Withdrawn))
		}
		stored, err := judge.Text(r.Withdrawn[0].History)
		if again, _ := resultOf(&stored); err != nil || again != result {
			t.Errorf("%s: the stored log is %s, %v", events, again, err)
		}
	}
}

func resultOf(r *checker.Report) (result, text string) {
	switch {
	case r.Verdict == checker.Violated:
		return "violated", r.Reasons[0].Wrong
	case r.Verdict == checker.Inconclusive:
		return "inconclusive", r.Limit
	case len(r.Doubts) > 0:
		return "partial", r.Doubts[0]
	}
	return "not checked", strings.Join(r.Gaps, "\n")
}
