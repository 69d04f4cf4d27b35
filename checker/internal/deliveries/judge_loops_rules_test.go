package deliveries_test

import (
	"strings"
	"testing"
)

// Steps for [judgedLoop]. Unless the name says otherwise, they belong to message 1, its first delivery and consumer 1.
const (
	loopPublished = `m1 delivery=0 w0 published 0/2 "c"; `
	loopCopy      = `m1 delivery=0 w0 published 0/9 "c"; `
	loopReads     = `m1 delivery=1 w1 delivered; `
	loopWorks     = loopReads + `m1 delivery=1 w1 effect; `
	loopRepeats   = `m1 delivery=2 w1 delivered; m1 delivery=2 w1 effect; `
	loopFails     = `m1 delivery=1 w1 effect-fails; `
	loopCommits   = `m1 delivery=0 w1 offset-committed 0/2; `
	loopAskedEnd  = `m1 delivery=1 w1 context-ended; `
	loopRestarts  = `m0 delivery=0 w1 loop-returned; m0 delivery=0 w1 loop-started; `
	loopPassed    = endsPassed + `; `
	loopWaits     = `m1 delivery=0 w0 ends-waiting 0/2; `
	loopDropped   = `m1 delivery=0 w0 ends-dropped "3 deliveries"; `
	loopAside     = `m1 delivery=0 w0 ends-elsewhere "dead"; `
	loopStalls    = `m1 delivery=0 w0 loop-stalled "1s"; `
	loopPoison    = `m1 delivery=0 w0 never-works "bad JSON"; `
)

// loopFact is a step that concerns the whole log.
func loopFact(step string) string { return "m0 delivery=0 w0 " + step + "; " }

func TestLoopLostEffectRules(t *testing.T) {
	const (
		read  = loopPublished + loopReads
		named = read + `m1 delivery=1 w1 effect-expected "mail"; m1 delivery=1 w1 effect-expected "bill"; m1 delivery=1 w1 effect "mail"; `
	)
	ownOffsets, acks := loopFact("never-commits"), loopFact("acks-messages")
	checkRules(t, judgedLoop, []ruleCase{
		{"committed with the effect", loopPublished + loopWorks + loopCommits, rulePass},
		{"committed without the effect", read + loopCommits + loopPassed, ruleLost},
		{"never published", "m0 delivery=0 w1 loop-started; " + loopReads, rulePass},
		{"poison message skipped", read + loopPoison + loopCommits + loopPassed, rulePass},
		{"both named effects", named + `m1 delivery=1 w1 effect "bill"; ` + loopCommits, rulePass},
		{"one of two named effects", named + loopCommits, ruleLost},
		{"unnamed effect is missing", read + `m1 delivery=1 w1 effect-expected; m1 delivery=1 w1 effect "mail"; ` + loopCommits, ruleLost},
		{"data matches", read + loopCommits + "m1 delivery=0 w0 result-matches", rulePass},
		{"data is short", loopPublished + loopWorks + loopCommits + "m1 delivery=0 w0 result-short", ruleLost},
		{"data is beyond", read + loopCommits + "m1 delivery=0 w0 result-beyond", ruleDoubled},
		{"unreadable dead letter", read + loopCommits + loopPassed + `m1 delivery=0 w0 ends-unclear "dead"`, ruleInconclusive},
		{"unreadable dead letter beside the effect", loopPublished + loopWorks + `m1 delivery=0 w0 ends-unclear "dead"`, rulePass},
		{"unreadable dead letter beside another loss", twoMessages + `m1 delivery=0 w0 ends-unclear "dead"; m2 delivery=0 w0 ends-passed 0/3`, ruleLost},
		{"own offsets with the effect", loopPublished + loopWorks + ownOffsets, rulePass},
		{"own offsets without the effect", read + ownOffsets, ruleMissing},
		{"no acks with the effect", loopPublished + loopWorks + acks + ownOffsets, ruleNeverEnds},
		{"no acks without the effect", read + loopWaits + acks + ownOffsets, ruleStuck},
		{"ack with the effect", loopPublished + loopWorks + loopCommits + acks, rulePass},
		{"dropped without the effect", read + loopDropped, ruleGivenUp},
		{"dropped with the effect", loopPublished + loopWorks + loopDropped, rulePass},
		{"dropped while a copy waits", read + loopDropped + loopWaits, ruleStuck},
	})
}

