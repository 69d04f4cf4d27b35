package spec

import (
	"fmt"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// Rules decide which answers a contract allows.
type Rules struct {
	model.Contract
	excused uint32
}

// NewRules returns the rules of a contract. Waived invariants are not checked.
func NewRules(c model.Contract) *Rules {
	r := &Rules{Contract: c.WithDefaults()}
	for _, w := range c.Waivers {
		r.excused |= bitOf(w.Invariant)
	}
	return r
}

// Excusing returns rules under which the store may also break this invariant. The checker finds the reason of a
// violation with it: if a history is forbidden, but allowed once the store may break one invariant, that invariant
// is the reason.
func (r *Rules) Excusing(id model.InvariantID) *Rules {
	wider := *r
	wider.excused |= bitOf(id)
	return &wider
}

// Excuses reports whether the store may break an invariant, because of a waiver or because of Excusing.
func (r *Rules) Excuses(id model.InvariantID) bool { return r.excuses(id) }

func (r *Rules) excuses(id model.InvariantID) bool { return r.excused != 0 && r.excused&bitOf(id) != 0 }

func bitOf(id model.InvariantID) uint32 {
	i := id.Index()
	if i < 0 {
		panic(fmt.Sprintf("model: unknown invariant %q", id))
	}
	return 1 << i
}

// Step appends every state that the record may be in after an operation that took effect in state s. If there is
// none, the contract forbids the answer. If the outcome is unknown, the result includes the case that nothing
// happened, unless the proxy saw the call succeed. Step has no side effects.
//
// A Prune concerns one key here: an old DONE record is removed, any other record stays.
func (r *Rules) Step(dst []KeyState, s KeyState, e *Event) []KeyState {
	if e.Under != nil {
		r = e.Under
	}
	m := moves{Rules: r, e: e, next: dst, when: r.now(e)}
	if m.outsideTheStore(s) || m.stepAfterCrash(s) {
		return m.next
	}
	s = r.boundUnknownEnds(s, m.when)
	m.stepOrForget(s, r.goneByItself(s, e, m.when))
	m.repeatRelease(len(dst))
	return m.next
}

// moves collects the states that one operation may lead to. The methods in rules_*.go add them, one file for each
// topic.
type moves struct {
	*Rules
	e    *Event
	next []KeyState
	when span

	earlyTakeover bool // set while an early takeover is tried, which NoEarlySteal excuses
}

// outsideTheStore handles operations that are not calls of the store. An external effect changes no record; the
// checker counts these effects separately.
func (m *moves) outsideTheStore(s KeyState) bool {
	switch m.e.Kind {
	case model.External:
		m.next = append(m.next, s)
	case model.ServerCrash:
		m.serverCrash(s)
	default:
		return false
	}
	return true
}

func (m *moves) step(s KeyState) {
	m.giveBackAfterFailure(s)
	if m.refusedInput(s) || m.neverArrived(s) {
		m.riskyMoves(s) // a clean-up may have reached the server
		return
	}
	switch m.e.Kind {
	case model.Begin, model.BeginAs:
		m.begin(s)
	case model.Complete:
		first := len(m.next)
		m.complete(s)
		m.choosePayload(s, first)
	case model.CompleteClaim, model.CommitEffect, model.CompleteResult:
		m.completeClaim(s)
	case model.Release, model.Extend, model.Bury:
		m.ownerCall(s)
	case model.Replay:
		m.replay(s)
	case model.ApplyOnce:
		m.applyOnce(s)
	case model.Deliver:
		m.deliver(s)
	case model.Prune:
		m.prune(s)
	case model.Lookup:
		m.lookup(s)
	default:
		panic("model: step: unknown kind " + string(m.e.Kind))
	}
	m.riskyMoves(s)
	if m.noAnswer() && !m.e.Applied && m.wroteEffects(0) {
		m.next = append(m.next, s)
	}
	if m.failed() && m.e.Answer.Refusal != history.Fenced && m.e.Answer.Refusal != history.NotFound && m.excuses(model.TypedAnswers) {
		m.next = append(m.next, s)
	}
}

// refusedInput allows any error for invalid input, if nothing changed.
func (m *moves) refusedInput(s KeyState) bool {
	if !m.failed() || !m.invalidInput() {
		return false
	}
	m.stay(true, s)
	return true
}

func (m *moves) invalidInput() bool {
	e, sh := m.e, history.ShapeOf(m.e.Kind)
	switch {
	case e.Kind.Keyed() && (e.Key.Consumer == "" || e.Key.ID == ""), sh.Now && e.Now == model.NoInstant:
		return true
	case sh.Lease && (e.Lease <= 0 || e.Lease < m.MinLease):
		return true
	}
	return e.Kind.Keyed() && m.AcceptsKey != nil && m.AcceptsKey(e.Key.Consumer, e.Key.ID) != nil
}
