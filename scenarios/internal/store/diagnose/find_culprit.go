package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// A wrong answer often only shows that an earlier call has left the record wrong, and the history alone rarely says which one.
// The statements and a control run may. A wrong hint costs more than none, so each rule here names a call only if the steps
// leave no other.

// Culprit is the call that has left the record wrong.
type Culprit struct {
	Operation int    // 0: the steps do not tell
	Source    string // the line of its guilty statement; it may be unknown
	Sentence  string // what the statements or the control run have shown; it may be empty
	Others    []int  // the further calls that Sentence names
	Fix       string // follows from what has made the call the culprit; it may be empty
	Arrow     string // if set, the arrow moves to the culprit, with these words
}

// inquiry is the search for the culprit of one reason.
type inquiry struct {
	history    *history.History
	reason     *checker.Reason
	statements statements
	wrong      *history.Operation   // the call that the checker has named
	earlier    []*history.Operation // the other shown calls that began before the wrong one returned
	// passesWithout reports whether the plan passes without some calls.
	passesWithout func(operations []int) bool
}

// FindCulprit returns the culprit of a reason. shown are the statements of the reason's operations, in the server's order.
func FindCulprit(h *history.History, r *checker.Reason, shown []run.Statement, passesWithout func(operations []int) bool) Culprit {
	if r.WrongOperation == 0 {
		return Culprit{}
	}
	q := &inquiry{history: h, reason: r, statements: shown, passesWithout: passesWithout}
	q.wrong = q.call(r.WrongOperation)
	for _, id := range r.Operations {
		o := q.call(id)
		if o != q.wrong && (q.wrong.Return == 0 || o.Call < q.wrong.Return) {
			q.earlier = append(q.earlier, o)
		}
	}
	rules := []func() (Culprit, bool){q.blockingClaim, q.overtakenCall, q.takeoverWithOldClaim, q.callOfChecker, q.bystander, q.callForNeighbour, q.idleWrite, q.lastWriter, q.takeoverOfDone, q.onlyMethod}
	for _, rule := range rules {
		if culprit, decides := rule(); decides {
			return q.orBrokenRequest(culprit)
		}
	}
	return q.orBrokenRequest(Culprit{})
}

// orBrokenRequest is for a culprit without a line. The plan is small, so the violation needs the fault that has hit a request.
func (q *inquiry) orBrokenRequest(c Culprit) Culprit {
	broken := q.statements.where(func(s run.Statement) bool { return s.IsBroken })
	if c.Source != "" || len(broken) != 1 {
		return c
	}
	c.Operation, c.Source = broken[0].Operation, broken[0].Source
	return c
}

func (q *inquiry) call(id int) *history.Operation { return &q.history.Operations[id-1] }

// blockingClaim blames the claim that has kept a message from all other workers. The refusal itself was right.
func (q *inquiry) blockingClaim() (Culprit, bool) {
	at := slices.IndexFunc(q.earlier, (*history.Operation).Granted)
	if !q.wrong.Blocked || at < 0 {
		return Culprit{}, false
	}
	claim := q.earlier[at]
	return Culprit{Operation: claim.ID, Source: q.lineOfChange(q.statements.of(claim.ID))}, true
}

// race is a call with a rival's write between two of its statements.
type race struct{ overtaken, rival int }

// overtakenCall blames the call that went on with what it had seen before a rival's write.
func (q *inquiry) overtakenCall() (Culprit, bool) {
	races := q.races()
	if races == nil {
		return q.lockWait()
	}
	last := races[len(races)-1]
	overtaken := q.call(last.overtaken)
	isOtherMethod := func(r race) bool { return run.MethodOf(q.call(r.overtaken).Kind) != run.MethodOf(overtaken.Kind) }
	// A release or a prune that the checker has named may be wrong by itself, whichever call it has met.
	hasOtherSuspect := q.wrong != overtaken && (q.wrong.Kind == model.Release || q.wrong.Kind == model.Prune)
	if slices.ContainsFunc(races, isOtherMethod) || hasOtherSuspect {
		return eitherCall(last.overtaken, last.rival), true
	}
	own := q.statements.of(overtaken.ID).work()
	guilty := own[len(own)-1]
	if writes := q.writesOfRecord(own); len(writes) > 0 {
		guilty = writes[len(writes)-1]
	}
	if late := q.writesOfRecord(q.afterRival(last)); len(late) > 0 {
		guilty = late[0]
		if isGuardedInsert(guilty) { // its condition is wrong, or it takes a lock and a later write is blind
			guilty.Source = late.onlyLine()
		}
	}
	sentence := fmt.Sprintf("%s: #%d wrote between two requests of %s #%d.",
		interleaved(last.overtaken, last.rival), last.rival, overtaken.Kind, overtaken.ID)
	fix := "Let " + run.MethodOf(overtaken.Kind) + " check and write in one atomic step: repeat the condition in the write, or lock the record " +
		"before you read it. If the write changes nothing, another worker was first."
	if reads := own.where(readsRowWithoutLock); len(reads) == 1 && guilty.InTransaction {
		guilty = reads[0]
		fix = "Lock the row in that read, with FOR UPDATE. Or repeat its condition in the later write, and stop if that changes nothing."
	}
	return Culprit{Operation: overtaken.ID, Source: guilty.Source, Sentence: sentence, Others: []int{last.rival}, Fix: fix}, true
}

