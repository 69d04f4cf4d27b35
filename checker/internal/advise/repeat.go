package advise

import (
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file says why a second effect was not prevented, in a handler or a loop.

const (
	remedyOneTransaction = "Write the effect and its dedup record in one transaction."
	remedyFailsOpen      = "If a request of the dedup check fails, treat the message as failed."
)

// repetition is an effect that happened twice, with the deliveries that made it.
type repetition struct {
	log           *deliverylog.Log
	message       *messagelog.Message
	traces        []trace // all deliveries of the message
	a, b          trace   // a made the first effect, and b the second; they may be the same delivery
	first, second messagelog.Effect
	twice         []messagelog.Step // the changes of a that were made again
}

// OnRepeat is for an effect that has happened twice.
func OnRepeat(m *messagelog.Message, l *deliverylog.Log, r messagelog.Repeat) Advice {
	switch {
	case r.Second.Keyed:
		return Shows("The provider got the effect under two idempotency keys.").
			So("Derive the key from the message alone, or send the one that the first delivery has stored.").At(callOf(l, r.Second))
	case r.First.LacksKey:
		return Shows("The provider honours idempotency keys, and got none.").
			So("Send one that is derived from the message alone. If this request cannot have one, say so with Provider.Keyless.").At(callOf(l, r.First))
	}
	traces := tracesOf(m)
	a := traceOf(traces, m.Deliveries[r.First.Of])
	b := traceOf(traces, m.Deliveries[r.Second.Of])
	return repetition{log: l, message: m, traces: traces, a: a, b: b, first: r.First, second: r.Second, twice: changedTwice(a, b)}.advise()
}

// OnResult is for watched data with too many effects. The kit does not know which deliveries wrote them, so one pair has to have
// more changes in common than any other.
func OnResult(m *messagelog.Message, l *deliverylog.Log) Advice {
	traces := tracesOf(m)
	writers := slices.DeleteFunc(slices.Clone(traces), func(t trace) bool {
		return t.IsJob != m.HasJob || t.Changes(0, m.Result.At+1) == nil
	})
	if len(writers) > 2 {
		writers = closestPair(writers)
	}
	if m.Kind != "" {
		return adviseOnOrder(l)
	}
	if len(writers) == 0 {
		return Advice{}
	}
	a, b := writers[0], writers[len(writers)-1]
	if a.IsJob && messagelog.Last(changedTwice(b, a)).At < messagelog.Last(changedTwice(a, b)).At { // a job may begin with a claim that it loses
		a, b = b, a
	}
	r := repetition{log: l, message: m, traces: traces, a: a, b: b, twice: changedTwice(a, b)}
	if len(r.twice) == 0 {
		return r.adviseOnChangeOfDuplicate()
	}
	again := b.Where(func(e *messagelog.Step) bool { return e.IsChange() && e.HasSameRequest(r.twice[0]) })
	r.first = messagelog.Effect{At: r.twice[0].At, Transaction: true}
	r.second = messagelog.Effect{At: again[len(again)-1].At, Transaction: true}
	found := r.advise()
	if found.Facts == "" && len(r.twice) == 1 {
		found.Facts = r.twice[0].QuotedRequest() + " changed the data twice."
	}
	return found
}

// closestPair returns the two deliveries with the most changes in common, or nil if there is a tie.
func closestPair(writers []trace) (pair []trace) {
	most := 0
	for i, a := range writers {
		for _, b := range writers[i+1:] {
			common := len(changedTwice(a, b))
			switch {
			case common > most:
				pair = []trace{a, b}
				most = common
			case common == most:
				pair = nil
			}
		}
	}
	return pair
}

// changedTwice returns the changes of a that b has made, too. If a and b are the same delivery, the copy has to come later.
func changedTwice(a, b trace) []messagelog.Step {
	again := b.Changes(0, messagelog.Never)
	return slices.DeleteFunc(a.Changes(0, messagelog.Never), func(first messagelog.Step) bool {
		return !slices.ContainsFunc(again, func(e messagelog.Step) bool {
			return e.HasSameRequest(first) && (a.Delivery != b.Delivery || e.At > first.At)
		})
	})
}

func (r repetition) advise() Advice {
	if found, explains := r.adviseOnWriteAfterError(); explains {
		return found
	}
	if found, explains := r.adviseOnRetryAfterRollback(); explains {
		return found
	}
	stray, isStray := r.a.strayWrite()
	isSingleWrite := r.first.Transaction && len(r.twice) == 1
	switch {
	case isStray && isSingleWrite && r.twice[0].HasSameRequest(stray):
		return strayAdvice(stray).And("The next attempt made it again.")
	case r.a.IsJob || r.b.IsJob:
		return r.adviseOnJob()
	case r.a.Delivery == r.b.Delivery:
		return r.adviseOnOneDelivery()
	case r.a.Events[0].Detail == deliverylog.UnderNewID || r.b.Events[0].Detail == deliverylog.UnderNewID:
		return Shows("The event came under two message ids.").So("Recognise a duplicate by the event, in one atomic step.")
	}
	if found, explains := r.adviseOnStoppedHeartbeat(); explains {
		return found
	}
	if found, explains := adviseOnErrorBefore(r.a, r.first.At); explains {
		return found
	}
	if found, explains := adviseOnErrorBefore(r.b, r.second.At); explains {
		return found
	}
	workersOverlap := r.a.Worker != r.b.Worker && r.a.Overlaps(r.b.Delivery)
	if workersOverlap || r.b.Events[0].Detail == deliverylog.InSameProcess {
		return r.adviseOnOverlap()
	}
	if save, isRefused := r.refusedSave(); isRefused {
		return Shows("After the lease, %s was refused, and the message was acknowledged all the same.", save.QuotedRequest()).
			So("Return an error if the save is refused, because the new owner may still fail.").At(save)
	}
	if r.isCutByShutdown() {
		return r.adviseOnShutdown()
	}
	if r.message.SavedNothingAfterSlowWork(r.a.Delivery) {
		return Shows("The work was slow, and nothing was saved after it.").
			So("Start the timeout of the save after the work has returned.").At(first(r.b.Changes(r.second.At, messagelog.Never)))
	}
	if !r.a.isClean() {
		return r.adviseOnFailureAfterEffect()
	}
	return r.adviseOnCleanDuplicate()
}

// refusedSave finds the only write after the first effect, if it has changed nothing because another worker had taken over.
func (r repetition) refusedSave() (save messagelog.Step, isRefused bool) {
	writes := r.a.Where(func(e *messagelog.Step) bool { return e.At > r.first.At && (e.MayWrite() || e.IsNoOpWrite()) })
	if len(writes) != 1 || !writes[0].FoundNothing() || !r.a.Acknowledged {
		return messagelog.Step{}, false
	}
	tookOver := func(t trace) bool { return t.Delivery != r.a.Delivery && r.a.Begun < t.Begun && t.Begun < writes[0].At }
	return writes[0], r.message.LostClaim(r.a.Delivery, writes[0].At, r.log.Lease) && slices.ContainsFunc(r.traces, tookOver)
}

// adviseOnErrorBefore is for a delivery that went on to its effect after an error.
func adviseOnErrorBefore(t trace, effectAt time.Duration) (found Advice, explains bool) {
	changedData := t.changedData()
	for _, e := range t.Steps {
		if e.Fate != deliverylog.RolledBack || e.At >= effectAt {
			continue
		}
		isSentAgain := slices.ContainsFunc(t.Steps, func(again messagelog.Step) bool { return again.At > e.At && again.HasSameRequest(e) })
		if changedData && !isSentAgain && t.triedAgain(e.At) {
			return Shows("%s was rolled back, and the retry left it out.", e.QuotedRequest()).
				So("Repeat the whole transaction in each attempt.").At(e), true
		}
	}
	fault, failed := t.failure()
	if !failed || fault.At >= effectAt {
		return Advice{}, false
	}
	if isOneOf(fault.What, deliverylog.ContextEnded, deliverylog.EffectFails, deliverylog.EffectPanics) {
		return Advice{}, false // no request of the dedup check has failed
	}
	sqlAfterFault := t.Where(func(e *messagelog.Step) bool {
		isBetween := fault.At < e.At && e.At < effectAt
		return e.IsRequest() && isBetween && e.IsSQL()
	})
	if sqlAfterFault != nil {
		return Advice{}, false // a retry may have made up for the error
	}
	return Shows("A delivery met an error, and did the work all the same.").So(remedyFailsOpen).At(t.StepHitBy(fault)), true
}

func (r repetition) adviseOnJob() Advice {
	if r.a.Delivery == r.b.Delivery {
		return Advice{}
	}
	if claim, isShared := r.sharedClaimOfJobs(); isShared {
		return Shows("%s succeeded for both workers, although no time had passed and nothing had failed.", claim.QuotedRequest()).
			So("Repeat the condition in the statement that takes the job, and check that it changed something.").At(claim)
	}
	if r.isCutByShutdown() {
		return r.adviseOnShutdown()
	}
	if !r.first.Transaction {
		return Advice{}
	}
	failedAt := r.a.failedAt()
	failedBetween := r.first.At <= failedAt && failedAt <= r.b.Begun
	endedThere := failedBetween && r.a.Changes(failedAt, messagelog.Never) == nil
	mark := r.writeOutsideEffect()
	missedMark := isStep(mark) && messagelog.Last(r.twice).At <= failedAt && failedAt < mark.At
	if endedThere || missedMark {
		return Shows("A job ended after its effect, and the next run made the effect again.").So(remedyOneTransaction).At(mark)
	}
	return Advice{}
}

// sharedClaimOfJobs returns the update with which two workers have taken the only stored job.
func (r repetition) sharedClaimOfJobs() (claim messagelog.Step, isShared bool) {
	isUndisturbed := r.a.isClean() && r.b.isClean() && !r.log.Has(deliverylog.TimePasses)
	areJobsOfTwoWorkers := r.a.IsJob && r.b.IsJob && r.a.Worker != r.b.Worker
	if !isUndisturbed || !areJobsOfTwoWorkers {
		return claim, false
	}
	storing := slices.DeleteFunc(slices.Clone(r.traces), func(t trace) bool { return t.IsJob || !t.changedData() })
	if len(storing) != 1 {
		return claim, false // each worker may have had a job of its own
	}
	claim = first(r.b.Changes(0, r.second.At))
	isAtQueue := claim.Verb() == "UPDATE" && claim.TouchesAny(storing[0].Changes(0, messagelog.Never))
	return claim, isAtQueue && slices.ContainsFunc(r.twice, claim.HasSameRequest)
}

// writeOutsideEffect returns the write that belongs into the effect's transaction: the last one that the second delivery has made
// after it, apart from an unlock.
func (r repetition) writeOutsideEffect() messagelog.Step {
	isRepeated := func(e *messagelog.Step) bool {
		return e.IsChange() && slices.ContainsFunc(r.twice, e.HasSameRequest) && !r.b.Unlocks(e)
	}
	effect := messagelog.Last(r.b.Where(isRepeated))
	return messagelog.Last(r.b.Where(func(e *messagelog.Step) bool {
		isInSameTransaction := e.Transaction > 0 && e.Transaction == effect.Transaction
		isLaterChange := e.IsChange() && e.At > effect.At
		return isLaterChange && !isInSameTransaction && !r.b.Unlocks(e)
	}))
}

func (r repetition) adviseOnOneDelivery() Advice {
	switch {
	case r.a.isClean() && r.message.IsOfHandler() && r.message.Result == nil:
		return Shows("One delivery made the effect twice, without a fault. If these are different effects, name them with m.Named.")
	case r.a.isClean():
		return Advice{}
	case !r.first.Transaction && (r.a.Requests() == nil || r.a.RepeatsNoStatement(r.first.At, r.second.At)):
		return Shows("A retry repeated an effect that had succeeded.").
			So("Keep the effect out of what is retried, or give it an idempotency key.")
	}
	return Shows("A retry repeated work that had succeeded.").
		So("Check the dedup record in each attempt, and write it in one step with the effect.")
}

// isCutByShutdown reports whether a shutdown kept the first delivery from writing its dedup record. The second delivery shows that
// this record comes after the effect.
func (r repetition) isCutByShutdown() bool {
	contextEnded := slices.ContainsFunc(r.log.Events, func(e deliverylog.Event) bool {
		isBetween := r.a.Begun <= e.At && e.At <= r.b.Begun
		return e.What == deliverylog.ContextEnded && e.Worker == r.a.Worker && isBetween
	})
	marksAfterEffect := r.b.Changes(r.second.At, messagelog.Never) != nil || (r.b.Requests() == nil && r.message.OfLoop == nil)
	if !contextEnded || !marksAfterEffect || r.first.Transaction {
		return false
	}
	return !r.a.Has(deliverylog.EffectFails, deliverylog.ServerError) && r.a.Changes(r.first.At, messagelog.Never) == nil
}

func (r repetition) adviseOnShutdown() Advice {
	return Shows("The context ended, and nothing was written after the first effect.").
		So("Write the dedup record with context.WithoutCancel.").At(first(r.b.Changes(r.second.At, messagelog.Never)))
}

func (r repetition) adviseOnFailureAfterEffect() Advice {
	a := r.a
	failedAt := a.failedAt()
	fault, _ := a.failure()
	later := a.Changes(failedAt, messagelog.Never)
	broken := a.StepHitBy(fault)
	switch {
	case failedAt == messagelog.Never, failedAt < r.first.At && fault.What != deliverylog.ContextEnded:
		return Advice{}
	case later != nil:
		return Shows("The first delivery failed after its effect, and then sent %s.", later[0].QuotedRequest())
	case !a.Acknowledged && len(r.message.Expected) > 1 && fault.What == deliverylog.EffectFails:
		return Shows("The delivery failed between two effects, and the next one repeated the first.").
			So("Keep a dedup record for each effect.")
	case !r.first.Transaction && a.Acknowledged && broken.IsRequest() && !r.log.Has(deliverylog.OfMiddleware):
		return Shows("A request after the effect failed, and the message was acknowledged all the same.").
			So("If that request saves DONE, try it again, and return its error if it still fails.").At(broken)
	case !r.first.Transaction:
		return Advice{}
	case !r.log.Has(deliverylog.TimePasses) || len(r.b.Changes(0, messagelog.Never)) > len(a.Changes(0, messagelog.Never)):
		return Shows("The first delivery ended after its effect was kept, and nothing stopped the next one.").
			So(remedyOneTransaction).At(r.writeOutsideEffect())
	}
	return Advice{}
}

// adviseOnCleanDuplicate is for a duplicate that came after a delivery without a fault.
func (r repetition) adviseOnCleanDuplicate() Advice {
	a, b := r.a, r.b
	between := slices.IndexFunc(r.traces, func(t trace) bool {
		return t.Delivery != a.Delivery && t.Delivery != b.Delivery && t.Changes(a.Returned, b.Begun) != nil
	})
	hasWaited := slices.ContainsFunc(r.log.Events, func(e deliverylog.Event) bool {
		return e.What == deliverylog.TimePasses && e.At >= a.Begun && e.At <= b.Begun
	})
	isExternalInLoop := r.message.OfLoop != nil && !r.first.Transaction
	switch {
	case !b.isClean() || r.log.Has(deliverylog.ServerCrashed):
		return Advice{}
	case between >= 0 && !r.traces[between].Acknowledged:
		stale := r.traces[between].Changes(a.Returned, b.Begun)[0]
		return Shows("After the message was done, another delivery sent %s.", stale.QuotedRequest()).
			So("Release or overwrite a claim only if it is still yours.").At(stale)
	case len(r.traces) > 2 && r.traces[0].Delivery != a.Delivery:
		return Advice{}
	case !haveSameRequestsAndReplies(a, b):
		return r.adviseOnChangeOfDuplicate()
	case r.deletion(a) != nil && !hasWaited:
		return Shows("The first delivery sent %s, and the duplicate went the way of a new message.", r.deletion(a)[0].QuotedRequest())
	case hasWaited:
		delay := (b.Begun - a.Returned).Round(100 * time.Millisecond)
		found := Shows("The duplicate came %v later, and went the way of a new message.", delay)
		if claim := r.repeatedClaim(); claim.HasWord("UPDATE") && delay <= 2*r.log.Lease {
			return found.And(claim.QuotedRequest() + " granted it once the lease was over.").
				So("Let that statement refuse a message that is done, for as long as your broker may repeat it.").At(claim)
		}
		return found.So("Remember a message that is done for as long as your broker may repeat it.").At(r.expiringMark())
	case isExternalInLoop && r.log.Has(deliverylog.ContextEnded) && a.changedData():
		return Advice{}
	}
	return r.adviseOnUndetectedDuplicate()
}

// expiringMark returns the write that gave the dedup record its TTL. Only Redis has such writes.
func (r repetition) expiringMark() messagelog.Step {
	return messagelog.Last(r.a.Where(func(e *messagelog.Step) bool {
		isRemoved := slices.ContainsFunc(r.a.Changes(e.At+1, messagelog.Never), e.Touches) // such as a lock
		changesRedis := e.IsChange() && !e.IsSQL()
		return changesRedis && setsTTL(e) && !isRemoved
	}))
}

func setsTTL(e *messagelog.Step) bool {
	return e.HasAnyWord("EX", "PX", "EXAT", "PXAT", "SETEX", "PSETEX", "EXPIRE", "PEXPIRE")
}

// adviseOnUndetectedDuplicate is for a duplicate that sent the same requests as the first delivery, and got the same replies.
func (r repetition) adviseOnUndetectedDuplicate() Advice {
	duplicate := r.b
	guards := duplicate.Where(func(e *messagelog.Step) bool {
		return e.IsChange() && e.HasAnyWord("NOTHING", "IGNORE", "NX", "SETNX")
	})
	if guards != nil {
		return Shows("%s succeeded for the duplicate, too.", guards[0].QuotedRequest()).
			So("Let it meet a unique key that is the same in each delivery of a message.").At(guards[0])
	}
	written := duplicate.Changes(0, messagelog.Never)
	checks := duplicate.Where(func(e *messagelog.Step) bool {
		mayBeCheck := e.FoundNothing() || e.HasAnyWord("CONFLICT", "DUPLICATE")
		return e.IsRequest() && e.TouchesAny(written) && mayBeCheck
	})
	if checks != nil { // the code may have a dedup record, and the log does not show its flaw
		return Shows("The duplicate went the way of a new message: %s got the same reply.", checks[0].QuotedRequest())
	}
	return Shows("The duplicate went the way of a new message.").
		So("Remember each message by its id, at a place that all workers share, and skip a duplicate.").At(r.repeatedEffect())
}

// repeatedEffect returns the step that made the effect again, if the log shows which one that is.
func (r repetition) repeatedEffect() messagelog.Step {
	if !r.second.Transaction {
		return messagelog.Step{} // the effect's own call is never the bug
	}
	mayBeRecord := func(e messagelog.Step) bool { return !onlyCounts(e) }
	if len(r.twice) > 1 && slices.ContainsFunc(r.twice, mayBeRecord) {
		return messagelog.Step{}
	}
	return first(r.twice)
}

// deletion returns the requests with which a delivery may have removed its own record before the second effect.
func (r repetition) deletion(t trace) []messagelog.Step {
	return t.Where(func(e *messagelog.Step) bool {
		return e.IsChange() && e.At < r.second.At && e.IsDeletion()
	})
}

// haveSameRequestsAndReplies reports whether two deliveries sent the same requests, and got the same replies. A counter answers with
// its new value, which says nothing about the message.
func haveSameRequestsAndReplies(a, b trace) bool {
	return slices.EqualFunc(a.Requests(), b.Requests(), func(x, y messagelog.Step) bool {
		bothCount := x.HasSameRequest(y) && onlyCounts(x) && onlyCounts(y)
		return bothCount || x.Detail == y.Detail
	})
}

// onlyCounts reports whether a request changes counters or appends to lists, and has no command that could refuse a duplicate.
func onlyCounts(e messagelog.Step) (counts bool) {
	if e.IsSQL() {
		return e.IsChange() && e.Verb() == "UPDATE" && e.HasWord("RETURNING")
	}
	for command := range strings.SplitSeq(e.Request(), "; ") {
		switch verb, _ := messagelog.RedisCommand(command); verb {
		case "INCR", "INCRBY", "INCRBYFLOAT", "DECR", "DECRBY", "HINCRBY", "HINCRBYFLOAT", "ZINCRBY", "LPUSH", "RPUSH":
			counts = true
		case "MULTI", "EXEC", "EXPIRE", "PEXPIRE":
		default:
			return false
		}
	}
	return counts
}

// adviseOnChangeOfDuplicate is for a duplicate that left out some of the work.
func (r repetition) adviseOnChangeOfDuplicate() Advice {
	if r.message.Result == nil || r.a.Delivery == r.b.Delivery {
		return Advice{}
	}
	if !r.a.isClean() || !r.b.isClean() {
		return Advice{}
	}
	changes := r.b.Changes(0, messagelog.Never)
	refused := r.b.Where((*messagelog.Step).IsNoOpWrite)
	if len(changes) != 1 || refused == nil {
		return Advice{}
	}
	lastRefused := messagelog.Last(refused)
	return Shows("%s changed nothing for the duplicate, but %s was kept.", lastRefused.QuotedRequest(), changes[0].QuotedRequest()).
		So("Check for a duplicate before each write, in the same transaction.").At(changes[0])
}
