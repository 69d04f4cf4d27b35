package spec_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/spec"
)

// violations has at least one forbidden history for each invariant that Step checks. It must be allowed if this
// invariant is excused, or one of those in also, and forbidden if any other one is.
var violations = []struct {
	id       model.InvariantID
	also     []model.InvariantID
	contract model.Contract
	calls    func() []*call
}{
	{id: model.ExclusiveClaim, also: []model.InvariantID{model.NoEarlySteal}, calls: func() []*call {
		return calls(begin(0).claimed(1), begin(0).handle(2).claimed(2))
	}},
	{id: model.ExclusiveClaim, calls: func() []*call { // both are first attempts, as with GET followed by SET
		return calls(begin(0).claimed(1), begin(0).handle(2).claimed(1))
	}},
	{id: model.NoEarlySteal, also: []model.InvariantID{model.ExclusiveClaim}, calls: func() []*call {
		return calls(begin(0).claimed(1), begin(29*sec).claimed(2))
	}},
	{id: model.TakeoverAfterExpiry, calls: func() []*call {
		return calls(begin(0).claimed(1), begin(30*sec).not(processing(1, 30*sec, 0)))
	}},
	{id: model.NoEarlySteal, calls: func() []*call { // the store returns and keeps a lease that is too short
		return calls(begin(0).claimed(1).until(20*sec), begin(10*sec).not(processing(1, 20*sec, 0)), begin(20*sec).claimed(2))
	}},
	{id: model.TakeoverAfterExpiry, calls: func() []*call { // the store returns and keeps a lease that is too long
		return calls(begin(0).claimed(1).until(40*sec), begin(35*sec).not(processing(1, 40*sec, 0)), begin(40*sec).claimed(2))
	}},
	{id: model.AttemptsCountClaims, calls: func() []*call {
		return calls(begin(0).claimed(1), begin(30*sec).claimed(1), begin(60*sec).claimed(2))
	}},
	{id: model.DoneStaysDone, also: []model.InvariantID{model.RememberedInWindow}, calls: func() []*call {
		return calls(begin(0).claimed(1), completeClaim(1, sec).ok(), begin(2*sec).claimed(1))
	}},
	{id: model.DoneStaysDone, calls: func() []*call {
		return calls(begin(0).claimed(1), completeClaim(1, sec).ok(), begin(40*sec).claimed(2))
	}},
	{id: model.StaleClaimRefused, calls: func() []*call {
		return calls(begin(0).claimed(1), begin(30*sec).claimed(2), completeClaim(1, 31*sec).ok(), begin(32*sec).not(done(2, 31*sec)))
	}},
	{id: model.StaleClaimRefused, calls: func() []*call { // a stale Extend moves the new owner's lease
		return calls(begin(0).claimed(1), begin(30*sec).claimed(2), extend(1, 50*sec).not(processing(2, 80*sec, 0)),
			begin(60*sec).not(processing(2, 80*sec, 0)))
	}},
	{id: model.StaleClaimRefused, also: []model.InvariantID{model.ExclusiveClaim, model.NoEarlySteal}, calls: func() []*call { // a stale Release releases the new owner's claim
		return calls(begin(0).claimed(1), begin(30*sec).claimed(2), release(1, 31*sec, 31*sec).ok(), begin(32*sec).claimed(3))
	}},
	{id: model.StaleClaimRefused, calls: func() []*call {
		return calls(begin(0).claimed(1), begin(30*sec).claimed(2), bury(1, 31*sec).ok(), begin(32*sec).not(dead(2)))
	}},
	{id: model.StaleClaimRefused, contract: model.Contract{RefusesLate: true}, calls: func() []*call {
		return calls(begin(0).claimed(1), completeClaim(1, 30*sec).ok(), begin(31*sec).not(done(1, 30*sec)))
	}},
	{id: model.StaleClaimRefusedAfterForgetting, also: []model.InvariantID{model.StaleClaimRefused}, calls: func() []*call {
		return calls(begin(0).claimed(1), completeClaim(1, sec).ok(), prune(2*sec).count(1), begin(3*sec).claimed(1), completeClaim(1, 4*sec).ok())
	}},
	{id: model.PruneOnlyOldDone, also: []model.InvariantID{model.DoneStaysDone, model.RememberedInWindow}, calls: func() []*call {
		return calls(begin(0).claimed(1), completeClaim(1, 5*sec).ok(), prune(5*sec).count(1), begin(6*sec).claimed(1))
	}},
	{id: model.PruneOnlyOldDone, also: []model.InvariantID{model.ExclusiveClaim}, calls: func() []*call { // it removes a claim
		return calls(begin(0).claimed(1), prune(9*sec).count(1), begin(6*sec).claimed(1))
	}},
	{id: model.RememberedInWindow, also: []model.InvariantID{model.PruneOnlyOldDone, model.DoneStaysDone}, calls: func() []*call {
		return calls(begin(0).claimed(1), completeClaim(1, 5*sec).ok(), prune(3*sec).count(1), begin(6*sec).claimed(1))
	}},
	{id: model.ForgottenAfterWindow, also: []model.InvariantID{model.TypedAnswers}, calls: func() []*call {
		return calls(begin(0).claimed(1), completeClaim(1, sec).ok(), prune(2*sec).count(1), begin(3*sec).not(done(1, sec)))
	}},
	{id: model.ForgottenAfterWindow, also: []model.InvariantID{model.RememberedInWindow, model.DoneStaysDone, model.TypedAnswers},
		contract: model.Contract{Retention: model.ByItself, Window: 100 * time.Second, Redelivery: 10 * time.Second}, calls: func() []*call {
			return calls(begin(0).claimed(1), completeClaim(1, sec).ok(), begin(200*sec).not(done(1, sec)))
		}},
	{id: model.AtMostOneEffect, calls: func() []*call {
		return calls(begin(0).claimed(1), commit(1, sec, 1).ok(), commit(1, 2*sec, 1).ok())
	}},
	{id: model.NoLostEffect, calls: func() []*call {
		return calls(begin(0).claimed(1), commit(1, sec, 0).ok())
	}},
	{id: model.TypedAnswers, calls: func() []*call { return calls(begin(0).failed(), begin(sec).claimed(1)) }},
	{id: model.TypedAnswers, calls: func() []*call {
		return calls(begin(0).claimed(1), completeClaim(1, sec).failed(), begin(2*sec).not(done(1, sec)))
	}},
}

