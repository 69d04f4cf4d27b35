package spec_test

import "testing"

func TestApplyOnceIsAtomic(t *testing.T) {
	marked := calls(applyOnce(0, 1).yes())
	run(t, []row{
		{name: "first: applied, one row", then: applyOnce(0, 1).yes(), want: can(doneBy(0, 0))},
		{name: "second: not applied again, no row", given: marked, then: applyOnce(sec, 0).ok(), want: can(doneBy(0, 0))},
		{name: "lost, one row", then: applyOnce(0, 1).lost(), want: can(doneBy(0, 0))},
		{name: "lost, no row", then: applyOnce(0, 0).lost(), want: can("absent")},
		{name: "forgotten: applied again", given: calls(applyOnce(0, 1).yes(), prune(sec).count(1)), then: applyOnce(2*sec, 1).yes(),
			want: can(doneBy(0, 2*sec))},
		{name: "read: no attempts", given: marked, then: lookup().found(done(0, 0)), want: can(doneBy(0, 0))},
		{name: "read: one attempt", given: marked, then: lookup().found(done(1, 0)), want: can(doneBy(0, 0))},
		{name: "wrong: first, not applied", then: applyOnce(0, 0).ok()},
		{name: "wrong: first, applied without a row", then: applyOnce(0, 0).yes()},
		{name: "wrong: first, applied with two rows", then: applyOnce(0, 2).yes()},
		{name: "wrong: first, an untyped error", then: applyOnce(0, 0).failed()},
		{name: "wrong: second, applied", given: marked, then: applyOnce(sec, 1).yes()},
		{name: "wrong: second, not applied again, and a row", given: marked, then: applyOnce(sec, 1).ok()},
		{name: "wrong: lost with a row, then applied again", given: calls(applyOnce(0, 1).lost()), then: applyOnce(sec, 1).yes()},
		{name: "wrong: lost without a row, then a duplicate", given: calls(applyOnce(0, 0).lost()), then: applyOnce(sec, 0).ok()},
	})
}
