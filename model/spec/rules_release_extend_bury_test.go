package spec_test

import (
	"testing"

	"github.com/effectonce/effectonce/model"
)

func TestRelease(t *testing.T) {
	own := calls(begin(0).claimed(1))
	overtaken := calls(begin(0).claimed(1), begin(30*sec).claimed(2))
	overtakenDone := append(overtaken[:2:2], completeClaim(2, 31*sec).ok())
	byKey := calls(begin(0).claimed(1), complete(sec).ok())
	soon := calls(begin(0).claimed(1), release(1, 5*sec, 10*sec).ok())
	atOnce := calls(begin(0).claimed(1), release(1, 5*sec, 2*sec).ok())
	late := calls(begin(0).claimed(1), release(1, 5*sec, 90*sec).ok())
	waiting := releasedBy(1, 1, "10s")
	now := releasedBy(1, 1, "5s or earlier")
	run(t, []row{
		{name: "until later", given: own, then: release(1, 5*sec, 10*sec).ok(), want: can(waiting)},
		{name: "until past: at once", given: own, then: release(1, 5*sec, 2*sec).ok(), want: can(now)},
		{name: "until after the old end", given: own, then: release(1, 5*sec, 90*sec).ok(), want: can(releasedBy(1, 1, "1m30s"))},
		{name: "nil despite a fault: done, lost or late", given: own, then: release(1, 5*sec, 2*sec).ok().faulty(),
			want: can(now, claimedBy(1, 1, 30*sec), releasedBy(1, 1, "30s or earlier"))},
		{name: "again after a fault: not ignored", given: calls(begin(0).claimed(1), release(1, 5*sec, 2*sec).ok().faulty()),
			then: release(1, 5*sec, 2*sec).ok(), want: can(now)},
		{name: "late: ok", given: own, then: release(1, 31*sec, 40*sec).ok(), want: can(releasedBy(1, 1, "40s"), claimedBy(1, 1, 30*sec))},
		{name: "late: ErrFenced", given: own, then: release(1, 31*sec, 40*sec).fenced(), want: can(claimedBy(1, 1, 30*sec))},
		{name: "again: ok", given: soon, then: release(1, 6*sec, 10*sec).ok(), want: can(waiting)},
		{name: "again, until another time: either", given: soon, then: release(1, 6*sec, 12*sec).ok(),
			want: can(waiting, releasedBy(1, 1, "12s"))},
		{name: "again, when it is claimable: ok", given: atOnce, then: release(1, 6*sec, 2*sec).ok(),
			want: can(now, releasedBy(1, 1, "6s or earlier"))},
		{name: "again, when it is claimable: ErrFenced", given: atOnce, then: release(1, 6*sec, 2*sec).fenced(), want: can(now)},
		{name: "stale: ErrFenced", given: overtaken, then: release(1, 31*sec, 32*sec).fenced(), want: can(claimedBy(2, 2, 60*sec))},
		{name: "absent: ErrNotFound", given: calls(begin(0).claimed(1), completeClaim(1, sec).ok(), prune(2*sec).count(1)),
			then: release(1, 3*sec, 4*sec).notFound(), want: can("absent")},
		{name: "claimed at visibleAt", given: soon, then: begin(10 * sec).claimed(2), want: can(claimedBy(3, 2, 40*sec))},
		{name: "refused one nanosecond before visibleAt", given: soon, then: begin(10*sec - 1).not(processing(1, 10*sec, 0)), want: can(waiting)},
		{name: "refused, with another UpdatedAt and a reason", given: soon,
			then: begin(6 * sec).not(processing(1, 10*sec, 5*sec)).because("try later"), want: can(waiting)},
		{name: "refused, with a token that Release changed", given: soon,
			then: begin(6 * sec).not(processing(1, 10*sec, 5*sec)).token("999"), want: can(waiting)},
		{name: "claimed at once", given: atOnce, then: begin(5 * sec).claimed(2), want: can(claimedBy(3, 2, 35*sec))},
		{name: "claimed at once by a lagging clock", given: atOnce, then: begin(3 * sec).claimed(2), want: can(claimedBy(3, 2, 33*sec))},
		{name: "read, and the lease is visibleAt", given: atOnce, then: lookup().found(processing(1, 2*sec, 0)).because("try later"), want: can(now)},
		{name: "read, and the lease is the release's now", given: atOnce,
			then: lookup().found(processing(1, 5*sec, 0)).because("try later"), want: can(now)},
		{name: "refused until after the old end", given: late, then: begin(60 * sec).not(processing(1, 90*sec, 0)),
			want: can(releasedBy(1, 1, "1m30s"))},
		{name: "completed after release: ok", given: soon, then: completeClaim(1, 6*sec).ok(), want: can(doneBy(1, 6*sec))},
		{name: "completed after release: ErrFenced", given: soon, then: completeClaim(1, 6*sec).fenced(), want: can(waiting)},
		{name: "completed by key: ok", given: soon, then: complete(6 * sec).ok(), want: can(doneBy(0, 6*sec))},
		{name: "completed by key: error", given: soon, then: complete(6 * sec).fenced(), want: can(waiting)},
		{name: "given back again: ErrFenced", given: soon, then: release(1, 6*sec, 10*sec).fenced(), want: can(waiting)},
		{name: "extended after release: ok", given: soon, then: extend(1, 6*sec).not(processing(1, 36*sec, 0)), want: can(releasedBy(1, 1, "36s"))},
		{name: "extended after release: ErrFenced", given: soon, then: extend(1, 6*sec).fenced(), want: can(waiting)},
		{name: "the nonce repeated: claimed", given: calls(beginAs("n", 0).claimed(1), release(1, 5*sec, 10*sec).ok()),
			then: beginAs("n", 6*sec).claimed(1).until(10 * sec).updated(0).token("100"), want: can(waiting)},
		{name: "the nonce repeated: refused", given: calls(beginAs("n", 0).claimed(1), release(1, 5*sec, 10*sec).ok()),
			then: beginAs("n", 6*sec).not(processing(1, 10*sec, 0)), want: can(waiting)},
		{name: "DONE by key: ok", given: byKey, then: release(1, 2*sec, 3*sec).ok(), want: can(doneBy(0, sec))},
		{name: "DONE by key: ErrFenced", given: byKey, then: release(1, 2*sec, 3*sec).fenced(), want: can(doneBy(0, sec))},
		{name: "DONE by another claim: ErrFenced", given: overtakenDone, then: release(1, 32*sec, 33*sec).fenced(), want: can(doneBy(2, 31*sec))},
		{name: "DONE by another claim: ok", given: overtakenDone, then: release(1, 32*sec, 33*sec).ok(), want: can(doneBy(2, 31*sec))},
		{name: "wrong: refused in time", given: own, then: release(1, 5*sec, 10*sec).fenced()},
		{name: "wrong: an untyped error in time", given: own, then: release(1, 5*sec, 10*sec).failed()},
		{name: "stale: ok", given: overtaken, then: release(1, 31*sec, 32*sec).ok(), want: can(claimedBy(2, 2, 60*sec))},
		{name: "wrong: stale, ok, and the next claim is gone", given: append(overtaken[:2:2], release(1, 31*sec, 31*sec).ok()), then: begin(32 * sec).claimed(3)},
		{name: "wrong: stale, ok, and DONE is gone", given: append(overtakenDone[:3:3], release(1, 32*sec, 32*sec).ok()), then: begin(33 * sec).claimed(1)},
		{name: "wrong: claimed before visibleAt", given: soon, then: begin(10*sec - 1).claimed(2)},
		{name: "wrong: claimed at the old end", given: late, then: begin(30 * sec).claimed(2)},
		{name: "wrong: refused at visibleAt", given: soon, then: begin(10 * sec).not(processing(1, 10*sec, 0))},
		{name: "wrong: refused until the old end", given: soon, then: begin(10 * sec).not(processing(1, 30*sec, 0))},
		{name: "wrong: refused at once", given: atOnce, then: begin(5 * sec).not(processing(1, 30*sec, 0))},
		{name: "wrong: attempts start again", given: soon, then: begin(10 * sec).claimed(1)},
		{name: "the reason is lost", given: soon, then: lookup().found(processing(1, 10*sec, 0)), want: can(waiting)},
		{name: "another reason", given: soon, then: begin(6 * sec).not(processing(1, 10*sec, 0)).because("other"), want: can(waiting)},
		{name: "wrong: completed after a takeover", given: append(soon[:2:2], begin(10*sec).claimed(2)),
			then: completeClaim(1, 11*sec).ok()},
		{name: "released again after a takeover", given: append(soon[:2:2], begin(10*sec).claimed(2)),
			then: release(1, 11*sec, 12*sec).ok(), want: can(claimedBy(3, 2, 40*sec))},
	})
}

