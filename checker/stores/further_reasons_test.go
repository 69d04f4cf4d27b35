package stores_test

import (
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

const twoCauses = `effectonce history 1
store "s"
scenario ""
seed 0
epoch 2026-01-01T00:00:00Z
contract no-record=yes
capabilities
op 1 w1/1 begin "c" "raced" now=0s lease=30s call=1 return=3 -> ok claimed
op 2 w2/2 begin "c" "raced" now=0s lease=30s call=2 return=4 -> ok claimed
op 3 w1/1 complete "c" "unclaimed" now=0s call=5 return=6 -> ok
end 3
`

func TestFirstReasonDoesNotWaitForFurtherOnes(t *testing.T) {
	h, err := history.Parse(twoCauses)
	if err != nil {
		t.Fatal(err)
	}
	first := new(stores.Judge).Judge(h)
	for timeout, reasons := range map[time.Duration]int{time.Hour: 2, time.Nanosecond: 1} {
		judge := stores.Judge{Timeout: timeout}
		r := judge.Report(h, first)
		if len(r.Reasons) != reasons || r.Reasons[0].Invariant != model.ExclusiveClaim {
			t.Errorf("within %v: want %d reasons, got %s", timeout, reasons, r.Explain())
		}
	}
}