// afterRival returns the statements of an overtaken call that follow the first write of its rival inside it.
func (q *inquiry) afterRival(r race) statements {
	work := q.statements.work()
	work = work[slices.IndexFunc(work, func(s run.Statement) bool { return s.Operation == r.overtaken }):]
	work = work[slices.IndexFunc(work, func(s run.Statement) bool { return s.Operation == r.rival && s.IsWrite }):]
	return work.of(r.overtaken).where(func(s run.Statement) bool {
		isLock := hasWord(s, "NX") || hasWord(s, "SETNX") // it cannot replace what the rival wrote
		return mayHaveChanged(s) && !isLock
	})
}

// races lists each call that was overtaken, in the order in which they went on.
func (q *inquiry) races() (races []race) {
	work := q.statements.work()
	for i, s := range work {
		first := slices.IndexFunc(work, func(own run.Statement) bool { return own.Operation == s.Operation })
		for _, between := range work[first:i] {
			r := race{overtaken: s.Operation, rival: between.Operation}
			if between.IsWrite && r.rival != r.overtaken && !slices.Contains(races, r) {
				races = append(races, r)
			}
		}
	}
	return races
}

// lockWait names no culprit if a statement has waited for the lock of another method. Either of them may lack a condition.
func (q *inquiry) lockWait() (Culprit, bool) {
	for i, s := range q.statements {
		if !s.WaitsForLock() {
			continue
		}
		for _, holder := range q.statements[i:] {
			isSameMethod := run.MethodOf(q.call(holder.Operation).Kind) == run.MethodOf(q.call(s.Operation).Kind)
			if holder.Operation != s.Operation {
				return eitherCall(s.Operation, holder.Operation), !isSameMethod
			}
		}
	}
	return Culprit{}, false
}

func eitherCall(a, b int) Culprit {
	return Culprit{Sentence: interleaved(a, b) + ", so the bug can be in either call.", Others: []int{a, b}}
}

func interleaved(a, b int) string {
	return fmt.Sprintf("The requests of #%d and #%d were interleaved", min(a, b), max(a, b))
}

// takeoverWithOldClaim blames the Begin that has given the successor the claim of the stale worker.
func (q *inquiry) takeoverWithOldClaim() (Culprit, bool) {
	at := slices.IndexFunc(q.earlier, func(o *history.Operation) bool {
		return o.Granted() && o.ID != q.wrong.Claim && strings.HasSuffix(o.Answer.Token, storefuncs.SameClaim)
	})
	ignoresClaim := q.wrong.Kind == model.Complete || q.wrong.Kind == model.Release && q.history.Contract.ReleasesByKey
	if q.reason.Invariant != model.StaleClaimRefused || ignoresClaim || at < 0 {
		return Culprit{}, false
	}
	takeover := q.earlier[at]
	return Culprit{
		Operation: takeover.ID,
		Source:    q.writesOfRecord(q.statements.of(takeover.ID)).where(mayHaveChanged).onlyLine(),
		Sentence:  fmt.Sprintf("Begin #%d has returned the same claim as the one before it, so no call can tell the two owners apart.", takeover.ID),
		Fix:       FixOfSameClaim,
	}, true
}

// FixOfSameClaim is for a store whose claims are no fencing tokens.
const FixOfSameClaim = "Store and return a new token with each claim, also in a takeover."

// callOfChecker keeps the call that the checker has named, if that is more than a witness: the checker has traced a later answer
// back to it, it has mishandled a failed statement, or it has made a change that the contract forbids.
func (q *inquiry) callOfChecker() (Culprit, bool) {
	o := q.wrong
	own := q.statements.of(o.ID)
	culprit := Culprit{Operation: o.ID}
	if failed := own.where(func(s run.Statement) bool { return s.IsBroken }); len(failed) > 0 {
		culprit.Source = failed[0].Source
		return culprit, true
	}
	isChange := o.Kind.Fenced() || o.Kind == model.Complete || o.Kind == model.Prune
	isForbiddenChange := isChange && o.Answer.Outcome == model.OK && q.reason.Invariant != model.KeysIndependent
	if q.reason.ShownBy == 0 && !isForbiddenChange {
		return Culprit{}, false
	}
	// A prune on Redis finds its records in an index. If it misses one, the call that keeps the index may be wrong.
	mayTrustIndex := o.Kind == model.Prune && len(own) > 0 && own[0].IsRedis
	if mayTrustIndex && q.reason.Invariant == model.ForgottenAfterWindow {
		return culprit, true
	}
	culprit.Source = q.lineOfChange(own)
	return culprit, true
}