func TestLoopSkipRules(t *testing.T) {
	const read, skips = loopPublished + loopReads, loopCommits + loopPassed
	maySkip := loopFact("may-skip")
	cases := []ruleCase{
		{"two failures without the option", read + loopFails + loopFails + skips, ruleLost},
		{"one failure", read + loopFails + skips + maySkip, ruleLost},
		{"dropped after one failure", read + loopFails + loopDropped + maySkip, rulePass},
		{"dropped without a failure", read + loopDropped + maySkip, ruleGivenUp},
		{"broken network", read + "m1 delivery=1 w1 network-broken; " + skips + maySkip, rulePass},
		{"server crash", read + loopFact("server-crashed") + skips + maySkip, rulePass},
		{"server crash without the option", read + loopFact("server-crashed") + skips, ruleLost},
	}
	for _, failure := range []string{"effect-fails", "effect-panics", "server-error", "request-lost", "reply-lost"} {
		cases = append(cases, ruleCase{"second failure is " + failure, read + loopFails + "m1 delivery=1 w1 " + failure + "; " + skips + maySkip, rulePass})
	}
	checkRules(t, judgedLoop, cases)
}

func TestLoopDeadLetterRules(t *testing.T) {
	const (
		read        = loopPublished + loopReads
		otherPoison = `m2 delivery=0 w0 published 0/3 "c"; m2 delivery=0 w0 never-works "bad JSON"; `
	)
	checkRules(t, judgedLoop, []ruleCase{
		{"nothing failed", read + loopAside, rulePutAside},
		{"effect failed", read + loopFails + loopAside, rulePass},
		{"request was lost", read + "m1 delivery=1 w1 request-lost; " + loopAside, rulePass},
		{"effect happened", loopPublished + loopWorks + loopAside, rulePass},
		{"poison message", read + loopPoison + loopAskedEnd + loopAside, rulePass},
		{"poison message in the batch", read + otherPoison + loopAside, rulePass},
		{"crash at the end of the test", read + crash + loopAside, rulePutAside},
		{"shutdown", read + loopAskedEnd + loopFails + loopAside, rulePutAside},
		{"failure before the shutdown", read + loopFails + loopAskedEnd + loopAside, rulePass},
		{"failure after the restart", read + loopAskedEnd + loopRestarts + loopFails + loopAside, rulePass},
		{"failure of another consumer", read + loopAskedEnd + "m1 delivery=2 w2 delivered; m1 delivery=2 w2 effect-fails; " + loopAside, rulePass},
		{"shutdown and another fault", read + loopAskedEnd + "m1 delivery=1 w1 request-lost; " + loopAside, rulePass},
		{"shutdown and a poison message", read + otherPoison + loopAskedEnd + loopAside, rulePass},
		{"shutdown that ends in a crash", read + loopAskedEnd + crash + loopAside, rulePass},
		{"crash after the restart", read + loopAskedEnd + loopRestarts + crash + loopAside, rulePutAside},
		{"shutdown at the end of the test", read + "m0 delivery=0 w1 context-ended; " + loopFails + loopAside, rulePass},
		{"shutdown during and after the test", read + loopAskedEnd + loopAside + "m0 delivery=0 w1 context-ended", rulePutAside},
	})
}

