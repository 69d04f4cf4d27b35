package spec_test

import (
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

func TestLostReplyAllowsBothOutcomes(t *testing.T) {
	own := calls(begin(0).claimed(1))
	live := claimedBy(1, 1, 30*sec)
	lostBegin := calls(begin(0).lost())
	lostDone := calls(begin(0).claimed(1), completeClaim(1, 5*sec).lost())
	run(t, []row{
		{name: "Begin", then: begin(0).lost(), want: can("absent", live)},
		{name: "Begin on a live claim", given: own, then: begin(sec).lost(), want: can(live)},
		{name: "Begin on an expired claim", given: own, then: begin(30 * sec).lost(), want: can(live, claimedBy(2, 2, 60*sec))},
		{name: "Begin on DONE", given: calls(begin(0).claimed(1), completeClaim(1, sec).ok()), then: begin(2 * sec).lost(), want: can(doneBy(1, sec))},
		{name: "Complete", given: own, then: complete(5 * sec).lost(), want: can(live, doneBy(0, 5*sec))},
		{name: "Complete on absent", then: complete(5 * sec).lost(), want: can("absent")},
		{name: "CompleteClaim", given: own, then: completeClaim(1, 5*sec).lost(), want: can(live, doneBy(1, 5*sec))},
		{name: "CompleteClaim, stale", given: append(own[:1:1], begin(30*sec).claimed(2)), then: completeClaim(1, 31*sec).lost(),
			want: can(claimedBy(2, 2, 60*sec))},
		{name: "Release", given: own, then: release(1, sec, 2*sec).lost(), want: can(live, releasedBy(1, 1, "2s"))},
		{name: "Bury", given: own, then: bury(1, sec).lost(), want: can(live, "DEAD")},
		{name: "Replay", given: append(own[:1:1], bury(1, sec).ok()), then: replay(2 * sec).lost(),
			want: can("DEAD", "PROCESSING, replayed, attempts 1, claimable at once")},
		{name: "a lost claim is seen by the next caller", given: lostBegin, then: begin(sec).not(processing(1, 30*sec, 0)), want: can(live)},
		{name: "a lost claim never happened", given: lostBegin, then: begin(sec).claimed(1), want: can(claimedBy(2, 1, 31*sec))},
		{name: "a lost claim is taken over", given: lostBegin, then: begin(30 * sec).claimed(2), want: can(claimedBy(2, 2, 60*sec))},
		{name: "a lost completion happened", given: lostDone, then: begin(40 * sec).not(done(1, 5*sec)), want: can(doneBy(1, 5*sec))},
		{name: "a lost completion never happened", given: lostDone, then: begin(40 * sec).claimed(2), want: can(claimedBy(3, 2, 70*sec))},
		{name: "a lost completion, repeated in time", given: lostDone, then: completeClaim(1, 6*sec).ok(), want: can(doneBy(1, 5*sec), doneBy(1, 6*sec))},
		{name: "a lost completion, repeated late", given: lostDone, then: completeClaim(1, 40*sec).fenced(), want: can(live)},
		{name: "the token of a lost claim is learned, and binds", given: append(lostBegin[:1:1], begin(sec).not(processing(1, 30*sec, 0)).token("5")),
			then: begin(2 * sec).not(processing(1, 30*sec, 0)).token("5"), want: can(live)},
		{name: "wrong: a lost claim is refused when its lease is over", given: lostBegin, then: begin(30 * sec).not(processing(1, 30*sec, 0))},
		{name: "wrong: a lost claim counts, and never happened", given: lostBegin, then: begin(sec).claimed(2)},
		{name: "wrong: a lost claim counts twice", given: lostBegin, then: begin(30 * sec).claimed(3)},
		{name: "wrong: a lost completion at another time", given: lostDone, then: begin(40 * sec).not(done(1, 6*sec))},
		{name: "wrong: a lost completion, and stuck", given: lostDone, then: begin(40 * sec).not(processing(1, 30*sec, 0))},
		{name: "wrong: the token of a lost claim changes", given: append(lostBegin[:1:1], begin(sec).not(processing(1, 30*sec, 0)).token("5")),
			then: begin(2 * sec).not(processing(1, 30*sec, 0)).token("6")},
	})
}

func TestProxyProvesOutcome(t *testing.T) {
	own := calls(begin(0).claimed(1))
	live := claimedBy(1, 1, 30*sec)
	run(t, []row{
		{name: "Begin, seen by the proxy", then: begin(0).applied(), want: can(live)},
		{name: "Begin on a live claim, seen by the proxy", given: own, then: begin(sec).applied(), want: can(live)},
		{name: "Complete, seen by the proxy", given: own, then: complete(sec).applied(), want: can(doneBy(0, sec))},
		{name: "CompleteClaim, seen by the proxy", given: own, then: completeClaim(1, sec).applied(), want: can(doneBy(1, sec))},
		{name: "Begin, certainly not arrived", then: begin(0).kept(), want: can("absent")},
		{name: "CompleteClaim, certainly not arrived", given: own, then: completeClaim(1, sec).kept(), want: can(live)},
		{name: "wrong: applied, and forgotten", given: calls(begin(0).applied()), then: begin(sec).claimed(1)},
		{name: "wrong: never arrived, and there", given: calls(begin(0).kept()), then: begin(sec).not(processing(1, 30*sec, 0))},
		{name: "wrong: ErrFenced under a fault is still the store's answer", given: own, then: faulty(completeClaim(1, sec).fenced())},
		{name: "wrong: an answer under a fault is still the store's answer", given: own, then: faulty(begin(sec).claimed(2))},
		{name: "wrong: a certain failure without a fault", then: begin(0).refusal(model.NotApplied, history.Failed)},
	})
}

func faulty(c *call) *call { c.o.Fault = 1; return c }

func TestErrorWithoutFault(t *testing.T) {
	own := calls(begin(0).claimed(1))
	live := claimedBy(1, 1, 30*sec)
	waived := model.Contract{Waivers: []model.Waiver{{Invariant: model.TypedAnswers, Reason: "gives up under contention"}}}
	run(t, []row{
		{name: "late completion: either", given: own, then: completeClaim(1, 30*sec).failed(), want: can(live, doneBy(1, 30*sec))},
		{name: "Complete on DONE: nothing new", given: calls(begin(0).claimed(1), complete(sec).ok()), then: complete(2 * sec).failed(),
			want: can(doneBy(0, sec), doneBy(0, 2*sec))},
		{name: "late Release: either", given: own, then: release(1, 31*sec, 40*sec).failed(), want: can(live, releasedBy(1, 1, "40s"))},
		{name: "wrong: Begin", then: begin(0).failed()},
		{name: "wrong: Begin on DONE", given: calls(begin(0).claimed(1), complete(sec).ok()), then: begin(2 * sec).failed()},
		{name: "wrong: Prune", then: prune(0).failed()},
		{name: "waived: Begin may have happened", contract: waived, then: begin(0).failed(), want: can("absent", live)},
		{name: "waived: Begin may still have happened later", contract: waived, given: calls(begin(0).failed()), then: completeClaim(0, sec).notFound(),
			want: can("absent", live)},
		{name: "waived: a completion may have happened", contract: waived, given: own, then: completeClaim(1, sec).failed(), want: can(live, doneBy(1, sec))},
		{name: "waived: Prune may have happened", contract: waived, given: calls(begin(0).claimed(1), complete(sec).ok()), then: prune(2 * sec).failed(),
			want: can("absent", doneBy(0, sec))},
		{name: "waived: certainly changed nothing", contract: waived, then: begin(0).refusal(model.NotApplied, history.Failed), want: can("absent")},
		{name: "waived, and still wrong: claimed twice", contract: waived, given: own, then: begin(sec).claimed(2)},
	})
}

func TestPendingCallMayHaveHappened(t *testing.T) {
	h := newHistory(model.Contract{}, calls(begin(0).claimed(1), completeClaim(1, sec)))
	h.Operations[1].Return, h.Operations[1].Answer = 0, history.Answer{}
	if err := h.Validate(); err != nil {
		t.Fatal(err)
	}
	rules, now, events := spec.NewRules(h.Contract), spec.Fresh(), spec.EventsOf(h)
	for i := range events {
		now = now.Next(rules, &events[i])
	}
	if got := describe(h, now); len(got) != 2 {
		t.Errorf("got %q, want PROCESSING and DONE", got)
	}
}
