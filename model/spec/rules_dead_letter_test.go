package spec_test

import (
	"testing"

	"github.com/effectonce/effectonce/model"
)

func TestBuryAndReplay(t *testing.T) {
	own := calls(begin(0).claimed(1))
	overtaken := calls(begin(0).claimed(1), begin(30*sec).claimed(2))
	buried := calls(begin(0).claimed(1), bury(1, 5*sec).ok())
	open := append(buried[:2:2], replay(50*sec).ok())
	replayed := "PROCESSING, replayed, attempts 1, claimable at once"
	run(t, []row{
		{name: "bury in time", given: own, then: bury(1, 5*sec).ok(), want: can("DEAD")},
		{name: "bury again: ok", given: buried, then: bury(1, 6*sec).ok(), want: can("DEAD")},
		{name: "bury again: ErrFenced", given: buried, then: bury(1, 6*sec).fenced(), want: can("DEAD")},
		{name: "bury late: ok", given: own, then: bury(1, 31*sec).ok(), want: can("DEAD")},
		{name: "bury late: ErrFenced", given: own, then: bury(1, 31*sec).fenced(), want: can(claimedBy(1, 1, 30*sec))},
		{name: "bury stale: ErrFenced", given: overtaken, then: bury(1, 31*sec).fenced(), want: can(claimedBy(2, 2, 60*sec))},
		{name: "release DEAD: ErrFenced", given: buried, then: release(1, 6*sec, 7*sec).fenced(), want: can("DEAD")},
		{name: "prune spares DEAD", given: buried, then: prune(900 * sec).ok(), want: can("DEAD")},
		{name: "read DEAD with the reason", given: buried, then: lookup().found(dead(1)).because("poison"), want: can("DEAD")},
		{name: "replay DEAD", given: buried, then: replay(50 * sec).ok(), want: can(replayed)},
		{name: "replay absent: error", then: replay(0).notFound(), want: can("absent")},
		{name: "replay a claim: error", given: own, then: replay(sec).fenced(), want: can(claimedBy(1, 1, 30*sec))},
		{name: "replay an expired claim: error", given: own, then: replay(31 * sec).notFound(), want: can(claimedBy(1, 1, 30*sec))},
		{name: "replay DONE: error", given: calls(begin(0).claimed(1), completeClaim(1, sec).ok()), then: replay(2 * sec).failed(),
			want: can(doneBy(1, sec))},
		{name: "replayed: claimed at once, attempts kept", given: open, then: begin(50 * sec).claimed(2), want: can(claimedBy(4, 2, 80*sec))},
		{name: "replayed: claimed by a lagging clock", given: open, then: begin(40 * sec).claimed(2), want: can(claimedBy(4, 2, 70*sec))},
		{name: "replayed: refused to a lagging clock", given: open, then: begin(40 * sec).not(processing(1, 50*sec, 50*sec)), want: can(replayed)},
		{name: "replayed: earlier claims are stale", given: open, then: completeClaim(1, 51*sec).fenced(), want: can(replayed)},
		{name: "replayed: replay again, error", given: open, then: replay(51 * sec).notFound(), want: can(replayed)},
		{name: "replayed: read, with no lease", given: open,
			then: lookup().found(model.Record{State: model.Processing, Attempts: 1}), want: can(replayed)},
		{name: "replayed: read, with a lease that ends now and a new token", given: open,
			then: lookup().found(processing(1, 50*sec, 50*sec)).token("777"), want: can(replayed)},
		{name: "wrong: bury in time, refused", given: own, then: bury(1, 5*sec).fenced()},
		{name: "wrong: bury stale, ok", given: overtaken, then: bury(1, 31*sec).ok()},
		{name: "release DEAD: ok", given: buried, then: release(1, 6*sec, 7*sec).ok(), want: can("DEAD")},
		{name: "read DEAD for no reason", given: buried, then: lookup().found(dead(1)), want: can("DEAD")},
		{name: "bury stale, DONE by another claim: ok", given: append(overtaken[:2:2], completeClaim(2, 31*sec).ok()), then: bury(1, 32*sec).ok(),
			want: can(doneBy(2, 31*sec))},
		{name: "bury stale, DEAD by another claim: ok", given: append(overtaken[:2:2], bury(2, 31*sec).ok()), then: bury(1, 32*sec).ok(), want: can("DEAD")},
		{name: "wrong: a replay ended a live claim", given: append(own[:1:1], replay(sec).ok()), then: begin(2 * sec).claimed(2)},
		{name: "wrong: buried, and taken over", given: buried, then: begin(30 * sec).claimed(2)},
		{name: "wrong: replay DEAD, refused", given: buried, then: replay(50 * sec).notFound()},
		{name: "replay absent: ok", then: replay(0).ok(), want: can("absent")},
		{name: "replay a claim: ok", given: own, then: replay(sec).ok(), want: can(claimedBy(1, 1, 30*sec))},
		{name: "replay DONE: ok", given: calls(begin(0).claimed(1), completeClaim(1, sec).ok()), then: replay(2 * sec).ok(), want: can(doneBy(1, sec))},
		{name: "wrong: replayed, and attempts start again", given: open, then: begin(50 * sec).claimed(1)},
		{name: "wrong: replayed, and refused", given: open, then: begin(50 * sec).not(processing(1, 80*sec, 50*sec))},
		{name: "wrong: replayed, and still DEAD", given: open, then: begin(50 * sec).not(dead(1))},
		{name: "wrong: replayed, and the old claim completes", given: open, then: completeClaim(1, 51*sec).ok()},
		{name: "wrong: replayed and claimed, and the old claim completes", given: append(open[:3:3], begin(50*sec).claimed(2)),
			then: completeClaim(1, 51*sec).ok()},
		{name: "wrong: replayed and claimed with the old token", given: open, then: begin(50 * sec).claimed(2).token("100")},
	})
}

