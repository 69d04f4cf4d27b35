package deliveries_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
)

// ruling is all that a report decides about a delivery log: the verdict, the invariant and the word. It leaves out the advice.
type ruling string

const (
	rulePass         ruling = "pass"
	ruleForgiven     ruling = "pass with a forgiven repeat"
	ruleGap          ruling = "pass with a gap"
	ruleInconclusive ruling = "inconclusive"

	ruleDoubled    ruling = "AtMostOneEffect: DOUBLED"
	ruleLost       ruling = "NoLostEffect: LOST"
	ruleMissing    ruling = "NoLostEffect: MISSING"
	rulePutAside   ruling = "NoLostEffect: PUT ASIDE"
	ruleGivenUp    ruling = "NoLostEffect: GIVEN UP"
	ruleHangs      ruling = "EveryCallReturns: HANGS"
	ruleDies       ruling = "EveryCallReturns: DIES"
	ruleStuck      ruling = "EveryMessageEnds: STUCK"
	ruleNeverEnds  ruling = "EveryMessageEnds: NEVER ENDS"
	ruleOutOfOrder ruling = "KeyOrderKept: OUT OF ORDER"
	rulePhantom    ruling = "NoPhantomEvent: PHANTOM"
	ruleNewID      ruling = "EventIDKept: NEW ID"
)

func rulingOf(r *checker.Report) ruling {
	switch {
	case r.Verdict == checker.Violated && len(r.Reasons) == 1:
		return ruling(string(r.Reasons[0].Invariant) + ": " + r.Reasons[0].Wrong)
	case r.Verdict == checker.Inconclusive && len(r.Reasons) == 0:
		return ruleInconclusive
	case r.Verdict != checker.Pass || len(r.Reasons) > 0:
		return "a verdict that contradicts its reasons"
	case len(r.Gaps) > 0:
		return ruleGap
	case r.Counts.Unavoidable > 0:
		return ruleForgiven
	}
	return rulePass
}

// ruleCase is one log. Its events may end in "; ".
type ruleCase struct {
	name, events string
	want         ruling
}

func checkRules(t *testing.T, judge func(t *testing.T, events string) checker.Report, cases []ruleCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			r := judge(t, strings.TrimSuffix(c.events, "; "))
			if got := rulingOf(&r); got != c.want {
				t.Errorf("got %q, want %q for\n%s\n%s", got, c.want, strings.ReplaceAll(c.events, "; ", "\n"), r.Explain())
			}
		})
	}
}

// judgedHandler uses a lease of 500ms, which may be over after 475ms.
func judgedHandler(t *testing.T, events string) checker.Report {
	t.Helper()
	return judged(t, "500ms", events)
}

func TestLostEffectRules(t *testing.T) {
	const (
		begins = "1 at 0s delivered; "
		acks   = "1 at 5ms acknowledged; "
		named  = begins + `1 at 0s effect-expected "mail"; 1 at 0s effect-expected "bill"; `
	)
	checkRules(t, judgedHandler, []ruleCase{
		{"ack with the effect", begins + "1 at 1ms effect; " + acks, rulePass},
		{"ack without the effect", begins + acks, ruleLost},
		{"error without the effect", begins + "1 at 5ms error", rulePass},
		{"committed transaction", begins + "1 at 1ms effect-in-transaction; " + acks + "1 at 9ms effect-committed", rulePass},
		{"rolled back transaction", begins + "1 at 1ms effect-in-transaction; " + acks, ruleLost},
		{"effect of an earlier delivery", begins + "1 at 1ms effect; 1 at 2ms error; 2 at 3ms delivered; 2 at 4ms acknowledged", rulePass},
		{"effect of a delivery that began just before the ack", begins + "2 at 4.999ms delivered; " + acks + "2 at 6ms effect", rulePass},
		{"effect of a delivery that began at the ack", begins + acks + "2 at 5ms delivered; 2 at 6ms effect", ruleLost},
		{"any name counts if none is expected", begins + `1 at 1ms effect "mail"; ` + acks, rulePass},
		{"the expected effect", begins + `1 at 0s effect-expected "mail"; 1 at 1ms effect "mail"; ` + acks, rulePass},
		{"another effect than expected", begins + `1 at 0s effect-expected "mail"; 1 at 1ms effect "bill"; ` + acks, ruleLost},
		{"both named effects", named + `1 at 1ms effect "mail"; 1 at 2ms effect "bill"; ` + acks, rulePass},
		{"one of two named effects", named + `1 at 1ms effect "mail"; ` + acks, ruleLost},
		{"second named effect after the ack", named + `1 at 1ms effect "mail"; ` + acks + `2 at 6ms delivered; 2 at 7ms effect "bill"`, ruleLost},
	})
}

