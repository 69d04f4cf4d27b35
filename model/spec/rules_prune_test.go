package spec_test

import (
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

func TestPruneRemovesOldDoneOnly(t *testing.T) {
	finished := calls(begin(0).claimed(1), completeClaim(1, 5*sec).ok())
	again := append(finished[:2:2], complete(9*sec).ok())
	own := calls(begin(0).claimed(1))
	kept := can(doneBy(1, 5*sec))
	atMost := model.Contract{PruneAtMost: 1}
	run(t, []row{
		{name: "UpdatedAt one nanosecond before", given: finished, then: prune(5*sec + 1).count(1), want: can("absent")},
		{name: "UpdatedAt == before stays", given: finished, then: prune(5 * sec).ok(), want: kept},
		{name: "UpdatedAt after stays", given: finished, then: prune(4 * sec).ok(), want: kept},
		{name: "counted from completion, not from claim", given: finished, then: prune(3 * sec).ok(), want: kept},
		{name: "a live claim stays", given: own, then: prune(9000 * sec).ok(), want: can(claimedBy(1, 1, 30*sec))},
		{name: "wrong: old, and left", given: finished, then: prune(5*sec + 1).ok()},
		{name: "nothing there", then: prune(9000 * sec).ok(), want: can("absent")},
		{name: "completed twice: either UpdatedAt", given: again, then: prune(7 * sec).count(1),
			want: can("absent", doneBy(1, 9*sec))},
		{name: "bounded per call: perhaps", contract: atMost, given: finished, then: prune(6 * sec).count(1), want: can("absent", doneBy(1, 5*sec))},
		{name: "wrong: bounded per call, but it could have removed more", contract: atMost, given: finished, then: prune(6 * sec).ok()},
		{name: "bounded per call: never a young one", contract: atMost, given: finished, then: prune(5 * sec).ok(), want: kept},
		{name: "lost: perhaps", given: finished, then: prune(6 * sec).lost(), want: can("absent", doneBy(1, 5*sec))},
		{name: "lost, young: no", given: finished, then: prune(5 * sec).lost(), want: kept},
		{name: "seen by the proxy: gone", given: finished, then: prune(6 * sec).applied(), want: can("absent")},
		{name: "certainly not arrived: stays", given: finished, then: prune(6 * sec).kept(), want: kept},
		{name: "forgotten, claimed anew", given: append(finished[:2:2], prune(6*sec).count(1)), then: begin(7 * sec).claimed(1),
			want: can(claimedBy(4, 1, 37*sec))},
		{name: "wrong: forgotten, attempts go on", given: append(finished[:2:2], prune(6*sec).count(1)), then: begin(7 * sec).claimed(2)},
		{name: "wrong: forgotten, and DONE", given: append(finished[:2:2], prune(6*sec).count(1)), then: begin(7 * sec).not(done(1, 5*sec))},
		{name: "wrong: too young, and claimed", given: append(finished[:2:2], prune(5*sec).ok()), then: begin(7 * sec).claimed(1)},
		{name: "wrong: a live claim pruned", given: calls(begin(0).claimed(1), prune(900*sec).ok()), then: begin(sec).claimed(1)},
		{name: "wrong: an expired claim pruned", given: calls(begin(0).claimed(1), prune(900*sec).ok()), then: begin(900 * sec).claimed(1)},
		{name: "wrong: an untyped error", given: finished, then: prune(6 * sec).failed()},
	})
}

func TestPurgesFailed(t *testing.T) {
	c := model.Contract{PurgesFailed: true}
	ttl := model.Contract{PurgesFailed: true, Retention: model.ByItself, Window: 100 * sec, Redelivery: 50 * sec}
	own := calls(begin(0).claimed(1))
	buried := calls(begin(0).claimed(1), bury(1, 5*sec).ok())
	released := calls(begin(0).claimed(1), release(1, 5*sec, 10*sec).ok())
	run(t, []row{
		{name: "DEAD before the cut-off", contract: c, given: buried, then: prune(5*sec + 1).count(1), want: can("absent", "DEAD")},
		{name: "DEAD at the cut-off stays", contract: c, given: buried, then: prune(5 * sec).count(1), want: can("DEAD")},
		{name: "released before the cut-off", contract: c, given: released, then: prune(6 * sec).count(1), want: can("absent", releasedBy(1, 1, "10s"))},
		{name: "released after the cut-off stays", contract: c, given: released, then: prune(4 * sec).count(1), want: can(releasedBy(1, 1, "10s"))},
		{name: "an abandoned claim", contract: c, given: own, then: prune(30 * sec).count(1), want: can("absent", claimedBy(1, 1, 30*sec))},
		{name: "a live claim stays", contract: c, given: own, then: prune(30*sec - 1).count(1), want: can(claimedBy(1, 1, 30*sec))},
		{name: "a claim without a lease stays", contract: model.Contract{PurgesFailed: true, NoLease: true}, given: own, then: prune(900 * sec).count(1),
			want: can(claimedBy(1, 1, 30*sec))},
		{name: "TTL: DEAD after the window", contract: ttl, given: buried, then: begin(105 * sec).claimed(1), want: can(claimedBy(3, 1, 135*sec))},
		{name: "TTL: an abandoned claim after the window", contract: ttl, given: own, then: begin(100 * sec).claimed(1), want: can(claimedBy(2, 1, 130*sec))},
		{name: "wrong: TTL: DEAD inside the window", contract: ttl, given: buried, then: begin(105*sec - 1).claimed(1)},
		{name: "wrong: TTL: a lease longer than the window", contract: ttl, given: calls(begin(0).lease(200 * sec).claimed(1)), then: begin(150 * sec).claimed(1)},
		{name: "wrong: without the fact", given: append(buried[:2:2], prune(6*sec).count(1)), then: begin(7 * sec).claimed(1)},
	})
}

func TestStepOptionalMayKeepOldRecord(t *testing.T) {
	h := newHistory(model.Contract{}, calls(begin(0).claimed(1), completeClaim(1, 5*sec).ok(), prune(6*sec).count(1), prune(5*sec).ok()))
	rules, now, events := spec.NewRules(h.Contract), spec.Fresh(), spec.EventsOf(h)
	for i := range events[:2] {
		now = now.Next(rules, &events[i])
	}
	if got := describe(h, now.NextOptional(rules, &events[2])); len(got) != 2 {
		t.Errorf("an old record: got %q, want it both present and removed", got)
	}
	if got := describe(h, now.NextOptional(rules, &events[3])); len(got) != 1 || got[0] != doneBy(1, 5*sec) {
		t.Errorf("a young record: got %q, want it present", got)
	}
	if now.AnyAbsent() || !now.Equal(now.NextOptional(rules, &events[3])) || !spec.Fresh().AllAbsent() {
		t.Errorf("the receiver changed: %q", describe(h, now))
	}
}
