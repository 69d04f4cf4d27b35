package stores_test

import (
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model/history"
)

func TestDelayOfSlowReleaseMayStartLate(t *testing.T) {
	const printed = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract clock=server no-attempts=yes no-times=yes no-record=yes
capabilities release
op 1 w1/1 begin "orders" "m-1" now=0s lease=1h0m0s call=1 return=2 called-at=0s returned-at=1ms -> ok claimed token="c1"
op 2 w1/1 release "orders" "m-1" claim=#1 now=2ms visible-at=152ms reason="" call=3 return=4 called-at=2ms returned-at=%s -> ok
op 3 w2/2 begin "orders" "m-1" now=300ms lease=1h0m0s call=5 return=6 called-at=300ms returned-at=301ms -> ok not-claimed
end 3
`
	for returned, want := range map[string]checker.Verdict{"200ms": checker.Pass, "3ms": checker.Violated} {
		h, err := history.Parse(fmt.Sprintf(printed, returned))
		if err != nil {
			t.Fatal(err)
		}
		if r := stores.Check(h); r.Verdict != want {
			t.Errorf("released until %s: %s, want %s: %+v", returned, r.Verdict, want, r.Reasons)
		}
	}
}
