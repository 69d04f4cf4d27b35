package stores

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

const (
	defaultTimeout = 5 * time.Second
	// keysAtFullTimeout is how many keys of one history may each use the whole timeout.
	keysAtFullTimeout = 4
	// shortTimeout is what each further key gets.
	shortTimeout = 20 * time.Millisecond
	// mostStates limits a record's possible states, which grow with the cube of its unanswered claims.
	mostStates = 10_000
)

// timeBudget limits how long porcupine may work.
type timeBudget struct{ key, left time.Duration }

func newTimeBudget(timeout time.Duration) timeBudget {
	if timeout <= 0 {
		timeout = defaultTimeout
	}
	return timeBudget{timeout, keysAtFullTimeout * timeout}
}

func (b *timeBudget) next() time.Duration { return max(min(b.key, b.left), min(b.key, shortTimeout)) }

// placedOperation is one operation as porcupine puts it into an order.
type placedOperation struct {
	*spec.Event
	// optional operations may not have happened: calls of unknown outcome, and further visits of one Prune to the same
	// record. The search places them only where they change something, and all others at the very end. If it tried
	// "this had no effect" at every position, it would not terminate.
	optional bool
	// times numbers the further visits of one Prune, from 1.
	times int
}

// partialOrder is an order of some operations, last one first, with the states that it leads to.
type partialOrder struct {
	states spec.Possible
	hash   uint64
	last   *placedOperation
	idle   bool // the last operation had no effect
	before *partialOrder
	length int
	needed int   // how many of the operations are not optional
	lost   int   // how many are calls of unknown outcome
	called int64 // the latest call among the operations
}

// orderSearch is one run of porcupine. It keeps the longest order itself, because porcupine reports it only at many
// times the cost. It also keeps the states in which the suspect was refused.
type orderSearch struct {
	rules   *spec.Rules
	seed    maphash.Seed
	needed  int
	longest *partialOrder
	buffer  []spec.KeyState
	bound   *lostCallBound // nil: none

	suspect   *spec.Event
	refusedAt int // the number of needed operations in the orders that refusedIn comes from
	refusedIn spec.Possible
}

// run looks for an order of a key's operations that explains all answers. Each operation takes effect within its
// interval. A call of unknown outcome can take effect until it was closed, or never.
//
// If the result is porcupine.Unknown, do not read the search: porcupine may still be running.
func (s *orderSearch) run(events []*spec.Event, timeout time.Duration) porcupine.CheckResult {
	start := &partialOrder{states: spec.Fresh()}
	s.longest = start
	s.seed = maphash.MakeSeed()
	return porcupine.CheckOperationsTimeout(porcupine.Model{
		Init:  func() any { return start },
		Step:  func(state, input, _ any) (bool, any) { return s.step(state.(*partialOrder), input.(*placedOperation)) },
		Equal: func(a, b any) bool { return a.(*partialOrder).states.Equal(b.(*partialOrder).states) },
		Hash:  func(state any) uint64 { return state.(*partialOrder).hash },
	}, s.place(events), timeout)
}

func (s *orderSearch) place(events []*spec.Event) []porcupine.Operation {
	operations := make([]porcupine.Operation, 0, len(events))
	add := func(in placedOperation) {
		o := porcupine.Operation{ClientId: in.Worker, Input: &in, Call: in.Call, Return: end(in.Event)}
		if in.optional {
			o.Return = math.MaxInt64
		} else {
			s.needed++
		}
		operations = append(operations, o)
	}
	for _, e := range events {
		add(placedOperation{Event: e, optional: optional(e)})
		if e.Kind == model.Prune {
			for i := range overlappingCompletions(events, e) {
				add(placedOperation{e, true, i + 1})
			}
		}
	}
	return operations
}

// optional reports whether nothing shows that the operation took effect.
func optional(e *spec.Event) bool {
	lost := e.Return == 0 || e.Answer.Outcome == model.Unknown && e.Fault != 0
	return lost && !e.Applied && e.Rows <= 0
}

func (s *orderSearch) step(now *partialOrder, in *placedOperation) (bool, any) {
	if in.optional && now.needed == s.needed {
		return true, s.keepLongest(&partialOrder{
			states: now.states, hash: now.hash, last: in, idle: true, before: now, length: now.length + 1, needed: now.needed, called: now.called,
		})
	}
	states := s.after(now, in)
	if len(states) == 0 {
		if in.Event == s.suspect {
			s.keepRefused(now)
		}
		return false, now
	}
	next := &partialOrder{states: states, last: in, before: now, length: now.length + 1, needed: now.needed, called: max(now.called, in.Call)}
	next.lost = now.lost
	if !in.optional {
		next.needed++
	} else if in.times == 0 {
		next.lost++
	}
	if s.bound != nil && !s.bound.admits(next) {
		return false, now
	}
	for i := range states { // a sum, because the order of the states does not matter
		next.hash += maphash.Comparable(s.seed, states[i])
	}
	return true, s.keepLongest(next)
}

func (s *orderSearch) keepLongest(o *partialOrder) *partialOrder {
	if o.length > s.longest.length {
		s.longest = o
	}
	return o
}

// after returns the states after an operation. It returns none if the operation cannot come next.
func (s *orderSearch) after(now *partialOrder, in *placedOperation) spec.Possible {
	switch {
	case !in.optional:
		return now.states.Next(s.rules, in.Event)
	case now.called > end(in.Event), in.times > 1 && !now.contains(in.ID, in.times-1):
		return nil
	}
	return s.changedBy(now.states, in)
}