func accepted(rules *spec.Rules, h *history.History) bool {
	now := spec.Fresh()
	events := spec.EventsOf(h)
	for i := range events {
		now = now.Next(rules, &events[i])
	}
	return len(now) > 0
}

func TestViolationNamesItsInvariant(t *testing.T) {
	for _, b := range violations {
		h := newHistory(b.contract, b.calls())
		t.Run(string(b.id), func(t *testing.T) {
			if err := h.Validate(); err != nil {
				t.Fatal(err)
			}
			if accepted(spec.NewRules(h.Contract), h) {
				t.Errorf("a forbidden history was accepted:\n%s", h.Print())
			}
			for _, inv := range model.Invariants() {
				want := inv.ID == b.id || slices.Contains(b.also, inv.ID)
				if got := accepted(spec.NewRules(h.Contract).Excusing(inv.ID), h); got != want {
					t.Errorf("excusing %s: accepted %v, want %v\n%s", inv.ID, got, want, h.Print())
				}
			}
			h.Contract.Waivers = []model.Waiver{{Invariant: b.id, Reason: "known"}}
			if !accepted(spec.NewRules(h.Contract), h) {
				t.Errorf("refused although waived:\n%s", h.Print())
			}
		})
	}
}

func TestExcusingCopiesTheRules(t *testing.T) {
	h := newHistory(model.Contract{}, calls(begin(0).claimed(1), begin(0).claimed(2)))
	strict := spec.NewRules(h.Contract)
	if !accepted(strict.Excusing(model.ExclusiveClaim), h) || accepted(strict, h) {
		t.Error("Excusing changed its receiver or had no effect")
	}
}

