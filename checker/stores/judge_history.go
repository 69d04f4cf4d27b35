package stores

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// Judge judges histories, one after the other. It reuses its buffers, so it is not safe for concurrent use. The zero
// value is ready to use.
type Judge struct {
	// Timeout limits the search for an order of overlapping operations on one key; 0 means 5s. One history gets a few
	// times as much, and a key with calls of unknown outcome gets two searches. A key that takes longer is undecided.
	// A report lists further reasons only if their searches take less than a fifth of it.
	Timeout time.Duration
	// CheckTwice makes the Judge check keys without overlapping operations twice: in one pass, and with the porcupine
	// library. If the results differ, the history is undecided.
	CheckTwice bool
	// ByKey also counts the effects of each key.
	ByKey bool
	// Together are messages of which one was violated only because of the calls for the others. Its reason lists the calls
	// for all of them.
	Together []model.Key

	events  []spec.Event
	keys    map[model.Key]int
	groups  []keyGroup
	prunes  []*spec.Event
	keyless []*spec.Event // prunes and server crashes

	sequential sequentialCheck
	budget     timeBudget
	timeLeft   *time.Duration // for all searches together; nil: only budget limits them
}

// Judgement is the result for one history. [Judge.Report] turns it into a report.
type Judgement struct {
	Verdict    checker.Verdict
	Limit      string
	Reason     *checker.Reason
	Situations spec.Situations // the situations that the history reached
	Counts     checker.Counts
	Effects    checker.Effects
	ByKey      map[model.Key]checker.Effects // nil unless Judge.ByKey is set
	// FaultPlaces lists the places that faults hit. Keys without a known order of operations are left out.
	FaultPlaces []checker.FaultPlace
	// Excused has the messages that pass only because risks are accepted, each with the risks that it needs.
	Excused map[model.Key][]model.Risk
	// WrongAnswers has the number of the first wrong answer for each message with one. Reason explains only the earliest.
	WrongAnswers map[model.Key]int
}

// keyGroup holds the operations of one key.
type keyGroup struct {
	key      model.Key
	events   []*spec.Event
	overlaps bool // at least two of the operations overlap
	violated bool
}

// violation is the first operation that the contract does not explain.
type violation struct {
	key    model.Key // empty for a wrong prune count
	event  *spec.Event
	moment int64 // the history had an explanation until this moment
	late   bool  // porcupine ran out of time, so an earlier operation may be the first one without an explanation
	before spec.Possible
	count  string // why a prune count is wrong; empty for other violations

	// wrong lists the fields in which the answer differs from the record. It is nil if the decision itself is wrong.
	wrong []spec.WrongField
	cause *spec.Event // the call that violated the invariant; event may only show it
	risky bool        // the cause is a move that a risk would allow
	idle  bool        // the cause is a completion that was accepted and changed nothing

	otherEffect bool // the answers are right, but the ledger has another effect
	invented    bool // the cause is an answer that did not come from the server
	// ignoredFault says that the cause has returned no error for a request that failed.
	ignoredFault bool
}

// Judge judges a history. It panics if the history is invalid. Call [history.History.Validate] first if another program
// recorded the history; [history.Parse] already does.
func (j *Judge) Judge(h *history.History) Judgement {
	if err := h.Validate(); err != nil {
		panic(fmt.Sprintf("checker: judge: %v", err))
	}
	events := spec.EventsOf(h)
	j.sequential.faults = h.Faults
	rules := spec.NewRules(h.Contract)
	out := Judgement{Verdict: checker.Pass}
	if j.ByKey {
		out.ByKey = map[model.Key]checker.Effects{}
	}
	j.budget = newTimeBudget(j.Timeout)
	j.group(events)
	found, limit := j.explain(rules, &out)
	j.events = events
	out.count(h, events, len(j.groups))
	defer func() { j.events = nil }()
	switch {
	case found != nil:
		out.Verdict = checker.Violated
		out.Reason = j.reason(h, rules, found)
	default:
		if out.Reason = reasonBesideAnswers(h, rules, events); out.Reason != nil {
			out.Verdict = checker.Violated
		} else if limit != "" {
			out.Verdict, out.Limit = checker.Undecided, limit
		}
	}
	if out.Reason != nil {
		j.addOtherMessages(out.Reason, found == nil)
	}
	if out.Verdict == checker.Pass {
		out.Excused = j.excused(rules)
	}
	return out
}

