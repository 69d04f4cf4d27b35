package deliveries_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// lateRelease has the steps of a worker that deletes the claim of its successor at some time, so that a third one repeats the effect.
func lateRelease(takeover, release, thirdAsks, effect string) string {
	steps := []string{
		`1 at 0s delivered`, `1 at 1ms statement "SET <m1> ? NX → OK"`,
		`2 at ` + takeover + ` delivered`, `2 at ` + takeover + ` statement "SET <m1> ? NX → OK"`,
		`1 at 700ms effect-fails`,
	}
	if thirdAsks == "before" {
		steps = append(steps, `3 at 700ms delivered`, `3 at 700ms statement "GET <m1> → nil"`)
	}
	steps = append(steps, `1 at 701ms statement "`+release+`"`, `1 at 702ms error`)
	if thirdAsks != "before" {
		steps = append(steps, `3 at 703ms delivered`)
	}
	steps = append(steps, `3 at 704ms statement "SET <m1> ? NX → OK"`,
		`3 at 705ms `+effect, `3 at 706ms acknowledged`, `2 at 707ms `+effect, `2 at 708ms acknowledged`)
	return strings.Join(steps, "; ")
}

func TestLateWorkerExcusesOnlyItsRepeat(t *testing.T) {
	const deletes, accepts = "DEL <m1> → 1", `; 1 at 1s risk-accepted "LateWorker"`
	checkRules(t, judgedHandler, []ruleCase{
		{"not accepted", lateRelease("600ms", deletes, "after", "effect"), ruleDoubled},
		{"late release", lateRelease("600ms", deletes, "after", "effect") + accepts, rulePass},
		{"takeover within the lease", lateRelease("300ms", deletes, "after", "effect") + accepts, ruleDoubled},
		{"release without a change", lateRelease("600ms", "DEL <m1> → 0", "after", "effect") + accepts, ruleDoubled},
		{"race for the takeover", lateRelease("600ms", deletes, "before", "effect") + accepts, ruleDoubled},
		{"new idempotency key", lateRelease("600ms", deletes, "after", "effect-with-key") + accepts, ruleDoubled},
		{"repeat in the database", lateRelease("600ms", deletes, "after", "effect") + "; 1 at 1s result-beyond" + accepts, ruleDoubled},
		{"loss beside it", lateRelease("600ms", deletes, "after", "effect") + "; 1 at 1s result-short" + accepts, ruleLost},
	})
}

func TestLateWorkerInMemoryExcusesOnlyItsRepeat(t *testing.T) {
	const (
		stands   = `1 at 0s delivered; 1 at 1ms stands-before-effect; `
		fails    = `1 at 700ms continues; 1 at 700ms effect-fails; 1 at 701ms error; `
		bothWork = `3 at 705ms effect; 3 at 706ms acknowledged; 2 at 707ms effect; 2 at 708ms acknowledged; 1 at 1s risk-accepted "LateWorker"`
	)
	checkRules(t, judgedHandler, []ruleCase{
		{"late release", stands + `2 at 600ms delivered; ` + fails + `3 at 703ms delivered; ` + bothWork, rulePass},
		{"takeover within the lease", stands + `2 at 300ms delivered; ` + fails + `3 at 703ms delivered; ` + bothWork, ruleDoubled},
		{"race for the takeover", stands + `2 at 600ms delivered; 3 at 600ms delivered; ` + fails + bothWork, ruleDoubled},
		{"race after the release", stands + fails + `2 at 702ms delivered; 3 at 703ms delivered; ` + bothWork, ruleDoubled},
	})
}

func TestLateJobExcusesSecondRunOfItsSuccessor(t *testing.T) {
	const (
		late, next = "m1 delivery=1001 w1 ", "m1 delivery=1002 w2 "
		claims     = `statement writes=kept "UPDATE jobs SET state = ? → UPDATE 1"; `
		begins     = enqueuer + "delivered; " + enqueuer + "acknowledged; " + late + "job-begins; " + late + claims + late + "stands-before-effect; "
		passes     = enqueuer + `time-passes "1m"; `
		runs       = next + "job-begins; " + next + claims + next + "effect; "
		third      = "m1 delivery=1003 w3 "
		sweeps     = third + "job-begins; " + third + `statement "RPUSH jobs ? → 1"; `
		pops       = third + `statement "BLPOP jobs ? → a value, a value"; `
		repeats    = third + "effect; " + enqueuer + `risk-accepted "LateWorker"`
		again      = next + claims + next + "effect; " + enqueuer + `risk-accepted "LateWorker"`
	)
	checkRules(t, judgedLoop, []ruleCase{
		{"late write", begins + passes + runs + late + claims + again, rulePass},
		{"write within the lease", begins + runs + late + claims + again, ruleDoubled},
		{"no late write", begins + passes + runs + again, ruleDoubled},
		{"the sweeper pops it after the late write", begins + passes + sweeps + runs + late + claims + pops + repeats, rulePass},
		{"the sweeper pops it before the late write", begins + passes + sweeps + runs + pops + late + claims + repeats, ruleDoubled},
	})
}

