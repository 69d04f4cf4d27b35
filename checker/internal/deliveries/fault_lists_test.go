package deliveries_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// Many decisions of the judge have their own list of faults, and the lists differ on purpose. Each case here plays one log with
// each fault of one list, so a fault that drops out of that list fails a test. The same log without the fault must end differently.

type faults = []deliverylog.Step

// Parts of logs for [logWithFault]. Deliveries 1 and 2 are those of message 1, and each has its own worker.
const (
	byFirst, bySecond = "m1 delivery=1 w1 ", "m1 delivery=2 w2 "

	firstBegins  = byFirst + "delivered; "
	firstChecks  = firstBegins + byFirst + `statement "GET k → nil"; `
	firstWorks   = firstChecks + byFirst + "effect; "
	firstMeets   = byFirst + "<fault>; "
	firstAcks    = byFirst + "acknowledged; "
	firstFails   = byFirst + "error; "
	saveBreaks   = byFirst + `statement "SET k ? → <reply>"; ` + firstMeets
	secondBegins = bySecond + "delivered; " + bySecond + `statement "GET k → nil"; `
	secondSaves  = bySecond + "effect; " + bySecond + `statement "SET k ? → OK"; ` + bySecond + "acknowledged; "
	secondRedoes = secondBegins + secondSaves
)

// logWithFault fills in <fault>, and the <reply> of the request that it hits.
func logWithFault(t *testing.T, events string, fault deliverylog.Step) *deliverylog.Log {
	t.Helper()
	reply := model.NoReply
	if fault == deliverylog.ServerError {
		reply = "error OOM"
	}
	events = strings.NewReplacer("<fault>", string(fault), "<reply>", reply).Replace(events)
	return untimedLog(t, strings.TrimSuffix(events, "; "))
}

func logWithoutFault(t *testing.T, events string, fault deliverylog.Step) *deliverylog.Log {
	t.Helper()
	isFault := func(event string) bool { return strings.Contains(event, "<fault>") }
	rest := slices.DeleteFunc(strings.Split(events, "; "), isFault)
	return logWithFault(t, strings.Join(rest, "; "), fault)
}

func TestEachFaultDecidesVerdict(t *testing.T) {
	const (
		acceptsRepeat = byFirst + `risk-accepted "CrashRepeatsEffect"`
		acceptsLoss   = byFirst + `risk-accepted "QueueLosesJob(\"jobs\")"`
		retried       = byFirst + "retried; "
		losesSave     = byFirst + `statement "SET k ? → no reply"; ` + byFirst + "request-lost; "
		otherOfBatch  = "m2 delivery=1 w1 "
	)
	ofRequest := faults{deliverylog.LostRequest, deliverylog.LostReply, deliverylog.ServerError}
	for _, c := range []struct {
		name          string
		faults        faults
		events        string
		with, without ruling
	}{
		{
			"handler cannot save", ofRequest,
			firstWorks + saveBreaks + firstFails + secondRedoes,
			ruleForgiven, ruleDoubled,
		},
		{
			"middleware cannot save", ofRequest,
			firstWorks + saveBreaks + firstAcks + secondRedoes + byFirst + "of-middleware",
			ruleForgiven, ruleDoubled,
		},
		{
			"loop cannot save its batch", ofRequest,
			twoMessages + loopWorks + secondIsOK + otherOfBatch + `statement "MSET a ? b ? → <reply>"; ` + otherOfBatch + "<fault>; " + loopRepeats,
			ruleForgiven, ruleDoubled,
		},
		{
			"retry belongs to the last fault", ofRequest,
			firstWorks + losesSave + secondRedoes + byFirst + `statement "DEL lock → <reply>"; ` + firstMeets + retried + firstFails,
			ruleForgiven, ruleDoubled,
		},
		{
			"accepted repeat after a broken save", faults{deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply, deliverylog.ServerError},
			firstWorks + saveBreaks + firstAcks + secondRedoes + acceptsRepeat,
			rulePass, ruleDoubled,
		},
		{
			"accepted repeat after later work has failed", faults{deliverylog.EffectFails, deliverylog.EffectPanics},
			firstWorks + firstMeets + firstFails + secondRedoes + acceptsRepeat,
			rulePass, ruleDoubled,
		},
		{
			"accepted loss of a job that cannot be put back", ofRequest,
			enqueues + pops + worker + `statement "LPUSH jobs ? → <reply>"; ` + worker + "<fault>; " + isOverdue + "; " + acceptsLoss,
			rulePass, ruleLost,
		},
	} {
		for _, fault := range c.faults {
			t.Run(c.name+"/"+string(fault), func(t *testing.T) {
				r := judge.Deliveries(logWithFault(t, c.events, fault))
				if got := rulingOf(&r); got != c.with {
					t.Errorf("got %q, want %q\n%s", got, c.with, r.Explain())
				}
				r = judge.Deliveries(logWithoutFault(t, c.events, fault))
				if got := rulingOf(&r); got != c.without {
					t.Errorf("without the fault: got %q, want %q\n%s", got, c.without, r.Explain())
				}
			})
		}
	}
}

func TestEachBrokenRequestIsStoreError(t *testing.T) {
	for _, fault := range (faults{deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply, deliverylog.ServerError}) {
		got := judge.CausesIn(logWithFault(t, firstWorks+saveBreaks+firstFails, fault))
		if !slices.Equal(got, []model.Cause{model.StoreError}) {
			t.Errorf("%s: got the causes %v, want only %v", fault, got, model.StoreError)
		}
	}
}