// reasonBesideAnswers returns what is wrong with a history whose answers are right, or nil.
func reasonBesideAnswers(h *history.History, rules *spec.Rules, events []spec.Event) *checker.Reason {
	return cmp.Or(wrongEffect(h, rules, events), repeatedExternalEffect(rules, events), blockedMessage(rules, events), hungCall(rules, events))
}

const outOfConnections = "the server accepted no more connections; raise its limit, unless your store leaks them"

// isOutOfConnections reports whether the server refused a connection because it has too many. Other programs may hold them, so this
// says nothing about the store.
func isOutOfConnections(text string) bool {
	return slices.ContainsFunc([]string{
		"too many clients", "remaining connection slots", "too many connections", "max number of clients",
	}, func(part string) bool { return strings.Contains(strings.ToLower(text), part) })
}

// Report turns a judgement into a report.
func (j *Judge) Report(h *history.History, of Judgement) checker.Report {
	r := checker.Report{
		Schema: checker.Schema, Store: h.Store, Scenario: h.Scenario, Seed: h.Seed,
		Verdict: of.Verdict, Limit: of.Limit, Counts: of.Counts, Effects: of.Effects,
		Facts: history.FactsOf(h.Contract), Reached: map[string]int{}, Waivers: checker.WaiversOf(h.Contract),
	}
	for _, name := range of.Situations.Names() {
		r.Reached[name] = 1
	}
	for _, c := range h.Capabilities {
		r.Capabilities = append(r.Capabilities, string(c))
	}
	for _, w := range h.Contract.Waivers {
		r.Unchecked = append(r.Unchecked, checker.UncheckedInvariant{Invariant: w.Invariant, Why: "waived: " + w.Reason})
	}
	for _, a := range h.Contract.Accepted {
		r.Accepted = append(r.Accepted, checker.AcceptedRisk{Acceptance: a, Seen: "the history states it"})
	}
	if of.Reason != nil {
		r.Reasons = j.furtherReasons(h, of.Reason)
		r.History = h.Print()
	}
	return r
}

// Check judges one history and returns the report.
func Check(h *history.History) checker.Report {
	var j Judge
	r := j.Report(h, j.Judge(h))
	if h.Contract.Clock == model.ServerClock && slices.ContainsFunc(h.Operations, lacksServerTime) {
		r.Gaps = append(r.Gaps, "when a lease or the dedup window ends, because the contract has clock=server and a call lacks called-at or returned-at")
	}
	return r
}

// lacksServerTime reports whether a successful call for a message has no bounds on the server's clock.
func lacksServerTime(o history.Operation) bool {
	if !o.Kind.Keyed() || o.Answer.Outcome != model.OK {
		return false
	}
	return o.CalledAt == model.NoInstant || o.ReturnedAt == model.NoInstant
}

// group sorts the events by key. A Prune or a server crash belongs to every key that was called before it ended.
func (j *Judge) group(events []spec.Event) {
	if j.keys == nil {
		j.keys = map[model.Key]int{}
	}
	clear(j.keys)
	j.groups, j.prunes, j.keyless = j.groups[:0], j.prunes[:0], j.keyless[:0]
	for i := range events {
		e := &events[i]
		if !e.Kind.Keyed() {
			if e.Kind == model.Prune {
				j.prunes = append(j.prunes, e)
			}
			j.keyless = append(j.keyless, e)
			for g := range j.groups {
				j.groups[g].add(e)
			}
			continue
		}
		g, known := j.keys[e.Key]
		if !known {
			g = j.newGroup(e.Key)
			j.addOverlapping(g, e)
		}
		j.groups[g].add(e)
	}
}

func (j *Judge) newGroup(key model.Key) int {
	g := len(j.groups)
	j.keys[key] = g
	if g < cap(j.groups) {
		j.groups = j.groups[:g+1]
		old := &j.groups[g]
		*old = keyGroup{key: key, events: old.events[:0]}
	} else {
		j.groups = append(j.groups, keyGroup{key: key})
	}
	return g
}

// addOverlapping adds the prunes and server crashes that were still running when the key was first called, because they
// may affect its record.
func (j *Judge) addOverlapping(g int, first *spec.Event) {
	for _, e := range j.keyless {
		if overlap(e, first) {
			j.groups[g].add(e)
		}
	}
}

func (g *keyGroup) add(e *spec.Event) {
	if n := len(g.events); n > 0 && overlap(g.events[n-1], e) {
		g.overlaps = true
	}
	g.events = append(g.events, e)
}