// bystander blames the calls of one kind that should change nothing, if the plan passes without them.
func (q *inquiry) bystander() (Culprit, bool) {
	idle := map[model.Kind][]int{}
	for i, o := range q.earlier {
		shouldBeIdle := q.shouldChangeNothing(o, q.earlier[:i])
		// If the outcome of a call is open, the plan may need a bystander only because its answer settles that.
		if o.Return > q.wrong.Call || (!shouldBeIdle && !o.Known()) {
			return Culprit{}, false
		}
		if shouldBeIdle {
			idle[o.Kind] = append(idle[o.Kind], o.ID)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(idle)) {
		ids := idle[kind]
		if !q.passesWithout(ids) {
			continue
		}
		var names []string
		for _, id := range ids {
			names = append(names, fmt.Sprintf("#%d", id))
		}
		calls := fmt.Sprintf("%s %s", kind, strings.Join(names, " and "))
		own := q.statements.where(func(s run.Statement) bool { return slices.Contains(ids, s.Operation) })
		return Culprit{
			Operation: ids[0],
			Others:    ids[1:],
			Source:    q.lineOfChange(own),
			Sentence:  "The plan passes without " + calls + ", which should change nothing.",
			Arrow:     "the plan passes without " + calls,
			Fix:       fixOfBystander(kind),
		}, true
	}
	return Culprit{}, false
}

func fixOfBystander(kind model.Kind) string {
	switch {
	case kind == model.Prune:
		return "" // the campaign knows more about its cut-off
	case kind == model.Release:
		return "Let Release change the record only while it is PROCESSING under this claim."
	}
	return "Let " + run.MethodOf(kind) + " leave the record as it is unless it succeeds."
}

// callForNeighbour blames the only completion or release of another message, if the plan passes without it. That call has then
// changed a record that is not its own.
func (q *inquiry) callForNeighbour() (Culprit, bool) {
	var ends []*history.Operation
	for _, o := range q.earlier {
		if o.Return > q.wrong.Call || !o.Known() {
			return Culprit{}, false
		}
		isForNeighbour := o.Kind.Keyed() && o.Key != q.wrong.Key
		if isForNeighbour && (o.Kind == model.Release || isAcceptedCompletion(o)) {
			ends = append(ends, o)
		}
	}
	if len(ends) != 1 || !q.wrong.Granted() {
		return Culprit{}, false
	}
	end := ends[0]
	if !q.passesWithout([]int{end.ID}) {
		return Culprit{}, false
	}
	neighbour := "message"
	if end.Key.ID == q.wrong.Key.ID {
		neighbour = "consumer"
	}
	return Culprit{
		Operation: end.ID,
		Source:    q.lineOfChange(q.statements.of(end.ID)),
		Sentence:  fmt.Sprintf("The plan passes without %s #%d, which is for another %s.", end.Kind, end.ID, neighbour),
		Arrow:     "the plan passes without this call for another " + neighbour,
		Fix:       "Let " + run.MethodOf(end.Kind) + " change only the record with its own id and consumer.",
	}, true
}

func (q *inquiry) shouldChangeNothing(o *history.Operation, before []*history.Operation) bool {
	switch {
	case o.Kind == model.Prune:
		return q.wrong.Granted()
	case o.Key != q.wrong.Key:
		return false
	case o.Kind == model.Release && slices.ContainsFunc(before, isAcceptedCompletion):
		return q.wrong.Granted()
	}
	return onlyReads(o) || o.Answer.Outcome == model.NotApplied
}

// onlyReads reports whether a call is a lookup or a refused claim.
func onlyReads(o *history.Operation) bool {
	isRefusedClaim := o.Kind.Claims() && o.Known() && !o.Granted()
	return o.Kind == model.Lookup || isRefusedClaim
}

func isAcceptedCompletion(o *history.Operation) bool {
	return run.MethodOf(o.Kind) == "Complete" && o.Answer.Outcome == model.OK
}

// idleWrite blames the call before the wrong answer if it had to change the record, and the server says that it has not.
func (q *inquiry) idleWrite() (Culprit, bool) {
	if len(q.earlier) == 0 || !q.wrong.Kind.Claims() {
		return Culprit{}, false
	}
	last := len(q.earlier) - 1
	o := q.earlier[last]
	hadToFree := o.Kind == model.Release && !q.wrong.Granted()
	hadToHold := (o.Kind == model.Extend || isAcceptedCompletion(o)) && q.wrong.Granted()
	wasDone := slices.ContainsFunc(q.earlier[:last], isAcceptedCompletion)
	hadToChange := (hadToFree || hadToHold) && !wasDone
	if !hadToChange || o.Key != q.wrong.Key || o.Answer.Outcome != model.OK {
		return Culprit{}, false
	}
	writes := q.writesOfRecord(q.statements.of(o.ID))
	if len(writes) == 0 || slices.ContainsFunc(writes, mayHaveChanged) {
		return Culprit{}, false
	}
	return Culprit{
		Operation: o.ID,
		Source:    writes.onlyLine(),
		Sentence:  fmt.Sprintf("%s returned nil although its statement changed nothing (#%d).", run.MethodOf(o.Kind), o.ID),
		Arrow:     "its statement changed nothing",
		Fix:       "Check the condition and the arguments of that statement, because they have missed the record of its own claim.",
	}, true
}

// takeoverOfDone blames the write that has granted a DONE message, in an SQL store whose records do not end by themselves.
func (q *inquiry) takeoverOfDone() (Culprit, bool) {
	isPlain := len(q.earlier) == 2 && q.earlier[0].Granted() && isAcceptedCompletion(q.earlier[1])
	hasOutlastedLease := q.reason.Invariant == model.RememberedInWindow && q.history.Contract.Retention != model.ByItself
	changes := q.writesOfRecord(q.statements.of(q.wrong.ID)).where(mayHaveChanged)
	if !isPlain || !hasOutlastedLease || len(changes) == 0 || changes[0].IsRedis {
		return Culprit{}, false
	}
	const fix = "Let Begin refuse a DONE message also after its lease has ended: the takeover has to check the state."
	return Culprit{Operation: q.wrong.ID, Source: changes[0].Source, Fix: fix}, true
}

// onlyMethod blames the method that all calls have run. The line is known if they leave no choice between statements.
func (q *inquiry) onlyMethod() (Culprit, bool) {
	all := q.statements.of(q.wrong.ID)
	for _, o := range q.earlier {
		if run.MethodOf(o.Kind) != run.MethodOf(q.wrong.Kind) {
			return Culprit{}, false
		}
		all = append(all, q.statements.of(o.ID)...)
	}
	writes := q.writesOfRecord(all)
	if q.wrong.Granted() {
		writes = writes.where(mayHaveChanged) // a store without a claim may still clean up
	}
	if !q.wrong.Answer.Yes && q.wrong.Kind != model.Deliver {
		// The code may have refused after a read. A write has decided that only if it can take a claim over.
		isTakeover := func(s run.Statement) bool { return q.reason.Invariant == model.TakeoverAfterExpiry && canReplace(s) }
		writes = writes.where(isTakeover)
	}
	return Culprit{Operation: q.wrong.ID, Source: cmp.Or(all.work().onlyLine(), writes.onlyLine(), q.lineOfBothGrants())}, true
}

// lineOfBothGrants is for a claim that was taken over too early. Either its own write has set a wrong time, or the write of the
// takeover has a wrong condition. It returns "" unless one line has sent both.
func (q *inquiry) lineOfBothGrants() string {
	if q.reason.Invariant != model.NoEarlySteal || len(q.earlier) == 0 {
		return ""
	}
	stolen := q.earlier[len(q.earlier)-1]
	if !stolen.Granted() {
		return ""
	}
	both := slices.Concat(q.statements.of(stolen.ID), q.statements.of(q.wrong.ID))
	return q.writesOfRecord(both).where(mayHaveChanged).onlyLine()
}

// lineOfChange returns the line with which a call has changed the record. It is empty if there are several candidates.
func (q *inquiry) lineOfChange(own statements) string {
	return cmp.Or(own.work().onlyLine(), q.writesOfRecord(own).onlyLine())
}

// writesOfRecord leaves out the writes to other tables than those of the claims, such as the effect.
func (q *inquiry) writesOfRecord(some statements) statements {
	ofClaims := q.statements.where(func(s run.Statement) bool { return q.call(s.Operation).Kind.Claims() })
	return some.work().where(func(s run.Statement) bool {
		hasTable := func(claim run.Statement) bool { return strings.Contains(claim.Request, s.Table) }
		return s.IsWrite && (len(ofClaims) == 0 || slices.ContainsFunc(ofClaims, hasTable))
	})
}