// changedBy returns the states that an optional operation changes, after the change.
func (s *orderSearch) changedBy(states spec.Possible, in *placedOperation) spec.Possible {
	var changed spec.Possible
	for i := range states {
		if in.times > 0 {
			s.buffer = s.rules.StepOptional(s.buffer[:0], states[i], in.Event)
		} else {
			s.buffer = s.rules.Step(s.buffer[:0], states[i], in.Event)
		}
		for _, n := range s.buffer {
			if n != states[i] && !slices.Contains(changed, n) {
				changed = append(changed, n)
			}
		}
	}
	return changed
}

// contains reports whether an order has this visit of a Prune. All visits are alike, so the search places them only in
// the order of their numbers.
func (o *partialOrder) contains(id, times int) bool {
	for ; o.before != nil; o = o.before {
		if o.last.ID == id && o.last.times == times {
			return true
		}
	}
	return false
}

// keepRefused keeps the states of the longest orders in which the suspect could not come next.
func (s *orderSearch) keepRefused(by *partialOrder) {
	if by.needed > s.refusedAt {
		s.refusedAt, s.refusedIn = by.needed, nil
	}
	if by.needed == s.refusedAt && len(s.refusedIn) < maxStatesShown {
		s.refusedIn = wording.AppendNew(s.refusedIn, by.states...)
	}
}

// fitsOrderOfCalls tries the order with which porcupine would begin. Most keys fit it, and starting a search costs more than they do.
func (j *Judge) fitsOrderOfCalls(rules *spec.Rules, g *keyGroup, out *Judgement) bool {
	now, spare := spec.Fresh(), spec.Possible(nil)
	placed, order := make([]placedOperation, len(g.events)), make([]*placedOperation, len(g.events))
	for i, e := range g.events {
		if now, spare = now.NextInto(spare, rules, e), now; len(now) == 0 || optional(e) {
			return false
		}
		placed[i].Event, order[i] = e, &placed[i]
	}
	j.sequential.replay(rules, g.key, order, out)
	return true
}

// checkConcurrent checks a key whose operations overlapped.
func (j *Judge) checkConcurrent(rules *spec.Rules, g *keyGroup, out *Judgement) (*violation, string) {
	s := orderSearch{rules: rules}
	result, limit := j.search(&s, g.key, g.events)
	switch result {
	case porcupine.Ok:
		j.sequential.replay(rules, g.key, s.longest.operations(), out)
		return nil, ""
	case porcupine.Unknown:
		countEffects(g, out)
		if found := j.findTwoGrants(rules, g); found != nil {
			return found, ""
		}
		return nil, limit
	}
	countEffects(g, out)
	return j.firstUnexplained(rules, g), ""
}

func (j *Judge) search(s *orderSearch, key model.Key, events []*spec.Event) (porcupine.CheckResult, string) {
	timeout := j.budget.next()
	began := time.Now()
	if j.timeLeft != nil {
		if *j.timeLeft <= 0 {
			return porcupine.Unknown, "the checker's time is over"
		}
		timeout = min(timeout, *j.timeLeft)
		defer func() { *j.timeLeft -= time.Since(began) }()
	}
	result := porcupine.Unknown
	if slices.ContainsFunc(events, optional) {
		result = s.runWithFewestLostCalls(events, timeout)
	}
	if result == porcupine.Unknown {
		result = s.run(events, timeout)
	}
	j.budget.left -= time.Since(began)
	if result != porcupine.Unknown {
		return result, ""
	}
	return result, fmt.Sprintf("the checker did not finish key %v with %d overlapping operations within %v; "+
		"let fewer calls on one message overlap, or call the checker from Go and raise Judge.Timeout (now %v)",
		key, len(events), timeout, j.budget.key)
}

// operations lists the operations that took effect, first to last.
func (o *partialOrder) operations() []*placedOperation {
	order := make([]*placedOperation, 0, o.length)
	for ; o.before != nil; o = o.before {
		if !o.idle {
			order = append(order, o.last)
		}
	}
	slices.Reverse(order)
	return order
}

// firstUnexplained returns the operation that a failure points at. Until its answer came, the history had an
// explanation.
func (j *Judge) firstUnexplained(rules *spec.Rules, g *keyGroup) *violation {
	var moments []int64
	of := map[int64]*spec.Event{}
	for _, e := range g.events {
		for _, moment := range []int64{answeredAt(e), end(e)} {
			moments = append(moments, moment)
			of[moment] = e
		}
	}
	slices.Sort(moments)
	low, high, late := 0, len(moments)-1, false // the history until moments[high] has no explanation
	for low < high {
		middle := (low + high) / 2
		s := orderSearch{rules: rules}
		result, _ := j.search(&s, g.key, eventsUntil(g.events, moments[middle]))
		late = late || result == porcupine.Unknown
		if result == porcupine.Illegal {
			high = middle
		} else {
			low = middle + 1
		}
	}
	found := &violation{key: g.key, moment: moments[high], late: late, event: of[moments[high]]}
	until := eventsUntil(g.events, found.moment)
	s := orderSearch{rules: rules}
	for _, e := range until {
		if e.ID == found.event.ID {
			s.suspect = e
		}
	}
	if result, _ := j.search(&s, g.key, until); result != porcupine.Unknown {
		found.before = s.refusedIn
	}
	return found
}

// end returns the last moment at which the operation can take effect.
func end(e *spec.Event) int64 { return cmp.Or(e.End(), math.MaxInt64) }
