package stores_test

import (
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
)

// A Begin finds an abandoned claim, the job removes that, and the takeover changes nothing. A new message has no such excuse.
func TestRefusalBesideJob(t *testing.T) {
	const history = `effectonce history 1
store "s"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract window=24h0m0s redelivery=12h0m0s retention=by-itself no-attempts=yes no-times=yes no-record=yes expires-late=yes
capabilities
op 1 w1/1 begin "orders" "m1" now=0s lease=30s call=1 return=2 -> ok claimed state="PROCESSING"
op 2 w2/2 begin "orders" %q now=1m0s lease=30s call=3 return=6 -> ok not-claimed
op 3 w1/1 prune before=-23h59m0s call=4 return=5 -> ok count=0
end 3
`
	for refused, want := range map[string]checker.Verdict{"m1": checker.Pass, "m2": checker.Violated} {
		if r, err := judge.Text(fmt.Sprintf(history, refused)); err != nil || r.Verdict != want {
			t.Errorf("%s: want %s, got %v:\n%s", refused, want, err, r.Explain())
		}
	}
}
