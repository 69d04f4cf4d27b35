package spec_test

import (
	"testing"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/spec"
)

func TestRepeatedNonceIsOneClaim(t *testing.T) {
	again := beginAs("n", sec).claimed(1).until(30 * sec).updated(0).token("100")
	h := newHistory(model.Contract{}, calls(
		beginAs("n", 0).claimed(1), again, completeClaim(2, 2*sec).ok(), // one claim, answered twice
		beginAs("n", 40*sec).claimed(2),                                      // another claim under the same nonce
		beginAs("n", sec).key("orders", "m-2").claimed(1).token("100"),       // another key
		beginAs("other", 50*sec).not(done(1, 2*sec)),                         // no claim at all
		begin(0).key("orders", "m-3").claimed(1).token("100"), prune(0).ok(), // a Begin has no nonce
	))
	wantGrants := []int{1, 1, 3, 4, 5, 6, 7, 8}
	for i, e := range spec.EventsOf(h) {
		if e.Grants != wantGrants[i] {
			t.Errorf("operation %d grants claim %d, want %d", e.ID, e.Grants, wantGrants[i])
		}
	}
	if e := spec.EventsOf(h)[2]; e.Presented != 1 {
		t.Errorf("the second answer presents claim %d, want 1", e.Presented)
	}
}

func TestEffectsAreCountedIfLedgerWasRead(t *testing.T) {
	h := newHistory(model.Contract{}, calls(begin(0).claimed(1), commit(1, sec, 2).ok(), commit(1, 2*sec, 0).ok()))
	rows := func() (all []int) {
		for _, e := range spec.EventsOf(h) {
			all = append(all, e.Rows)
		}
		return all
	}
	if got := rows(); got[0] != -1 || got[1] != 2 || got[2] != 0 {
		t.Errorf("rows %v, want [-1 2 0]", got)
	}
	h.LedgerRead = 0
	if got := rows(); got[1] != -1 || got[2] != -1 {
		t.Errorf("the ledger was not read, but rows are %v", got)
	}
}

func TestOverlappingDeliveriesAreContended(t *testing.T) {
	h := newHistory(model.Contract{}, calls(deliver(0, 1).appliedNow(), deliver(0, 0).inFlight(), deliver(sec, 0).key("orders", "m-2").inFlight(), deliver(2*sec, 0).duplicate()))
	h.Operations[0].Return, h.Operations[1].Return = 4, 5 // 1 to 4, beside 3 to 5
	h.Operations[2].Call, h.Operations[2].Return = 6, 7
	h.Operations[3].Call, h.Operations[3].Return = 8, 9
	for i, want := range []bool{true, true, false, false} {
		if e := spec.EventsOf(h)[i]; e.Contended != want {
			t.Errorf("delivery %d: contended %v, want %v", e.ID, e.Contended, want)
		}
	}
	if e := spec.EventsOf(h)[1]; e.Latest != instant(0) {
		t.Errorf("latest clock %v, want 0s", h.Offset(e.Latest))
	}
	if e := spec.EventsOf(h)[3]; e.Latest != instant(2*sec) {
		t.Errorf("latest clock %v, want 2s", h.Offset(e.Latest))
	}
}
