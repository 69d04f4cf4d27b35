package handwritten

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// keptResults asks again after the lease, because a store may answer "busy" until then.
func (b *planBuilder) keptResults(results ...plan.ResultValue) {
	b.useMessages(len(results))
	for i, result := range results {
		b.key = i + 1
		b.begin(1)
		b.finish(1)
		b.last().Result = result
		b.begin(2)
	}
	b.endLease()
	for b.key = 1; b.key <= len(results); b.key++ {
		b.begin(2)
	}
}

// otherPayloads reuses a key in each state of its record. Then both payloads ask what the store has kept.
func (b *planBuilder) otherPayloads() {
	states := []func(){
		func() { // the other payload came during the claim
			b.beginOther(2)
			b.finish(1)
		},
		func() { b.finish(1) },
		b.endLease,
	}
	if !b.Contract.NoLease {
		states = append(states, func() { // a late completion, after the other payload has asked
			b.endLease()
			b.beginOther(2)
			b.finish(1)
			b.endLease()
		})
	}
	if b.Releases {
		states = append(states, func() { b.call(1, model.Release) })
	}
	if !b.RealTime {
		states = append(states, func() { // the message is forgotten
			b.finish(1)
			b.pruneAll()
			b.moveClock(4 * b.Contract.Window)
		})
	}
	b.useMessages(len(states))
	for i, reach := range states {
		b.key = i + 1
		b.begin(1)
		reach()
		b.beginOther(2)
		b.finish(2)
		b.endLease()
		b.begin(1)
		b.beginOther(2)
	}
}

func (b *planBuilder) beginOther(worker int) {
	b.begin(worker)
	b.last().OtherPayload = true
}

// A flood in memory exceeds a cap of 2^20. A flood exceeds a stated cap several times over, because a later eviction may remove
// more than the first one.
const (
	floodInProcess = 1_050_000
	floodOnServer  = 4 * messagesOnServer
	floodedCaps    = 8
	// A larger cap on a server is only just exceeded, up to the one whose flood takes about ten seconds.
	largestCapOnServer = 20_000
)

// Flood returns the plan that looks for a cap; nil: the store gets none.
func Flood(p target.Profile) *plan.Plan {
	if p.Plug == nil {
		return nil
	}
	if p.HasRequests() && p.Contract.Cap == 0 {
		return nil
	}
	messages := floodInProcess
	if p.HasRequests() {
		messages = floodOnServer
	}
	if stated := p.Contract.Cap; stated > 0 && stated < messages {
		messages = min(messages, max(floodedCaps*stated, messagesInProcess))
	}
	if stated := p.Contract.Cap; stated <= largestCapOnServer {
		messages = max(messages, stated+stated/4)
	}
	flood := build(p, plan.Stepped, 1, func(b *planBuilder) {
		b.add(plan.Step{Worker: 1, Verb: plan.FloodStep, Key: 1, Messages: messages})
	})
	generate.InsertPlanNumber(flood, 0)
	return flood
}