func TestEachFaultShapesFailureText(t *testing.T) {
	const (
		read       = loopPublished + loopReads
		passed     = loopCommits + loopPassed
		rebalances = "m0 delivery=0 w2 loop-started; m0 delivery=0 w1 rebalance; "
		inserts    = byFirst + `statement transaction=1 "INSERT INTO charges VALUES ($1) → INSERT 0 1"; `
		commits    = byFirst + `statement transaction=1 writes=kept "commit → COMMIT"; `
		surplus    = byFirst + `result-beyond "charges: expected (count=1), found (count=2)"`
		renews     = firstBegins + byFirst + "renews-claims; " + byFirst + `statement "SET k ? NX → OK"; ` + byFirst + "stands-before-effect; "
		goesOn     = byFirst + "continues; " + byFirst + "effect; " + firstAcks
	)
	ofRequest := faults{deliverylog.LostRequest, deliverylog.LostReply, deliverylog.LostLastReply, deliverylog.ServerError}
	for _, c := range []struct {
		name    string
		faults  faults
		events  string
		adds    string // the failure says this only with the fault
		removes string // or only without it
	}{
		{
			name: "ignored error is blamed on its request", faults: ofRequest,
			events: firstBegins + byFirst + `statement source="shop/a.go:7" "GET k → <reply>"; ` + firstMeets + firstAcks,
			adds:   "Look at shop/a.go:7",
		},
		{
			name: "ignored error", faults: faults{deliverylog.EffectFails, deliverylog.NetworkBroken, deliverylog.ContextEnded},
			events: firstBegins + firstMeets + firstAcks,
			adds:   "met an error, and returned nil",
		},
		{
			name: "ignored panic", faults: faults{deliverylog.EffectPanics},
			events: firstBegins + firstMeets + firstAcks,
			adds:   "recovered from the panic",
		},
		{
			name: "broken request is marked", faults: ofRequest,
			events: firstBegins + byFirst + `statement "GET k → <reply>"; ` + firstMeets + firstFails + bySecond + "delivered; " + bySecond + "acknowledged",
			adds:   "> 1 ms",
		},
		{
			name: "server error is told in words", faults: faults{deliverylog.ServerError},
			events: firstBegins + saveBreaks + firstAcks,
			adds:   "the server fails the request",
		},
		{
			name: "failure before the commit",
			faults: faults{
				deliverylog.EffectFails, deliverylog.HandlerError, deliverylog.EffectPanics, deliverylog.ServerError, deliverylog.LostRequest, deliverylog.LostReply, deliverylog.NetworkBroken,
			},
			events: read + firstMeets + passed,
			adds:   "which had failed",
		},
		{
			name: "failure after the commit", faults: faults{deliverylog.EffectFails, deliverylog.HandlerError, deliverylog.ServerError, deliverylog.LostRequest},
			events: read + loopCommits + firstMeets + loopPassed,
			adds:   "and then it failed",
		},
		{
			name: "rebalance is not the cause", faults: faults{deliverylog.ServerError, deliverylog.NetworkBroken, deliverylog.EffectPanics},
			events:  read + rebalances + firstMeets + passed,
			removes: "When a partition is revoked",
		},
		{
			name: "shutdown is not the cause", faults: faults{deliverylog.EffectFails, deliverylog.ServerError},
			events:  firstWorks + firstMeets + byFirst + "context-ended; " + firstAcks + secondRedoes,
			removes: "nothing was written after the first effect",
		},
		{
			name: "retry in the same transaction", faults: faults{deliverylog.ServerError, deliverylog.EffectFails, deliverylog.EffectPanics, deliverylog.HandlerError},
			events: firstBegins + inserts + firstMeets + inserts + commits + firstAcks + surplus,
			adds:   "was sent again in the same transaction",
		},
		{
			name: "heartbeat stops", faults: faults{deliverylog.ServerError},
			events: renews + byFirst + `statement "PEXPIRE k ? → <reply>"; ` + firstMeets + secondRedoes + goesOn,
			adds:   "One renewal failed",
		},
	} {
		for _, fault := range c.faults {
			t.Run(c.name+"/"+string(fault), func(t *testing.T) {
				with := failureText(t, logWithFault(t, c.events, fault))
				without := failureText(t, logWithoutFault(t, c.events, fault))
				if c.adds != "" && (!strings.Contains(with, c.adds) || strings.Contains(without, c.adds)) {
					t.Errorf("want %q only with the fault\nwith: %s\nwithout: %s", c.adds, with, without)
				}
				if c.removes != "" && (strings.Contains(with, c.removes) || !strings.Contains(without, c.removes)) {
					t.Errorf("want %q only without the fault\nwith: %s\nwithout: %s", c.removes, with, without)
				}
			})
		}
	}
}

// failureText returns the failure in one line, so that a phrase is found wherever the text wraps.
func failureText(t *testing.T, l *deliverylog.Log) string {
	t.Helper()
	r := judge.Deliveries(l)
	if r.Verdict != checker.Violated {
		t.Fatalf("got %s, want a violation\n%s", r.Verdict, l.Print())
	}
	return strings.Join(strings.Fields(r.Explain()), " ")
}