// overlap reports whether two operations could have taken effect in either order. Equal moments count as an overlap.
func overlap(a, b *spec.Event) bool { return end(a) >= b.Call && end(b) >= a.Call }

// explain returns the first violation. If a key could not be decided, limit says why.
func (j *Judge) explain(rules *spec.Rules, out *Judgement) (found *violation, limit string) {
	counts := newPruneCounts(j.prunes)
	isCountUnknown := false
	for i := range j.groups {
		g := &j.groups[i]
		f, undecided := j.explainKey(rules, g, counts, out)
		if f != nil && isOutOfConnections(f.event.Answer.Error) {
			f = nil
			undecided = outOfConnections
			isCountUnknown = true // the rest of this key was not followed
		}
		limit = cmp.Or(limit, undecided)
		if g.violated = f != nil; g.violated {
			found = earlier(found, f)
			out.addWrongAnswer(f)
		}
	}
	ofPrune := counts.wrongCount(rules, j.prunes)
	if ofPrune != nil && isOutOfConnections(ofPrune.event.Answer.Error) {
		return found, outOfConnections
	}
	if isCountUnknown {
		return found, limit
	}
	return earlier(found, ofPrune), limit
}

func (out *Judgement) addWrongAnswer(f *violation) {
	if out.WrongAnswers == nil {
		out.WrongAnswers = map[model.Key]int{}
	}
	out.WrongAnswers[f.key] = f.event.ID
}

func earlier(f, g *violation) *violation {
	if f == nil || g != nil && g.moment < f.moment {
		return g
	}
	return f
}

func (j *Judge) explainKey(rules *spec.Rules, g *keyGroup, counts *pruneCounts, out *Judgement) (*violation, string) {
	if g.overlaps {
		out.Counts.ConcurrentKeys++
		counts.addUncertain(g)
		if !j.CheckTwice && j.fitsOrderOfCalls(rules, g, out) {
			return nil, ""
		}
		return j.checkConcurrent(rules, g, out)
	}
	f, limit := j.sequential.check(rules, g, counts, out)
	if !j.CheckTwice || limit != "" {
		return f, limit
	}
	out.Counts.ConcurrentKeys++
	all := j.budget
	j.budget = newTimeBudget(min(all.key, secondCheckTimeout))
	p, limit := j.checkConcurrent(rules, g, &Judgement{})
	j.budget = all
	switch {
	case limit != "", p != nil && p.late:
		return f, "" // porcupine gave up, but the sequential check is exact without it
	case (p == nil) != (f == nil), f != nil && p.event != f.event:
		return nil, fmt.Sprintf("the sequential and the concurrent check disagree on key %v; this is a bug in effectonce, please report it with the history", g.key)
	}
	return f, ""
}

// secondCheckTimeout limits porcupine on keys that the sequential check has already decided. A few dozen calls of
// unknown outcome would otherwise keep porcupine busy for ever.
const secondCheckTimeout = 200 * time.Millisecond

func (out *Judgement) count(h *history.History, events []spec.Event, keys int) {
	out.Counts.Plans, out.Counts.Operations, out.Counts.Keys, out.Counts.Faults = 1, len(events), keys, len(h.Faults)
	for i := range events {
		e := &events[i]
		if e.Granted() {
			out.Counts.Claims++
		}
		if e.Return == 0 || e.Answer.Outcome == model.Unknown {
			out.Counts.Unknown++
		}
		if e.Unseen {
			out.Counts.Unseen++
		}
	}
}

// eventsUntil returns the history as it was at one moment. Calls without an answer by then are pending. An explanation
// of the whole history also explains every such beginning of it.
func eventsUntil(events []*spec.Event, moment int64) []*spec.Event {
	kept := make([]*spec.Event, 0, len(events))
	for _, e := range events {
		if e.Call > moment {
			break
		}
		if e.Return > moment || e.Closed > moment {
			o := *e.Operation
			if o.Closed = 0; o.Return > moment {
				o.Return, o.Answer, o.Applied, o.Unseen = 0, history.Answer{}, false, false
			}
			open := *e
			open.Operation = &o
			e = &open
		}
		kept = append(kept, e)
	}
	return kept
}

// answeredAt returns when the answer came. For a call without an answer, it returns when the call was closed.
func answeredAt(e *spec.Event) int64 {
	if e.Return != 0 {
		return e.Return
	}
	return end(e)
}
