package spec_test

import (
	"testing"

	"github.com/effectonce/effectonce/model"
)

func TestServerRemovesRecords(t *testing.T) {
	ttl := model.Contract{Retention: model.ByItself, Window: 100 * sec, Redelivery: 50 * sec}
	lease := model.Contract{LeaseIsRecord: true}
	finished := calls(begin(0).claimed(1), completeClaim(1, 5*sec).ok())
	duplicate := append(finished[:2:2], begin(100*sec).not(done(1, 5*sec)))
	own := calls(begin(0).claimed(1))
	late := ttl
	late.ExpiresLate = true
	byJob := late
	byJob.ExpiresInPrune = true
	afterJob := append(finished[:2:2], prune(-50*sec).count(0))
	purging := late
	purging.PurgesFailed = true
	run(t, []row{
		{name: "the job removes an expired claim", contract: purging, given: append(own, prune(-60*sec).count(1)), then: begin(40 * sec).claimed(1), want: can(claimedBy(3, 1, 70*sec))},
		{name: "wrong: the job removes a live claim", contract: purging, given: append(own, prune(-80*sec).count(1)), then: begin(20 * sec).claimed(1)},
		{name: "an expired record waits for its job", contract: byJob, given: finished, then: begin(900 * sec).not(done(1, 5*sec)), want: can(doneBy(1, 5*sec))},
		{name: "wrong: the job has removed a young record", contract: byJob, given: afterJob, then: begin(50 * sec).claimed(1)},
		{name: "DONE one nanosecond before the window ends", contract: ttl, given: finished, then: begin(105*sec - 1).not(done(1, 5*sec)),
			want: can(doneBy(1, 5*sec))},
		{name: "claimed anew when the window has ended", contract: ttl, given: finished, then: begin(105 * sec).claimed(1),
			want: can(claimedBy(3, 1, 135*sec))},
		{name: "Complete after the window: error", contract: ttl, given: finished, then: complete(105 * sec).notFound(),
			want: can("absent", doneBy(1, 5*sec), doneBy(1, 105*sec))}, // perhaps not removed yet
		{name: "a claim after the window: ErrNotFound", contract: ttl, given: finished, then: completeClaim(1, 105*sec).notFound(),
			want: can("absent", doneBy(1, 5*sec))},
		{name: "a second Complete may restart the window", contract: ttl,
			given: calls(begin(0).claimed(1), complete(5*sec).ok(), complete(50*sec).ok()), then: begin(110 * sec).not(done(1, 50*sec)),
			want: can(doneBy(0, 50*sec))},
		{name: "a late TTL", contract: ttl, given: finished, then: begin(155*sec - 1).not(done(1, 5*sec)), want: can(doneBy(1, 5*sec))},
		{name: "Complete renews an expired record that the server still holds", contract: ttl,
			given: append(finished[:2:2], complete(900*sec).ok()), then: begin(901 * sec).not(done(1, 900*sec)), want: can(doneBy(1, 900*sec))},
		{name: "a duplicate renews the TTL", contract: ttl, given: duplicate, then: begin(190 * sec).not(done(1, 5*sec)), want: can(doneBy(1, 5*sec))},
		{name: "a duplicate does not renew the TTL", contract: ttl, given: duplicate, then: begin(105 * sec).claimed(1), want: can(claimedBy(4, 1, 135*sec))},
		{name: "wrong: remembered long after the last duplicate", contract: ttl, given: duplicate, then: begin(250 * sec).not(done(1, 5*sec))},
		{name: "Prune owes nothing", contract: ttl, given: finished, then: prune(6 * sec).count(1), want: can("absent", doneBy(1, 5*sec))},
		{name: "an expired claim is taken over as usual", contract: ttl, given: own, then: begin(30 * sec).claimed(2), want: can(claimedBy(2, 2, 60*sec))},
		{name: "the lease is the record: attempts start again", contract: lease, given: own, then: begin(30 * sec).claimed(1),
			want: can(claimedBy(2, 1, 60*sec))},
		{name: "the lease is the record: a live claim is refused", contract: lease, given: own, then: begin(29 * sec).not(processing(1, 30*sec, 0)),
			want: can(claimedBy(1, 1, 30*sec))},
		{name: "the lease is the record: late, ErrNotFound", contract: lease, given: own, then: completeClaim(1, 30*sec).notFound(),
			want: can("absent", claimedBy(1, 1, 30*sec))},
		{name: "the lease is the record: released at once, forgotten", contract: lease, given: calls(begin(0).claimed(1), release(1, sec, sec).ok()),
			then: begin(2 * sec).claimed(1), want: can(claimedBy(3, 1, 32*sec))},
		{name: "the lease is the record: released at once, attempts kept", contract: lease, given: calls(begin(0).claimed(1), release(1, sec, sec).ok()),
			then: begin(2 * sec).claimed(2), want: can(claimedBy(3, 2, 32*sec))},
		{name: "the lease is the record: replayed, attempts kept", contract: lease,
			given: calls(begin(0).claimed(1), bury(1, sec).ok(), replay(90*sec).ok()), then: begin(90 * sec).claimed(2), want: can(claimedBy(4, 2, 120*sec))},
		{name: "the lease is the record: DONE stays", contract: lease, given: finished, then: begin(900 * sec).not(done(1, 5*sec)), want: can(doneBy(1, 5*sec))},
		{name: "wrong: forgotten one nanosecond early", contract: ttl, given: finished, then: begin(105*sec - 1).claimed(1)},
		{name: "wrong: the window counted from the claim", contract: ttl, given: finished, then: begin(100 * sec).claimed(1)},
		{name: "wrong: remembered after one and a half windows", contract: ttl, given: finished, then: begin(155 * sec).not(done(1, 5*sec))},
		{name: "expires late: remembered after two windows", contract: late, given: finished, then: begin(205 * sec).not(done(1, 5*sec)), want: can(doneBy(1, 5*sec))},
		{name: "wrong: expires late, remembered after three windows", contract: late, given: finished, then: begin(305 * sec).not(done(1, 5*sec))},
		{name: "wrong: forgotten although only Prune may", given: finished, then: begin(90 * 24 * 3600 * sec).claimed(1)},
		{name: "wrong: the lease is the record, attempts go on", contract: lease, given: own, then: begin(30 * sec).claimed(2)},
		{name: "wrong: the lease is the record, completed late", contract: lease, given: own, then: completeClaim(1, 30*sec).ok()},
		{name: "wrong: the lease is the record, vanished early", contract: lease, given: own, then: begin(29 * sec).claimed(1)},
		{name: "wrong: the lease is no record, attempts start again", given: own, then: begin(30 * sec).claimed(1)},
	})
}
