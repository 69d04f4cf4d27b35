package spec_test

import "testing"

func TestLookup(t *testing.T) {
	own := calls(begin(0).claimed(1))
	run(t, []row{
		{name: "absent", then: lookup().ok(), want: can("absent")},
		{name: "absent, as ErrNotFound", then: lookup().notFound(), want: can("absent")},
		{name: "claimed", given: own, then: lookup().found(processing(1, 30*sec, 0)), want: can(claimedBy(1, 1, 30*sec))},
		{name: "DONE", given: calls(begin(0).claimed(1), completeClaim(1, sec).ok()), then: lookup().found(done(1, sec)), want: can(doneBy(1, sec))},
		{name: "lost", given: own, then: lookup().lost(), want: can(claimedBy(1, 1, 30*sec))},
		{name: "a lost completion is seen", given: calls(begin(0).claimed(1), completeClaim(1, sec).lost()),
			then: lookup().found(done(1, sec)), want: can(doneBy(1, sec))},
		{name: "wrong: absent, and found", then: lookup().found(processing(1, 30*sec, 0))},
		{name: "wrong: claimed, and not found", given: own, then: lookup().ok()},
		{name: "wrong: claimed, ErrNotFound", given: own, then: lookup().notFound()},
		{name: "wrong: claimed, and DONE", given: own, then: lookup().found(done(1, 0))},
		{name: "wrong: an untyped error", given: own, then: lookup().failed()},
	})
}
