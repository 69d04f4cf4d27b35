package spec_test

import (
	"testing"

	"github.com/effectonce/effectonce/model"
)

func TestTokensPerRecord(t *testing.T) {
	perRecord := model.Contract{TokenPerRecord: true}
	again := calls(begin(0).claimed(1).token(""), completeClaim(1, sec).ok(), prune(2*sec).count(1), begin(3*sec).claimed(1).token(""))
	live := claimedBy(4, 1, 33*sec)
	run(t, []row{
		{name: "a claim on a forgotten record: ErrFenced", contract: perRecord, given: again, then: completeClaim(1, 4*sec).fenced(), want: can(live)},
		{name: "a claim on a forgotten record: ok", contract: perRecord, given: again, then: completeClaim(1, 4*sec).ok(),
			want: can(live, doneBy(4, 4*sec))},
		{name: "it completed, and the current claim completes again", contract: perRecord,
			given: append(again[:4:4], completeClaim(1, 4*sec).ok()), then: completeClaim(4, 5*sec).ok(), want: can(doneBy(4, 4*sec), doneBy(4, 5*sec))},
		{name: "DONE: a claim on a forgotten record: ok", contract: perRecord,
			given: append(again[:4:4], completeClaim(4, 4*sec).ok()), then: completeClaim(1, 5*sec).ok(), want: can(doneBy(4, 4*sec))},
		{name: "DEAD: a claim on a forgotten record buries again: ok", contract: perRecord,
			given: append(again[:4:4], bury(4, 4*sec).ok()), then: bury(1, 5*sec).ok(), want: can("DEAD")},
		{name: "wrong: DEAD, a claim on a forgotten record completes", contract: perRecord,
			given: append(again[:4:4], bury(4, 4*sec).ok()), then: completeClaim(1, 5*sec).ok()},
		{name: "wrong: DONE, a claim on a forgotten record writes a second effect", contract: perRecord,
			given: append(again[:4:4], commit(4, 4*sec, 1).ok()), then: commit(1, 5*sec, 1).ok()},
		{name: "wrong: stale within one record, ok", contract: perRecord,
			given: calls(begin(0).claimed(1).token(""), begin(30*sec).claimed(2).token("")), then: completeClaim(1, 31*sec).ok()},
		{name: "wrong: forgotten, ok", contract: perRecord, given: again[:3], then: completeClaim(1, 4*sec).ok()},
	})
}

func TestRefusesLate(t *testing.T) {
	late := model.Contract{RefusesLate: true}
	own := calls(begin(0).claimed(1))
	live := claimedBy(1, 1, 30*sec)
	run(t, []row{
		{name: "in time: ok", contract: late, given: own, then: completeClaim(1, 29*sec).ok(), want: can(doneBy(1, 29*sec))},
		{name: "late: ErrFenced", contract: late, given: own, then: completeClaim(1, 30*sec).fenced(), want: can(live)},
		{name: "late, by key: either", contract: late, given: own, then: complete(30 * sec).ok(), want: can(doneBy(0, 30*sec))},
		{name: "late, released before: ok", contract: late, given: calls(begin(0).claimed(1), release(1, sec, sec).ok()),
			then: completeClaim(1, 2*sec).ok(), want: can(doneBy(1, 2*sec))},
		{name: "late Extend: ErrFenced", contract: late, given: own, then: extend(1, 31*sec).fenced(), want: can(live)},
		{name: "DONE, again after the lease: ok", contract: late, given: calls(begin(0).claimed(1), completeClaim(1, sec).ok()),
			then: completeClaim(1, 99*sec).ok(), want: can(doneBy(1, sec), doneBy(1, 99*sec))},
		{name: "wrong: late, ok", contract: late, given: own, then: completeClaim(1, 30*sec).ok()},
		{name: "wrong: late, committed", contract: late, given: own, then: commit(1, 30*sec, 1).ok()},
		{name: "wrong: late Extend, ok", contract: late, given: own, then: extend(1, 31*sec).not(processing(1, 61*sec, 0))},
		{name: "wrong: late Bury, ok", contract: late, given: own, then: bury(1, 31*sec).ok()},
		{name: "late Release: ok, and nothing changes", contract: late, given: own, then: release(1, 31*sec, 32*sec).ok(), want: can(live)},
		{name: "wrong: in time, refused", contract: late, given: own, then: completeClaim(1, 29*sec).fenced()},
	})
}