func TestMaxAttemptsMakeDeadLetter(t *testing.T) {
	two := model.Contract{MaxAttempts: 2}
	spent := calls(begin(0).claimed(1), begin(30*sec).claimed(2))
	gone := append(spent[:2:2], begin(60*sec).not(dead(2)))
	replayed := append(gone[:3:3], replay(70*sec).ok())
	run(t, []row{
		{name: "the last attempt is claimed", contract: two, given: spent[:1],
			then: begin(30 * sec).claimed(2), want: can(claimedBy(2, 2, 60*sec))},
		{name: "one more is DEAD", contract: two, given: spent, then: begin(60 * sec).not(dead(2)), want: can("DEAD")},
		{name: "DEAD stays", contract: two, given: gone, then: begin(99 * sec).not(dead(2)), want: can("DEAD")},
		{name: "the last claim lives until its lease ends", contract: two, given: spent,
			then: begin(59 * sec).not(processing(2, 60*sec, 30*sec)), want: can(claimedBy(2, 2, 60*sec))},
		{name: "the last owner completes", contract: two, given: spent,
			then: completeClaim(2, 59*sec).ok(), want: can(doneBy(2, 59*sec))},
		{name: "replayed, and claimed at once", contract: two, given: replayed,
			then: begin(70 * sec).claimed(3), want: can(claimedBy(5, 3, 100*sec))},
		{name: "replayed, and its attempts still spent", contract: two, given: replayed,
			then: begin(70 * sec).not(dead(2)), want: can("DEAD")},
		{name: "a sweeper made it DEAD before Replay asked", contract: two, given: spent,
			then: replay(60 * sec).ok(), want: can("PROCESSING, replayed, attempts 2, claimable at once", claimedBy(2, 2, 60*sec))},
		{name: "wrong: claimed beyond the bound", contract: two, given: spent, then: begin(60 * sec).claimed(3)},
		{name: "wrong: DEAD before the last lease ends", contract: two, given: spent, then: begin(59 * sec).not(dead(2))},
		{name: "wrong: DEAD after one attempt", contract: two, given: spent[:1], then: begin(30 * sec).not(dead(1))},
		{name: "wrong: refused for ever and never DEAD", contract: two, given: spent,
			then: begin(60 * sec).not(processing(2, 60*sec, 30*sec))},
		{name: "wrong: DEAD without a bound", given: spent, then: begin(60 * sec).not(dead(2))},
		{name: "a replay before the last lease ends changes nothing", contract: two, given: spent, then: replay(59 * sec).ok(), want: can(claimedBy(2, 2, 60*sec))},
		{name: "wrong: the last owner refused in time", contract: two,
			given: append(spent[:2:2], lookup().found(processing(2, 60*sec, 30*sec))), then: completeClaim(2, 59*sec).fenced()},
	})
}