// A correct history must stay allowed, whatever is excused.
func TestExcusingAcceptsCorrectHistories(t *testing.T) {
	right := []*history.History{
		newHistory(model.Contract{}, calls(begin(0).claimed(1), begin(30*sec).claimed(2), completeClaim(1, 31*sec).fenced(),
			commit(2, 32*sec, 1).ok(), commit(2, 33*sec, 0).ok(), begin(34*sec).not(done(2, 32*sec)), prune(33*sec).count(1), begin(35*sec).claimed(1))),
		newHistory(model.Contract{}, calls(begin(0).lost(), begin(sec).not(processing(1, 30*sec, 0)), begin(30*sec).claimed(2),
			release(3, 31*sec, 40*sec).ok(), begin(40*sec).claimed(3), bury(5, 41*sec).ok(), replay(42*sec).ok(), begin(43*sec).claimed(4))),
		newHistory(model.Contract{MaxAttempts: 1}, calls(begin(0).claimed(1), extend(1, sec).not(processing(1, 31*sec, 0)),
			begin(31*sec).not(dead(1)), lookup().found(dead(1)))),
		newHistory(model.Contract{}, calls(applyOnce(0, 1).lost(), applyOnce(sec, 0).ok(), prune(sec).count(1), applyOnce(2*sec, 1).yes())),
	}
	for i, h := range right {
		if err := h.Validate(); err != nil {
			t.Fatal(err)
		}
		if !accepted(spec.NewRules(h.Contract), h) {
			t.Errorf("history %d is refused:\n%s", i, h.Print())
		}
		for _, inv := range model.Invariants() {
			if !accepted(spec.NewRules(h.Contract).Excusing(inv.ID), h) {
				t.Errorf("history %d is refused once %s is excused", i, inv.ID)
			}
		}
	}
}

func TestInvalidInputMayBeRefused(t *testing.T) {
	picky := model.Contract{AcceptsKey: func(_, id string) error {
		if id == "m\x00" {
			return errors.New("no NUL")
		}
		return nil
	}}
	coarse := model.Contract{Precision: ms, MinLease: sec}
	own := calls(begin(0).claimed(1))
	anyLease := "PROCESSING, claimed by #1, attempts 1, lease until any time"
	run(t, []row{
		{name: "a lease of zero: ErrRefused", then: begin(0).lease(0).refused(), want: can("absent")},
		{name: "a lease of zero: an untyped error", then: begin(0).lease(0).failed(), want: can("absent")},
		{name: "a negative lease", then: begin(0).lease(-sec).refused(), want: can("absent")},
		{name: "a lease of zero, taken: any lease", then: begin(0).lease(0).claimed(1).until(30 * sec), want: can(anyLease)},
		{name: "a lease too short for the store", contract: coarse, then: begin(0).lease(ms).refused(), want: can("absent")},
		{name: "a lease too short for the store, taken", contract: coarse, then: begin(0).lease(ms).claimed(1).until(2 * sec), want: can(anyLease)},
		{name: "an Extend by zero", given: own, then: extend(1, sec).lease(0).failed(), want: can(claimedBy(1, 1, 30*sec))},
		{name: "an empty id", then: begin(0).key("c", "").failed(), want: can("absent")},
		{name: "an empty consumer", then: complete(0).key("", "m").refused(), want: can("absent")},
		{name: "a zero now: ErrRefused", given: own, then: complete(0).zeroNow().refused(), want: can(claimedBy(1, 1, 30*sec))},
		{name: "a zero now: an untyped error", then: begin(0).zeroNow().failed(), want: can("absent")},
		{name: "a zero now, taken", then: begin(0).zeroNow().claimed(1), want: can(anyLease)},
		{name: "a zero now on a claim: refused as live", given: own, then: begin(0).zeroNow().not(processing(1, 30*sec, 0)), want: can(claimedBy(1, 1, 30*sec))},
		{name: "a key that the store cannot hold", contract: picky, then: begin(0).key("c", "m\x00").failed(), want: can("absent")},
		{name: "a key that the store cannot hold, held", contract: picky, then: begin(0).key("c", "m\x00").claimed(1), want: can(claimedBy(1, 1, 30*sec))},
		{name: "wrong: a valid key refused", contract: picky, then: begin(0).key("c", "m").refused()},
		{name: "wrong: the shortest lease of all refused", then: begin(0).lease(1).refused()},
		{name: "wrong: the shortest lease of this store refused", contract: coarse, then: begin(0).lease(sec).refused()},
		{name: "wrong: a lease of zero refused, and there", given: calls(begin(0).lease(0).failed()), then: begin(sec).not(processing(1, 30*sec, 0))},
	})
}

func TestStepChangesNoInput(t *testing.T) {
	h := newHistory(model.Contract{}, calls(begin(0).claimed(1)))
	e := spec.EventsOf(h)[0]
	s := spec.KeyState{}
	rules := spec.NewRules(h.Contract)
	first, second := rules.Step(nil, s, &e), rules.Step(nil, s, &e)
	if len(first) != 1 || len(second) != 1 || first[0] != second[0] || s != (spec.KeyState{}) {
		t.Errorf("Step changed its input or is not deterministic: %v, %v", first, second)
	}
}
