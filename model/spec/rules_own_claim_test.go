package spec_test

import (
	"testing"

	"github.com/effectonce/effectonce/model"
)

func TestCompletionOfEarlierPayloadMayFail(t *testing.T) {
	other := func(c *call) *call {
		c.o.Payload = 1
		return c
	}
	claimedTwice := calls(other(begin(0).claimed(1)), begin(30*sec).claimed(2))
	run(t, []row{
		{name: "the earlier payload", given: claimedTwice, then: other(complete(31 * sec).fenced()), want: can(claimedBy(2, 2, 60*sec))},
		{name: "wrong: the current one", given: claimedTwice, then: complete(31 * sec).fenced()},
	})
}

func TestLockOutlivesRecord(t *testing.T) {
	lock := model.Contract{NoAttempts: true}
	forgotten := calls(begin(0).claimed(1), complete(sec).handle(2).ok(), prune(50*sec).count(1))
	run(t, []row{
		{name: "its owner extends it", contract: lock, given: forgotten, then: extend(1, 60*sec).ok(), want: can(claimedBy(1, 1, 90*sec))},
		{name: "wrong: that has held nothing", contract: lock, given: append(forgotten, extend(1, 60*sec).ok()), then: begin(61 * sec).claimed(1)},
		{name: "wrong: another worker has it", contract: lock, given: append(forgotten, begin(60*sec).claimed(1)), then: extend(1, 61*sec).ok()},
	})
}

func TestBrokenCallGivesOnlyOwnClaimBack(t *testing.T) {
	lock := model.Contract{NoAttempts: true, RefusesRepeat: true}
	first := begin(0).claimed(1)
	successor := begin(30 * sec).handle(2).claimed(2)
	run(t, []row{
		{name: "a completion", contract: lock, given: calls(first, completeClaim(1, sec).lost().over()),
			then: begin(2 * sec).claimed(1), want: can(claimedBy(3, 1, 32*sec), claimedBy(3, 2, 32*sec))},
		{name: "wrong: a completion that has committed its effect", contract: lock, given: calls(first, commit(1, sec, 1).lost().over()),
			then: begin(2 * sec).claimed(1)},
		{name: "wrong: a late completion", contract: lock, given: calls(first, successor, completeClaim(1, 31*sec).lost().over()),
			then: begin(32 * sec).claimed(1)},
		{name: "a takeover", contract: lock, given: calls(first, begin(30*sec).handle(2).lost().over(), extend(1, sec).fenced()),
			then: begin(30 * sec).claimed(1), want: can(claimedBy(4, 1, 60*sec), claimedBy(4, 3, 60*sec))},
		{name: "wrong: a duplicate", contract: lock, given: calls(first, begin(sec).handle(2).lost().over()),
			then: begin(2 * sec).claimed(1)},
	})
}
