package handwritten

import (
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// The fault sweep tries every operation on a record in every state with every fault, and each retry. A run on a slow server has too
// few random plans for that. If a call turns out to make several requests, a follow-up plan loses each of them, and the reply
// to each, because a COMMIT matters most.

const faultSweepName = "every operation is tried with every fault in every state"

// maxLaterFaults bounds the faults for one call, because a Prune may make thousands of requests. The rest is a gap.
const maxLaterFaults = 200

// sweptCall is an operation on a record in a state.
type sweptCall struct {
	operation model.Kind
	state     model.State
	path      path
}

// path says how an earlier try has left an unfinished record. A store sends other requests for each of them.
type path int

const (
	byState         path = iota // the message is new, held, or finished
	afterCrash                  // its worker has crashed
	afterFailedWork             // its worker has released it, or its effect has failed inside the one call
)

// retries lists the calls that get a message after an earlier try.
func retries(p target.Profile) (all []sweptCall) {
	if !p.HasRequests() {
		return nil // a fault cannot reach into the call
	}
	for _, operation := range p.Operations {
		if operation.Claims() && !p.Contract.NoLease {
			all = append(all, sweptCall{operation, model.Processing, afterCrash})
		}
		canBeReleased := operation.Claims() && p.Releases
		canFail := operation == model.ApplyOnce && p.Infallible == ""
		if canBeReleased || canFail {
			all = append(all, sweptCall{operation, model.Processing, afterFailedWork})
		}
	}
	return all
}

// writesDone reports whether the call completes a claim, and has no effect that would show its loss.
func (c sweptCall) writesDone() bool {
	completions := []model.Kind{model.Complete, model.CompleteClaim, model.CompleteResult}
	return c.state == model.Processing && slices.Contains(completions, c.operation)
}

// sweptCalls lists the operations with each state that their record can have.
func sweptCalls(p target.Profile) []sweptCall {
	states := []model.State{model.Absent, model.Processing, model.Done}
	if p.DeadLetters {
		states = append(states, model.Dead)
	}
	var all []sweptCall
	for _, operation := range p.Operations {
		for _, state := range states {
			if reachable(p, operation, state) {
				all = append(all, sweptCall{operation: operation, state: state})
			}
		}
	}
	return all
}

// reachable reports whether a plan can make a call in a state, so that a fault changes something.
func reachable(p target.Profile, operation model.Kind, state model.State) bool {
	switch {
	case operation == model.Prune && (state == model.Absent || !p.RacesPrune()):
		return false // with nothing to remove, the store may answer without its server
	case p.Contract.ClaimIsMark && state == model.Processing:
		return false
	case p.OneCall == model.ApplyOnce:
		return state == model.Absent || state == model.Done
	case operation.Fenced() && state == model.Absent: // the claim is older than the Prune that removed its record
		return p.Prunes && p.Contract.Retention == model.UntilPruned
	case p.OneCall == model.Deliver && state == model.Processing:
		return p.HasServer && operation == model.Deliver // only a fault leaves a delivery unfinished
	}
	return true
}

// sweptFaults lists the faults that every call is tried with. Without a server only the worker can lose an answer.
func sweptFaults(p target.Profile) []plan.Fault {
	if p.OnFile {
		return []plan.Fault{plan.ServerError, plan.CrashBefore, plan.CrashAfter}
	}
	if !p.HasServer {
		return []plan.Fault{plan.Unseen, plan.CrashBefore, plan.CrashAfter}
	}
	return append(plan.RequestFaults(), plan.CrashBefore, plan.CrashAfter)
}

func faultSweep(p target.Profile) []Case {
	var all []Case
	for _, call := range sweptCalls(p) {
		faults := append(firstFaults(p, call.operation), serverErrors(p, call, 1)...)
		if call.writesDone() { // a retry heals each other fault, so the store may swallow only this one
			faults = append(faults, requestFault{fault: plan.ContextCancelled})
		}
		all = append(all, sweepCase(p, call, faults, (*planBuilder).sweepCall))
	}
	for _, call := range retries(p) {
		// The store learns of its path from the first reply. Most faults keep that reply from it, so the other paths cover them.
		faults := []requestFault{{}}
		if p.HasServer {
			faults = append(faults, requestFault{fault: plan.ReplyLost, request: 1})
		}
		all = append(all, sweepCase(p, call, faults, (*planBuilder).sweepCall))
	}
	if p.Batches {
		all = append(all, sweepCase(p, sweptCall{operation: model.Deliver}, firstFaults(p, model.Deliver), (*planBuilder).sweepBatch))
	}
	return all
}

// sweepCase breaks the first request of a call. A follow-up breaks the others, once it is known how many there are.
func sweepCase(p target.Profile, call sweptCall, faults []requestFault, sweep func(*planBuilder, sweptCall, []requestFault)) Case {
	undisturbed := 0
	c := Case{Name: faultSweepName, Plan: build(p, plan.Stepped, 2, func(b *planBuilder) {
		sweep(b, call, faults)
		b.pruneAll()
		b.expireAll()
		undisturbed = b.undisturbed
	})}
	if p.HasRequests() || call.operation == model.Deliver {
		c.FollowUp = func(calls plan.Traffic) *Case {
			traffic := calls[undisturbed]
			later := laterFaults(p, traffic)
			later = append(later, laterServerErrors(p, call, traffic)...)
			later = append(later, endsOfContext(p, call, traffic)...)
			later = append(later, timeouts(p, call, traffic)...)
			if len(later) == 0 {
				return nil
			}
			next := sweepCase(p, call, later[:min(len(later), maxLaterFaults)], sweep)
			next.FollowUp = nil
			if call.path == byState {
				next.Places = laterPlaces(p, call, traffic.Requests)
			}
			if len(later) > maxLaterFaults {
				next.Gap = fmt.Sprintf("faults inside %s: a call has more than %d places for one, and the later ones were left out", call.operation, maxLaterFaults)
			}
			return &next
		}
	}
	return c
}

// requestFault is a fault at one request of a call, from 1; 0: the fault does not depend on a request. The zero value is
// no fault.
type requestFault struct {
	fault     plan.Fault
	request   int
	commands  int // of a batch that is cut
	statement int // of a batch, which the server fails
	when      plan.When
	timesOut  bool
}

// firstFaults lists the faults for the first plan of a call, when the number of its requests is still unknown.
func firstFaults(p target.Profile, operation model.Kind) []requestFault {
	var all []requestFault
	for _, f := range sweptFaults(p) {
		if !f.AtRequest() {
			all = append(all, requestFault{fault: f})
			continue
		}
		all = append(all, requestFault{fault: f, request: 1})
		if f == faultsOfLaterRequest(p)[0] {
			all = append(all, requestFault{}) // tells the number of requests
		}
	}
	if operation == model.Deliver && !p.HasServer {
		all = append(all, requestFault{}) // tells how often the consumer reads Env.Alive
	}
	return all
}

// laterFaults loses each later request of a call and each later reply, and cuts pipelined commands apart. Losing a
// request is not the same as losing the reply before it: a driver may repeat only the request that it got no answer to.
// Without a server, the worker crashes wherever the call reads Env.Alive.
func laterFaults(p target.Profile, call plan.CallTraffic) []requestFault {
	var all []requestFault
	for r := 1; r <= call.AliveChecks; r++ {
		all = append(all, requestFault{fault: plan.CrashWithin, request: r})
	}
	for commit := 1; commit <= call.Commits; commit++ {
		all = append(all, requestFault{fault: plan.ReplyLost, request: commit})
	}
	for r := 2; r <= call.Requests; r++ {
		for _, f := range faultsOfLaterRequest(p) {
			all = append(all, requestFault{fault: f, request: r})
		}
	}
	for commands := 1; commands <= call.Cuts && len(all) <= maxLaterFaults; commands++ {
		for r := 1; r <= call.Requests; r++ {
			all = append(all, requestFault{fault: plan.BatchCut, request: r, commands: commands})
		}
	}
	return all
}

func faultsOfLaterRequest(p target.Profile) []plan.Fault {
	if p.OnFile {
		return []plan.Fault{plan.ServerError}
	}
	return []plan.Fault{plan.RequestLost, plan.ReplyLost}
}

// endsOfContext ends the context of a call during each request, and after each reply but the last. go-redis ignores the first, and
// refuses its next request. pgx gives the request up, although the server may execute it.
func endsOfContext(p target.Profile, call sweptCall, traffic plan.CallTraffic) (all []requestFault) {
	if !p.HasServer || call.operation == model.Prune { // a clean-up that stops early loses nothing
		return nil
	}
	for request := 1; request <= traffic.Requests; request++ {
		all = append(all, requestFault{fault: plan.ContextCancelled, request: request})
		if request < traffic.Requests {
			all = append(all, requestFault{fault: plan.ContextCancelled, request: request, when: plan.After})
		}
	}
	return all
}

// timeouts lets each request time out before the server has it, and lets the caller's deadline pass during it. A store could take
// either for an answer.
func timeouts(p target.Profile, call sweptCall, traffic plan.CallTraffic) (all []requestFault) {
	if !p.HasServer || call.operation == model.Prune {
		return nil
	}
	for request := 1; request <= traffic.Requests; request++ {
		all = append(all, requestFault{fault: plan.RequestLost, request: request, timesOut: true})
		all = append(all, requestFault{fault: plan.ContextCancelled, request: request, timesOut: true})
	}
	return all
}

// serverErrors lets the server fail a request, where a store could take that for an answer. The search does so for the
// first try of an inbox or a consumer. A conflict needs a rival, so only a claim that has to be refused anyway meets one.
func serverErrors(p target.Profile, call sweptCall, request int) []requestFault {
	isClaim := call.operation.Claims()
	hasToRefuse := isClaim && call.state != model.Absent && call.path == byState
	if p.OnFile && (hasToRefuse || !isClaim) { // any writer locks the whole file
		return []requestFault{{fault: plan.Conflict, request: request}}
	}
	if p.OnFile || !p.HasServer {
		return nil
	}
	usesOpenClaim := call.state == model.Processing && usesClaim(call.operation)
	if !isClaim && !usesOpenClaim && call.path == byState {
		return nil
	}
	all := []requestFault{{fault: plan.ServerError, request: request}}
	if hasToRefuse {
		all = append(all, requestFault{fault: plan.Conflict, request: request})
	}
	return all
}

// laterServerErrors fails each later request. It also fails each command of a pipeline alone, because the others then succeed.
func laterServerErrors(p target.Profile, call sweptCall, traffic plan.CallTraffic) (all []requestFault) {
	for request := 1; request <= traffic.Requests; request++ {
		whole := serverErrors(p, call, request)
		if request > 1 {
			all = append(all, whole...)
		}
		if whole == nil || traffic.Cuts == 0 {
			continue
		}
		for statement := 1; statement <= traffic.Cuts+1; statement++ {
			all = append(all, requestFault{fault: plan.ServerError, request: request, statement: statement})
		}
	}
	return all
}

// sweepCall makes the call once for each fault, on a message of its own. Then the worker may repeat the call, and another
// worker takes the message over.
func (b *planBuilder) sweepCall(call sweptCall, faults []requestFault) {
	b.useMessages(len(faults))
	b.byKey = call.operation == model.Complete
	for i, f := range faults {
		b.key = i + 1
		b.prepareState(call)
		work := b.workBefore(call, f)
		b.moveClock(work)
		b.call(1, call.operation)
		b.breakLastCall(f)
		if b.noteUndisturbed(f) {
			continue
		}
		switch {
		case f.fault == plan.BatchCut:
			b.add(plan.Step{Worker: 1, Verb: plan.CrashStep})
		case !f.mayHideLoss():
			b.call(1, call.operation)
		case f.fault == plan.Conflict && b.OnFile && b.OneCall != "": // SQLITE_BUSY leaves the transaction open on its connection
			b.call(1, call.operation)
		}
		b.takeOver(b.lease() - work)
	}
}

// workBefore is how much of the lease passes before a broken call.
func (b *planBuilder) workBefore(call sweptCall, f requestFault) time.Duration {
	hasLease := call.state == model.Processing && !b.Contract.NoLease
	switch {
	case !hasLease || !f.mayHideLoss():
		return 0
	case call.writesDone(): // its loss shows only when the lease is over and the dedup window is not
		return max(0, b.lease()-b.Contract.Window/2)
	case call.operation == model.Release: // its fallback may renew the lease
		return b.lease() / 2
	}
	return 0
}

// mayHideLoss reports whether a repeated call would hide that the store answered "ok" to a lost request. The first request
// is lost in two ways, and the call is repeated after one of them.
func (f requestFault) mayHideLoss() bool {
	losesLaterRequest := f.fault == plan.RequestLost && f.request > 1
	isNotExecuted := f.fault == plan.HalfRequest || f.fault == plan.ContextCancelled
	return isNotExecuted || losesLaterRequest || f.timesOut || f.fault.IsError()
}

// prepareState brings the message into the state in which the call is made.
func (b *planBuilder) prepareState(call sweptCall) {
	if call.state == model.Absent && !call.operation.Fenced() {
		return
	}
	b.begin(1)
	switch {
	case call.path == afterCrash:
		b.endLease()
	case call.path == afterFailedWork && b.OneCall != "":
		b.last().Fault = plan.HandlerFailed
		b.awaitRetry()
	case call.path == afterFailedWork:
		b.call(1, model.Release)
		b.moveClock(b.ClockMargin())
	case b.OneCall == model.Deliver && call.state == model.Processing:
		b.breakLastCall(requestFault{fault: plan.ReplyLost, request: 2}) // the first request has claimed the message
	case call.state == model.Absent:
		b.finish(1)
		b.moveClock(b.Contract.Precision + b.ClockMargin())
		b.add(plan.Step{Worker: 1, Verb: model.Prune})
	case call.state == model.Done:
		b.finish(1)
	case call.state == model.Dead:
		b.call(1, model.Bury)
	}
	if call.operation == model.Prune && call.state == model.Done {
		b.moveClock(b.Contract.Precision + b.ClockMargin())
		if b.HasJob() {
			b.moveClock(b.Contract.Window)
		}
	}
}

// breakLastCall adds a fault to the last call.
func (b *planBuilder) breakLastCall(f requestFault) {
	call := b.last()
	call.When = f.when
	call.TimedOut = f.timesOut
	if f.fault == plan.ContextCancelled && f.request == 0 {
		call.Cancelled = true
		return
	}
	if !f.fault.IsError() || b.OnFile {
		call.Fault, call.Request, call.Commands = f.fault, f.request, f.commands
		return
	}
	call.Stepwise = true // only a step can aim at one statement of a batch
	worker := call.Worker
	for range f.request {
		b.add(plan.Step{Worker: worker, Verb: plan.NextStep})
	}
	b.last().Fault, b.last().Statement = f.fault, f.statement
	b.add(plan.Step{Worker: worker, Verb: plan.ContinueStep})
}

// noteUndisturbed remembers the last call if it has no fault, because its traffic tells how many requests it makes. It
// returns false if the call has a fault.
func (b *planBuilder) noteUndisturbed(f requestFault) bool {
	if f != (requestFault{}) {
		return false
	}
	b.undisturbed = len(b.p.Steps) - 1
	return true
}

// takeOver lets another worker try to claim the message before and after the end of the lease, and complete it.
func (b *planBuilder) takeOver(restOfLease time.Duration) {
	b.begin(2)
	b.moveClock(restOfLease + b.ClockMargin())
	b.begin(2)
	b.finish(2)
	if b.CommitsByKey { // it may go on from what the broken call has left, and no claim keeps it from doing that twice
		b.finish(2)
	}
}

// sweepBatch breaks calls that deliver two messages each. Then the broker delivers all of them again.
func (b *planBuilder) sweepBatch(_ sweptCall, faults []requestFault) {
	const size = 2
	b.useMessages(size * len(faults))
	for i, f := range faults {
		for k := range size {
			b.key = size*i + k + 1
			b.begin(1)
			if b.last().Batch = i + 1; k == 0 {
				b.breakLastCall(f)
				b.noteUndisturbed(f)
			}
		}
		for k := range size {
			b.key = size*i + k + 1
			b.takeOver(b.lease())
		}
	}
}
