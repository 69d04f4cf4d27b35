package handwritten

import (
	"github.com/effectonce/effectonce/scenarios/internal/engine/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// interleaving is a situation in which a claim is held back between two of its requests, while another worker acts.
type interleaving struct {
	owned, expired bool // another worker has claimed the message before; and its lease has ended
	lost           bool // the held request never reaches the server
	meanwhile      func(*planBuilder)
}

func interleavings(p target.Profile) []interleaving {
	if p.OneCall != "" {
		return []interleaving{{meanwhile: claimMeanwhile}, {lost: true, meanwhile: redeliverMeanwhile}}
	}
	return []interleaving{
		{meanwhile: claimMeanwhile}, {owned: true, meanwhile: finishMeanwhile}, {owned: true, expired: true, meanwhile: finishMeanwhile},
		{owned: true, expired: true, meanwhile: takeOverMeanwhile},
	}
}

func claimMeanwhile(b *planBuilder) { b.begin(2); b.finish(1); b.begin(2) }

func redeliverMeanwhile(b *planBuilder) { b.begin(2); b.begin(1) }

func finishMeanwhile(b *planBuilder) { b.finish(2); b.begin(1) }

func takeOverMeanwhile(b *planBuilder) { b.begin(2); b.finish(1); b.finish(2) }

// countRequests makes each call once, by claim and by key, so that the kit learns how many requests it needs. The second
// claim is a takeover, which may need more.
func (b *planBuilder) countRequests() {
	b.useMessages(2)
	for key := range b.p.Keys {
		b.key, b.byKey = key+1, key > 0
		b.begin(1)
		b.endLease()
		b.begin(2)
		b.finish(2)
		b.begin(1)
	}
}

// interleaveRequests lets another worker act in the middle of every call that makes several requests. It finds stores
// that read a record first and then write without a check. It returns nil if every call makes a single request. requests
// returns how many a kind of call makes.
func interleaveRequests(p target.Profile, requests func(plan.Verb) int) *plan.Plan {
	interleaved := build(p, plan.Stepped, 2, func(b *planBuilder) {
		b.key = 0
		for request := 2; request <= requests(b.beginning()); request++ {
			for _, i := range interleavings(p) {
				b.interleaveClaim(i, request)
			}
		}
		if p.OneCall == "" {
			for _, byKey := range []bool{false, true} {
				b.byKey = byKey
				for request := 2; request <= requests(b.finishing()); request++ {
					b.interleaveStaleOwner(request)
				}
			}
		}
		b.useMessages(b.key)
	})
	if len(interleaved.Steps) == 0 {
		return nil
	}
	return interleaved
}

// interleaveClaim holds back a request of a claim of a new message.
func (b *planBuilder) interleaveClaim(i interleaving, request int) {
	b.key++
	if i.owned {
		b.begin(2)
	}
	if i.expired {
		b.endLease()
	}
	b.begin(1)
	b.last().Held = request
	if i.lost {
		b.breakLastCall(requestFault{fault: plan.RequestLost, request: request})
	}
	i.meanwhile(b)
}

// interleaveStaleOwner holds back a request with which a stale owner completes a new message, while another worker takes
// the message over.
func (b *planBuilder) interleaveStaleOwner(request int) {
	b.key++
	b.begin(1)
	b.endLease()
	b.finish(1)
	b.last().Held = request
	b.begin(2)
	b.begin(1)
	b.finish(2)
}