func TestHeldMarkOfJobExcusesRepeat(t *testing.T) {
	const (
		first, next = "m1 delivery=1001 w1 ", "m1 delivery=1002 w2 "
		claims      = `statement writes=kept "UPDATE jobs SET token = ? → UPDATE 1"; `
		marks       = first + `statement "UPDATE jobs SET state = ? → UPDATE 0"; `
		works       = enqueuer + "delivered; " + enqueuer + "acknowledged; " + first + "job-begins; " + first + claims + first + "effect; "
		passes      = enqueuer + `time-passes "1m"; `
		takesOver   = next + "job-begins; " + next + claims
		repeats     = next + "effect"
	)
	checkRules(t, judgedLoop, []ruleCase{
		{"the kit has held the mark", works + passes + takesOver + marks + repeats, ruleForgiven},
		{"no time has passed", works + takesOver + marks + repeats, ruleDoubled},
		{"no mark", works + passes + takesOver + repeats, ruleDoubled},
		{"no mark, and the same worker takes over", works + passes + first + claims + first + "effect", ruleDoubled},
		{"the mark has failed before the pause", works + marks + passes + takesOver + marks + repeats, ruleDoubled},
		{"the mark waits for a later batch", works + passes + takesOver + repeats + "; " + strings.TrimSuffix(marks, "; "), ruleDoubled},
	})
}

const (
	enqueuer, worker = "m1 delivery=1 w1 ", "m1 delivery=1001 w2 "
	enqueues         = enqueuer + "delivered; " + enqueuer + `statement "LPUSH jobs ? → 1"; ` + enqueuer + "acknowledged; "
	pops             = worker + "job-begins; " + worker + `statement "BRPOP high jobs ? → a value, a value"; `
	crashes          = worker + "worker-crashed; "
	isOverdue        = enqueuer + `job-overdue "2s"`
)