func TestRepeatedDeadLetterRules(t *testing.T) {
	const (
		twice    = loopPublished + loopReads + loopFails + loopFails
		repeated = `m1 delivery=0 w0 ends-repeated "dead"; `
	)
	checkRules(t, judgedLoop, []ruleCase{
		{"three failures", twice + loopFails + loopRepeats + loopCommits + repeated, ruleNeverEnds},
		{"two failures", twice + loopRepeats + loopCommits + repeated, rulePass},
		{"third failure after the commit", twice + loopCommits + loopFails + loopRepeats + repeated, rulePass},
		{"no repeated dead letter", twice + loopFails + loopRepeats + loopCommits, rulePass},
		{"second copy", twice + loopCopy + loopFails + loopRepeats + repeated, rulePass},
		{"ends in the other topic", twice + loopFails + repeated + loopAside, rulePass},
		{"refused commit", twice + loopFails + "m1 delivery=0 w1 commit-refused 0/2; " + loopRepeats + repeated, rulePass},
	})
}

func TestLoopRepeatRules(t *testing.T) {
	const (
		first = loopPublished + loopWorks
		other = `m2 delivery=0 w0 published 0/3 "c"; m2 delivery=1 w1 delivered; m2 delivery=1 w1 effect; `
		lost  = "m2 delivery=1 w1 request-lost; "
	)
	checkRules(t, judgedLoop, []ruleCase{
		{"no fault", first + loopRepeats, ruleDoubled},
		{"crash", first + crash + loopRepeats, ruleForgiven},
		{"crash of another consumer", first + "m0 delivery=0 w2 worker-crashed; " + loopRepeats, ruleDoubled},
		{"crash after the commit", first + loopCommits + crash + loopRepeats, ruleDoubled},
		{"crash after an unseen commit", first + "m1 delivery=0 w1 commit-unseen 0/2; " + crash + loopRepeats, ruleDoubled},
		{"crash after a refused commit", first + "m1 delivery=0 w1 commit-refused 0/2; " + crash + loopRepeats, ruleForgiven},
		{"restart", first + loopRestarts + loopRepeats, ruleDoubled},
		{"crash after a restart", first + loopRestarts + crash + loopRepeats, ruleDoubled},
		{"crash after its own commit, duplicate in hand", first + "m1 delivery=2 w2 delivered; " + loopCommits + crash + "m1 delivery=2 w2 effect", ruleDoubled},
		{"crash after another consumer's commit, duplicate in hand", first + "m1 delivery=2 w2 delivered; m1 delivery=0 w2 offset-committed 0/2; " + crash + "m1 delivery=2 w2 effect", ruleForgiven},
		{"lost request", first + "m1 delivery=1 w1 request-lost; " + loopRepeats, ruleForgiven},
		{"lost request of the duplicate", first + "m1 delivery=2 w1 delivered; m1 delivery=2 w1 request-lost; m1 delivery=2 w1 effect", ruleDoubled},
		{"lost request in the batch", first + other + lost + loopRepeats, ruleForgiven},
		{"lost request of another consumer", first + strings.ReplaceAll(other+lost, "w1", "w2") + loopRepeats, ruleDoubled},
		{"failed effect in the batch", first + other + "m2 delivery=1 w1 effect-fails; " + loopRepeats, ruleDoubled},
		{"broken network in the batch", first + other + "m2 delivery=1 w1 network-broken; " + loopRepeats, ruleForgiven},
		{"crash that names the message", first + "m1 delivery=1 w1 worker-crashed; " + loopRepeats, ruleForgiven},
	})
}

func TestOrderlyStopRules(t *testing.T) {
	const first, stops = loopPublished + loopWorks, loopAskedEnd + loopRestarts
	mayRepeat := loopFact("may-repeat")
	cleanly := mayRepeat + loopFact("stops-cleanly")
	checkRules(t, judgedLoop, []ruleCase{
		{"repeat across the stop", first + stops + loopRepeats + cleanly, ruleDoubled},
		{"without the option", first + stops + loopRepeats + mayRepeat, ruleForgiven},
		{"no repeat", first + stops + cleanly, rulePass},
		{"another effect after the stop", first + stops + `m1 delivery=2 w1 delivered; m1 delivery=2 w1 effect "mail"; ` + cleanly, rulePass},
		{"repeat before the stop", first + loopRepeats + stops + cleanly, ruleForgiven},
		{"repeat after the stop", loopPublished + "m1 delivery=0 w1 context-ended; " + loopRestarts + loopWorks + loopRepeats + cleanly, ruleForgiven},
		{"loop returned by itself", first + loopRestarts + loopRepeats + cleanly, ruleForgiven},
		{"second copy", first + loopCopy + stops + loopRepeats + cleanly, ruleForgiven},
		{"second consumer", first + "m0 delivery=0 w2 loop-started; " + stops + loopRepeats + cleanly, ruleForgiven},
		{"refused commit", first + "m1 delivery=0 w1 commit-refused 0/2; " + stops + loopRepeats + cleanly, ruleForgiven},
	})
	checkRules(t, judgedAtOnce, []ruleCase{{"stop in the microsecond of both deliveries", first + stops + loopRepeats + cleanly, ruleDoubled}})
}