func TestObservedResultRules(t *testing.T) {
	const done, matches, short, beyond = "1 at 0s delivered; 1 at 1ms acknowledged; ", "1 at 2s result-matches; ", "1 at 2s result-short; ", "1 at 2s result-beyond; "
	checkRules(t, judgedHandler, []ruleCase{
		{"matches", done + matches, rulePass},
		{"short", done + short, ruleLost},
		{"short without an ack", "1 at 0s delivered; 1 at 1ms error; " + short, rulePass},
		{"short despite a counted effect", "1 at 0s delivered; 1 at 1ms effect; 1 at 1ms acknowledged; " + short, ruleLost},
		{"beyond", done + beyond, ruleDoubled},
		{"beyond after the window", done + "1 at 1s window-over; " + beyond, ruleForgiven},
		{"wrong result after a right one", done + matches + short, ruleLost},
		{"right result after a wrong one", done + beyond + matches, ruleDoubled},
		{"first wrong result counts", done + short + beyond, ruleLost},
	})
}

func TestHandlerDeadLetterRules(t *testing.T) {
	const begins, aside = "1 at 0s delivered; ", "2 at 2ms delivered; 2 at 3ms put-aside; 2 at 4ms acknowledged"
	checkRules(t, judgedHandler, []ruleCase{
		{"after its own error", begins + "1 at 1ms error; " + aside, ruleLost},
		{"after a failed effect", begins + "1 at 1ms effect-fails; 1 at 1ms error; " + aside, rulePass},
		{"beside another delivery", begins + aside, rulePass},
		{"fault without a dead letter", begins + "1 at 1ms effect-fails; 1 at 2ms acknowledged", ruleLost},
	})
	const first, second = "m1 delivery=1 w1 delivered; ", "m2 delivery=1 w1 delivered; m2 delivery=1 w1 put-aside; m2 delivery=1 w1 acknowledged"
	checkRules(t, judgedLoop, []ruleCase{
		{"worker lost its network earlier", first + "m1 delivery=1 w1 network-broken; " + second, rulePass},
		{"worker has restarted since", first + "m1 delivery=1 w1 network-broken; m1 delivery=1 w1 worker-crashed; " + second, ruleLost},
		{"fault of another message", first + "m1 delivery=1 w1 effect-fails; " + second, ruleLost},
		{"server crashed during another message", first + "m2 delivery=1 w2 delivered; m1 delivery=1 w1 server-crashed; m2 delivery=1 w2 put-aside; m2 delivery=1 w2 acknowledged", rulePass},
	})
}

func TestHandlerLivenessRules(t *testing.T) {
	const begins, fails, givenUp = "1 at 0s delivered; ", `1 at 2ms error "busy"; `, "1 at 3s given-up; "
	checkRules(t, judgedHandler, []ruleCase{
		{"returns after its context ended", begins + "1 at 1ms context-ended; " + fails, rulePass},
		{"hangs after its context ended", begins + "1 at 1ms context-ended; 1 at 2s does-not-return", ruleHangs},
		{"given up without the effect", begins + fails + givenUp, ruleStuck},
		{"given up with the effect", begins + "1 at 1ms effect; " + fails + givenUp, ruleNeverEnds},
		{"given up with matching data", begins + fails + givenUp + "1 at 3s result-matches", ruleNeverEnds},
		{"given up with short data", begins + fails + givenUp + "1 at 3s result-short", ruleStuck},
		{"hang outranks giving up", begins + "1 at 2s does-not-return; " + givenUp, ruleHangs},
		{"repeat outranks a hang", begins + "1 at 1ms effect; 1 at 1ms effect; 1 at 2s does-not-return", ruleDoubled},
	})
}