func TestQueueLosesJobExcusesOnlyItsLoss(t *testing.T) {
	accepts := func(keys ...string) string {
		return fmt.Sprintf("%s; %srisk-accepted %q", isOverdue, enqueuer, model.QueueLosesJob(keys...))
	}
	const (
		failsAtOther = worker + `statement "HGET job:<m1> ? → no reply"; ` + worker + `request-lost "hget"; `
		swallows     = enqueuer + "delivered; " + enqueuer + `statement "LPUSH jobs ? → error OOM"; ` + enqueuer + "server-error; " + enqueuer + "acknowledged; "
		begins       = worker + "job-begins; " + worker
		second       = `m2 delivery=1 w1 delivered; m2 delivery=1 w1 acknowledged; `
		duplicate    = "m1 delivery=2 w2 "
		fails        = duplicate + "error; "
		third        = "m1 delivery=3 w1 "
		next         = "m1 delivery=1002 w1 "
		locks        = worker + `statement "SET lock:<m1> ? NX → OK"; `
		skips        = next + "job-begins; " + next + `statement "BRPOP jobs ? → a value, a value"; ` + next + `statement "SET lock:<m1> ? NX → nil"; `
	)
	breaks := func(who, how string) string { return fmt.Sprintf("%snetwork-broken %q; ", who, how) }
	checkRules(t, judgedLoop, []ruleCase{
		{"not accepted", enqueues + pops + crashes + isOverdue, ruleLost},
		{"crash after the pop", enqueues + pops + crashes + accepts("jobs"), rulePass},
		{"shutdown after the pop", enqueues + pops + worker + "context-ended; " + accepts("jobs"), rulePass},
		{"pop during a shutdown", enqueues + begins + "context-ended; " + worker + `statement "BRPOP jobs ? → a value, a value"; ` + accepts("jobs"), rulePass},
		{"pop by the next process", enqueues + "m1 delivery=1 w2 context-ended; " + pops + accepts("jobs"), ruleLost},
		{"lost reply to the pop", enqueues + pops + worker + `reply-lost "brpop"; ` + accepts("j*s"), rulePass},
		{"another queue", enqueues + pops + crashes + accepts("job", "mail*"), ruleLost},
		{"crash of another worker", enqueues + pops + enqueuer + "worker-crashed; " + accepts("jobs"), ruleLost},
		{"fault at another key", enqueues + pops + failsAtOther + accepts("jobs"), ruleLost},
		{"fault at a named key", enqueues + pops + failsAtOther + accepts("jobs", "job:*"), rulePass},
		{"outage at a named key", enqueues + pops + worker + `statement "HGET job:<m1> ? → no reply"; ` + worker + `network-broken "outage"; ` +
			worker + `request-lost "hget"; ` + accepts("jobs", "job:*"), rulePass},
		{"outage at another key", enqueues + pops + breaks(worker, "outage") + failsAtOther + accepts("jobs"), rulePass},
		{"outage of a later delivery", enqueues + pops + duplicate + "delivered; " + breaks(duplicate, "outage") + fails + accepts("jobs"), rulePass},
		{"outage of another worker", enqueues + pops + breaks(enqueuer, "outage") + accepts("jobs"), ruleLost},
		{"cut off delivery", enqueues + pops + duplicate + "delivered; " + breaks(duplicate, "cut-off") + fails + accepts("jobs"), ruleLost},
		{"pop in a bad network", enqueues + duplicate + "delivered; " + breaks(duplicate, "slicer") + third + "delivered; " + pops + accepts("jobs"), rulePass},
		{"pop as the network heals", enqueues + duplicate + "delivered; " + breaks(duplicate, "slicer") + fails + pops + accepts("jobs"), rulePass},
		{"pop after the network has healed", enqueues + duplicate + "delivered; " + breaks(duplicate, "slicer") + fails + third + "delivered; " +
			worker + "job-begins; " + breaks(worker, "slicer") + worker + `statement "BRPOP jobs ? → a value, a value"; ` + accepts("jobs"), ruleLost},
		{"bad network without a pop", enqueues + begins + `statement "GET jobs → a value"; ` + breaks(worker, "outage") + accepts("jobs"), ruleLost},
		{"failed effect", enqueues + pops + worker + "effect-fails; " + accepts("jobs"), ruleLost},
		{"lost response of the provider", enqueues + pops + worker + `reply-lost "POST /mail"; ` + accepts("jobs"), ruleLost},
		{"no fault", enqueues + pops + accepts("jobs"), ruleLost},
		{"failed enqueue", swallows + worker + "job-begins; " + worker + `statement "BRPOP jobs ? → no reply"; ` + worker + "request-lost; " + accepts("jobs"), ruleLost},
		{"batch", enqueues + second + pops + crashes + accepts("jobs"), rulePass},
		{"removal by a script", enqueues + begins + `statement "EVALSHA 1a2b3c4d 1 jobs → a value"; ` + crashes + accepts("jobs"), rulePass},
		{"script that finds nothing", enqueues + begins + `statement "EVALSHA 1a2b3c4d 1 jobs → nil"; ` + crashes + accepts("jobs"), ruleLost},
		{"removal by ZREM", enqueues + begins + `statement "ZREM jobs ? → 1"; ` + crashes + accepts("jobs"), rulePass},
		{"removal by LTRIM", enqueues + begins + `statement "LTRIM jobs ? ? → OK"; ` + crashes + accepts("jobs"), rulePass},
		{"removal by BLMPOP", enqueues + begins + `statement "BLMPOP ? ? high jobs ? → a value"; ` + crashes + accepts("jobs"), rulePass},
		{"stream without acknowledgements", enqueues + begins + `statement "XREADGROUP group ? ? NOACK STREAMS jobs ? → a value"; ` + crashes + accepts("jobs"), rulePass},
		{"stream with acknowledgements", enqueues + begins + `statement "XREADGROUP group ? ? STREAMS jobs ? → a value"; ` + crashes + accepts("jobs"), ruleLost},
		{"skipped after it came back", enqueues + pops + locks + crashes + skips + accepts("jobs"), ruleLost},
		{"skipped, with another key of the queue", enqueues + pops + locks + crashes + strings.Replace(skips, "jobs", "high", 1) + accepts("high"), ruleLost},
		{"skipped as the job of a duplicate", enqueues + pops + locks + crashes + duplicate + "delivered; " + duplicate + `statement "LPUSH jobs ? → 1"; ` +
			duplicate + "acknowledged; " + skips + accepts("jobs"), rulePass},
		{"another job of the message works", enqueues + pops + locks + crashes + skips + next + `statement "INCR coupons → 1"; ` + accepts("jobs"), rulePass},
		{"crash after it came back", enqueues + pops + locks + crashes + skips + next + "worker-crashed; " + accepts("jobs"), rulePass},
		{"move to a safe list", enqueues + begins + `statement "LMOVE jobs busy RIGHT LEFT → a value"; ` + crashes + accepts("jobs"), ruleLost},
		{"refused pop", enqueues + begins + `statement "RPOP jobs → error BUSY"; ` + worker + "server-error; " + accepts("jobs"), ruleLost},
		{"repeat", enqueues + pops + worker + "effect; " + worker + "effect; " + crashes + accepts("jobs"), ruleDoubled},
	})
}

func TestKnownRiskOffersItsLine(t *testing.T) {
	for want, r := range map[string]checker.Report{
		`scenarios.Accept(scenarios.LateWorker, "why that is so")`:            judgedHandler(t, lateRelease("600ms", "DEL <m1> → 1", "after", "effect")),
		`scenarios.Accept(scenarios.QueueLosesJob("high"), "why that is so")`: judgedLoop(t, enqueues+pops+crashes+isOverdue),
		"": judgedLoop(t, enqueues+pops+isOverdue),
	} {
		l, err := deliverylog.Parse(r.History)
		if err != nil {
			t.Fatal(err)
		}
		if found, _ := judge.KnownRisk(l); strings.Join(found.Lines, "\n") != want {
			t.Errorf("got %q, want %q", found.Lines, want)
		}
	}
}

func TestKeysOfRiskSurviveItsText(t *testing.T) {
	want := []string{"rq:*", `a", "b`, "celery\x06\x163"}
	if name, keys := model.QueueLosesJob(want...).Split(); name != "QueueLosesJob" || !slices.Equal(keys, want) {
		t.Errorf("got %q with %q", name, keys)
	}
}