func TestReleasesAtOnce(t *testing.T) {
	keeps, deletes := model.Contract{ReleasesAtOnce: true}, model.Contract{ReleasesAtOnce: true, NoAttempts: true}
	released := calls(begin(0).claimed(1), release(1, 5*sec, 20*sec).ok())
	run(t, []row{
		{name: "claimed before visibleAt", contract: keeps, given: released, then: begin(5 * sec).claimed(2), want: can(claimedBy(3, 2, 35*sec))},
		{name: "without attempts, the record is gone", contract: deletes, given: released, then: lookup().ok(), want: can("absent")},
		{name: "wrong: refused until visibleAt", contract: keeps, given: released, then: begin(5 * sec).not(processing(1, 20*sec, 0))},
		{name: "wrong: attempts start again", contract: keeps, given: released, then: begin(5 * sec).claimed(1)},
		{name: "wrong: a stale claim deletes the record", contract: deletes,
			given: calls(begin(0).claimed(1), begin(30*sec).claimed(2), release(1, 31*sec, 31*sec).ok()), then: begin(32 * sec).claimed(1)},
	})
}

func TestExtend(t *testing.T) {
	own := calls(begin(0).claimed(1))
	overtaken := calls(begin(0).claimed(1), begin(30*sec).claimed(2))
	extended := calls(begin(0).claimed(1), extend(1, 10*sec).not(processing(1, 40*sec, 0)).token("100"))
	buried := calls(begin(0).claimed(1), bury(1, sec).ok())
	finished := calls(begin(0).claimed(1), completeClaim(1, sec).ok())
	shorter := func() *call { return extend(1, 10*sec).lease(5 * sec) }
	run(t, []row{
		{name: "now+lease", given: own, then: extend(1, 10*sec).not(processing(1, 40*sec, 0)), want: can(claimedBy(1, 1, 40*sec))},
		{name: "another UpdatedAt", given: own, then: extend(1, 10*sec).not(processing(1, 40*sec, 10*sec)), want: can(claimedBy(1, 1, 40*sec))},
		{name: "a shorter lease: now+lease", given: own, then: shorter().not(processing(1, 15*sec, 0)), want: can(claimedBy(1, 1, 15*sec))},
		{name: "a shorter lease: the later end", given: own, then: shorter().not(processing(1, 30*sec, 0)), want: can(claimedBy(1, 1, 30*sec))},
		{name: "late: ok", given: own, then: extend(1, 31*sec).not(processing(1, 61*sec, 0)), want: can(claimedBy(1, 1, 61*sec))},
		{name: "late: ErrFenced", given: own, then: extend(1, 31*sec).fenced(), want: can(claimedBy(1, 1, 30*sec))},
		{name: "stale: ErrFenced", given: overtaken, then: extend(1, 31*sec).fenced(), want: can(claimedBy(2, 2, 60*sec))},
		{name: "DEAD: ErrFenced", given: buried, then: extend(1, 2*sec).fenced(), want: can("DEAD")},
		{name: "DONE by this claim: error", given: finished, then: extend(1, 2*sec).fenced(), want: can(doneBy(1, sec))},
		{name: "DONE by this claim: ok, with the DONE record", given: finished, then: extend(1, 2*sec).not(done(1, sec)), want: can(doneBy(1, sec))},
		{name: "lost: either", given: own, then: extend(1, 10*sec).lost(), want: can(claimedBy(1, 1, 30*sec), claimedBy(1, 1, 40*sec))},
		{name: "no times returned: either end", contract: model.Contract{NoTimes: true}, given: calls(begin(0).claimed(1)),
			then: shorter().not(model.Record{State: model.Processing, Attempts: 1}), want: can(claimedBy(1, 1, 15*sec), claimedBy(1, 1, 30*sec))},
		{name: "extended: refused at the old end", given: extended, then: begin(30 * sec).not(processing(1, 40*sec, 0)), want: can(claimedBy(1, 1, 40*sec))},
		{name: "extended: taken over at the new end", given: extended, then: begin(40 * sec).claimed(2), want: can(claimedBy(3, 2, 70*sec))},
		{name: "extended: the owner completes after the old end", given: extended, then: completeClaim(1, 35*sec).ok(), want: can(doneBy(1, 35*sec))},
		{name: "wrong: neither end", given: own, then: extend(1, 10*sec).not(processing(1, 41*sec, 0))},
		{name: "wrong: the old end, which is earlier", given: own, then: extend(1, 10*sec).not(processing(1, 30*sec, 0))},
		{name: "wrong: old end plus lease", given: own, then: extend(1, 10*sec).not(processing(1, 60*sec, 0))},
		{name: "wrong: another token", given: own, then: extend(1, 10*sec).not(processing(1, 40*sec, 0)).token("7")},
		{name: "wrong: counted as an attempt", given: own, then: extend(1, 10*sec).not(processing(2, 40*sec, 0))},
		{name: "wrong: counted as an attempt, no times returned", contract: model.Contract{NoTimes: true}, given: own,
			then: extend(1, 10*sec).not(processing(2, 40*sec, 0))},
		{name: "no record returned", given: own, then: extend(1, 10*sec).ok(), want: can(claimedBy(1, 1, 40*sec))},
		{name: "wrong: refused in time", given: own, then: extend(1, 10*sec).fenced()},
		{name: "wrong: stale, ok", given: overtaken, then: extend(1, 31*sec).not(processing(2, 61*sec, 0))},
		{name: "wrong: stale, ok with its own record", given: overtaken, then: extend(1, 31*sec).not(processing(1, 61*sec, 0)).token("100")},
		{name: "wrong: stale, ok with nothing", given: overtaken, then: extend(1, 31*sec).ok()},
		{name: "wrong: DEAD, ok", given: buried, then: extend(1, 2*sec).not(processing(1, 32*sec, 0))},
		{name: "wrong: DONE by this claim, ok as if claimed", given: finished, then: extend(1, 2*sec).not(processing(1, 32*sec, 0))},
		{name: "wrong: extended, and taken over at the old end", given: extended, then: begin(30 * sec).claimed(2)},
		{name: "wrong: extended, and refused at the new end", given: extended, then: begin(40 * sec).not(processing(1, 40*sec, 0))},
	})
}