func TestAcceptedDamageRules(t *testing.T) {
	const (
		lost     = "1 at 0s delivered; 1 at 1ms acknowledged; "
		once     = "1 at 0s delivered; 1 at 1ms effect; 1 at 1ms acknowledged; "
		twice    = once + "2 at 2ms delivered; 2 at 3ms effect; 2 at 4ms acknowledged; "
		lostData = "1 at 1s server-lost-data"
	)
	checkRules(t, judgedHandler, []ruleCase{
		{"repeat", twice, ruleDoubled},
		{"repeat that the team accepts", twice + "1 at 1s may-repeat", ruleForgiven},
		{"loss where the team accepts repeats", lost + "1 at 1s may-repeat", ruleLost},
		{"repeat after data loss", twice + lostData, ruleGap},
		{"loss after data loss", lost + lostData, ruleGap},
		{"data loss without damage", once + lostData, rulePass},
		{"hang after data loss", "1 at 0s delivered; 1 at 1s does-not-return; " + lostData, ruleHangs},
		{"loss after a crash that kept the data", lost + "1 at 1s server-crashed", ruleLost},
	})
}

// A report names one violation: the first loss, or else the first of any kind.
func TestReportedViolationRules(t *testing.T) {
	const (
		lost    = "mN delivery=1 w1 delivered; mN delivery=1 w1 acknowledged"
		doubled = "mN delivery=1 w1 delivered; mN delivery=1 w1 effect; mN delivery=1 w1 effect"
		hangs   = "mN delivery=1 w1 delivered; mN delivery=1 w1 does-not-return"
	)
	for _, c := range []struct {
		name, first, second string
		want                ruling
		delivery            int
	}{
		{"loss after a repeat", doubled, lost, ruleLost, 2},
		{"repeat after a loss", lost, doubled, ruleLost, 1},
		{"two losses", lost, lost, ruleLost, 1},
		{"repeat after a hang", hangs, doubled, ruleHangs, 1},
	} {
		r := judgedLoop(t, strings.ReplaceAll(c.first, "mN", "m1")+"; "+strings.ReplaceAll(c.second, "mN", "m2"))
		if got := rulingOf(&r); got != c.want || r.Reasons[0].WrongOperation != c.delivery {
			t.Errorf("%s: got %q, want %q at delivery %d\n%s", c.name, got, c.want, c.delivery, r.Explain())
		}
	}
}

func TestEffectCountRules(t *testing.T) {
	const once, again = "1 at 0s delivered; 1 at 1ms effect; ", "2 at 3ms delivered; 2 at 4ms effect; "
	for _, c := range []struct {
		name, events string
		want         checker.Effects
		forgiven     int
	}{
		{"none", "1 at 0s delivered; 1 at 1ms error", checker.Effects{None: 1}, 0},
		{"once", once + "1 at 2ms acknowledged", checker.Effects{Once: 1}, 0},
		{"wrong repeat", once + again + "2 at 5ms acknowledged", checker.Effects{More: 1, Extra: 1}, 0},
		{"forgiven repeat", once + "1 at 2ms worker-crashed; " + again + "2 at 5ms acknowledged", checker.Effects{Once: 1}, 1},
		{"one of each", once + "1 at 2ms worker-crashed; " + again + "2 at 5ms effect", checker.Effects{More: 1, Extra: 2}, 1},
		{"repeat after data loss", once + again + "2 at 5ms server-lost-data", checker.Effects{Once: 1}, 1},
	} {
		if r := judgedHandler(t, c.events); r.Effects != c.want || r.Counts.Unavoidable != c.forgiven {
			t.Errorf("%s: got %+v and %d forgiven, want %+v and %d", c.name, r.Effects, r.Counts.Unavoidable, c.want, c.forgiven)
		}
	}
}
