package stores_test

import (
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// Only a message that was DONE and then forgotten may have a second effect. If a claim expires, the message stays the
// same, even if the store keeps no record of the claim.
func TestSecondEffectAfterExpiredClaimIsExtra(t *testing.T) {
	const name = "external_effect_written_twice"
	for _, g := range goldens(t) {
		if g.name != name {
			continue
		}
		h := g.parse(t)
		for _, leaseIsRecord := range []bool{false, true} {
			h.Contract.LeaseIsRecord, h.Contract.NoAttempts = leaseIsRecord, leaseIsRecord
			judge := stores.Judge{ByKey: true}
			j := judge.Judge(h)
			if e := j.ByKey[model.Key{Consumer: "orders", ID: "m-1"}]; j.Verdict != checker.Pass || e.Extra != 1 || e.More != 1 {
				t.Errorf("lease-is-record=%v: %s, %+v, want one message with one extra effect", leaseIsRecord, j.Verdict, e)
			}
		}
		return
	}
	t.Fatalf("testdata has no %s", name)
}

// A delivery whose reply was lost may have finished. If the record is gone after the window, it had.
func TestEffectAfterUncertainRecordWasForgottenIsNoRepeat(t *testing.T) {
	const printed = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract
capabilities
fault 1 "reply-lost" worker=1 from=1 to=2
op 1 w1/1 deliver "orders" "m-1" delivery=1 now=0s effect="e1" account="acc" amount=7 call=1 return=2 closed=2 -> unknown refusal=failed error="unexpected EOF" fault=1
op 2 w2/2 prune before=%s call=3 return=%d -> ok count=%d
op 3 w3/3 deliver "orders" "m-1" delivery=2 now=%s effect="e2" account="acc" amount=7 call=5 return=6 -> ok applied
ledger read=1000
effect "orders" "m-1" id="e1" account="acc" amount=7
effect "orders" "m-1" id="e2" account="acc" amount=7
end 3
`
	for name, c := range map[string]struct {
		text string
		want checker.Verdict
	}{
		"pruned":                     {fmt.Sprintf(printed, "1h0m0s", 4, 1, "200h0m0s"), checker.Pass},
		"pruned during the delivery": {fmt.Sprintf(printed, "1h0m0s", 7, 1, "200h0m0s"), checker.Pass},
		"too young for the prune":    {fmt.Sprintf(printed, "-1h0m0s", 4, 0, "1h0m0s"), checker.Violated},
	} {
		h, err := history.Parse(c.text)
		if err != nil {
			t.Fatal(err)
		}
		judge := stores.Judge{ByKey: true}
		j := judge.Judge(h)
		e := j.ByKey[model.Key{Consumer: "orders", ID: "m-1"}]
		if j.Verdict != c.want || (e.Once == 2) != (c.want == checker.Pass) || (e.More == 1) != (c.want == checker.Violated) {
			t.Errorf("%s: %s, %+v, want %s", name, j.Verdict, e, c.want)
		}
	}
}
