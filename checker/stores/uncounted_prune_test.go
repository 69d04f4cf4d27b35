package stores_test

import (
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

func TestUncountedPruneIsBlamedForLostClaim(t *testing.T) {
	const printed = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract no-record=yes no-count=yes
capabilities
op 1 w1/1 begin "orders" "m-1" now=0s lease=30s call=1 return=2 -> ok claimed
op 2 w2/2 %s
op 3 w2/2 begin "orders" "m-1" now=2s lease=30s call=5 return=6 -> ok claimed
end 3
`
	for between, want := range map[string]model.InvariantID{
		`prune before=-1h0m0s call=3 return=4 -> ok count=0`:                      model.PruneOnlyOldDone,
		`begin "orders" "m-1" now=1s lease=30s call=3 return=4 -> ok not-claimed`: model.NoEarlySteal,
	} {
		h, err := history.Parse(fmt.Sprintf(printed, between))
		if err != nil {
			t.Fatal(err)
		}
		if r := stores.Check(h); len(r.Reasons) == 0 || r.Reasons[0].Invariant != want {
			t.Errorf("want %s:\n%s", want, r.Explain())
		}
	}
}