func TestLoopLivenessRules(t *testing.T) {
	const panics, poison = loopPublished + loopReads + "m1 delivery=1 w1 effect-panics; ", loopPublished + loopPoison
	checkRules(t, judgedLoop, []ruleCase{
		{"survives a panic", panics + loopRepeats, rulePass},
		{"dies of a panic", panics + "m1 delivery=0 w1 loop-panicked; " + loopRepeats, ruleDies},
		{"stalls until a restart", loopPublished + loopStalls + loopWorks, ruleStuck},
		{"waits without the effect", loopPublished + loopWaits, ruleStuck},
		{"waits with the effect", loopPublished + loopWorks + loopWaits, rulePass},
		{"poison message waits", poison + loopWaits, ruleNeverEnds},
		{"poison message is passed", poison + loopPassed, rulePass},
		{"poison message with own offsets", poison + loopWaits + loopFact("never-commits"), rulePass},
		{"poison message blocks another", twoMessages + loopPoison + loopWaits + `m2 delivery=0 w0 loop-stalled "1s"; m2 delivery=0 w0 ends-waiting 0/3`, ruleStuck},
	})
}

func TestLoopKeyOrderRules(t *testing.T) {
	const (
		swapped   = secondIsOK + loopWorks
		writes    = loopReads + "m1 delivery=1 w1 effect-in-transaction; "
		rowOfOne  = "m1 delivery=1 w1 effect-committed; "
		secondRow = "m2 delivery=1 w1 delivered; m2 delivery=1 w1 effect-committed; "
	)
	ordered := loopFact("keeps-order")
	cases := []ruleCase{
		{"in order", twoMessages + loopWorks + secondIsOK + ordered, rulePass},
		{"swapped", twoMessages + swapped + ordered, ruleOutOfOrder},
		{"swapped without the option", twoMessages + swapped, rulePass},
		{"another key", loopPublished + `m2 delivery=0 w0 published 0/3 "d"; ` + swapped + ordered, rulePass},
		{"another partition", loopPublished + `m2 delivery=0 w0 published 1/3 "c"; ` + swapped + ordered, rulePass},
		{"later copy of the first", twoMessages + loopCopy + loopWorks + secondIsOK + ordered, rulePass},
		{"swapped with a later copy", twoMessages + loopCopy + swapped + ordered, ruleOutOfOrder},
		{"copy in another partition", twoMessages + `m1 delivery=0 w0 published 1/0 "c"; ` + swapped + ordered, rulePass},
		{"late repeat of the first", twoMessages + loopWorks + secondIsOK + crash + loopRepeats + ordered, ruleForgiven},
		{"transaction written first", twoMessages + writes + secondIsOK + rowOfOne + ordered, rulePass},
		{"transaction written second", twoMessages + secondIsOK + writes + rowOfOne + ordered, ruleOutOfOrder},
		{"effect without a time", twoMessages + loopWorks + secondRow + ordered, rulePass},
		{"repeat outranks the order", twoMessages + swapped + loopRepeats + ordered, ruleDoubled},
	}
	checkRules(t, judgedLoop, cases)
	t.Run("within one microsecond", func(t *testing.T) { checkRules(t, judgedAtOnce, cases) })
}
