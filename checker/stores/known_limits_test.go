package stores_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model/history"
)

func TestExcusesOfBrokenCallsAreNarrow(t *testing.T) {
	const (
		head = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract clock=server no-record=yes releases-at-once=yes releases-by-key=yes
%scapabilities release
fault 1 "reply-lost" worker=1 from=1 to=9
`
		late    = "accept LateWorker reason=\"workers stop in time\"\n"
		begin   = `begin "orders" "m" now=0s lease=1s `
		release = `w1/1 release "orders" "m" claim=1 now=0s visible-at=0s reason="" `
		finish  = `w1/1 complete "orders" "m" now=0s `
		atOnce  = " called-at=1ms returned-at=2ms -> "
		first   = "w1/1 " + begin + "call=1 return=2" + atOnce + "ok claimed"
		rival   = "w2/2 " + begin + "call=5 return=6" + atOnce
		last    = "w3/3 " + begin + "call=10 return=11" + atOnce + "ok claimed"
		broken  = finish + "call=3 return=7 closed=8" + atOnce + `unknown refusal=failed error="EOF" fault=1`
		busy    = ` -> ok not-claimed state="PROCESSING" fault=1`

		metOwnClaim = "w1/1 " + begin + "call=1 return=2 called-at=1ms returned-at=2ms" + busy
	)
	released := func(end, fault string) []string {
		return []string{first, release + "call=3 return=" + end + atOnce + "ok" + fault, rival + "ok claimed", last}
	}
	for name, c := range map[string]struct {
		accepts string
		calls   []string
		want    checker.Verdict
	}{
		"the driver repeats a release":             {late, released("7", " fault=1"), checker.Pass},
		"the same without the risk":                {"", released("7", " fault=1"), checker.Violated},
		"two claims beside a sound release":        {late, released("7", ""), checker.Violated},
		"two claims after a broken release":        {late, released("4", " fault=1"), checker.Violated},
		"a broken completion gives its claim back": {"", []string{first, broken, last}, checker.Pass},
		"it removes a DONE that a rival has seen":  {late, []string{first, broken, rival + `ok not-claimed state="DONE"`, last}, checker.Violated},
		"a retry outlasts its own claim":           {"", []string{"w1/1 " + begin + "call=1 return=2 called-at=1ms returned-at=1.1s" + busy}, checker.Pass},
		"a retry meets its own claim":              {"", []string{metOwnClaim, rival + `ok not-claimed state="PROCESSING"`}, checker.Pass},
		"that claim is taken for DONE":             {"", []string{metOwnClaim, rival + `ok not-claimed state="DONE"`}, checker.Violated},
		"busy without a fault":                     {"", []string{strings.TrimSuffix(metOwnClaim, " fault=1")}, checker.Violated},
	} {
		var text strings.Builder
		fmt.Fprintf(&text, head, c.accepts)
		for i, call := range c.calls {
			fmt.Fprintf(&text, "op %d %s\n", i+1, call)
		}
		fmt.Fprintf(&text, "end %d\n", len(c.calls))
		r, err := judge.Text(text.String())
		if err != nil || r.Verdict != c.want {
			t.Errorf("%s: want %s, got %v\n%s", name, c.want, err, r.Explain())
		}
	}
}

func TestAcceptedRiskDoesNotRenameBug(t *testing.T) {
	r, err := judge.Text(`effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract retention=by-itself lease-is-record=yes no-record=yes accepts-missing=yes
accept LateWorker reason="workers stop in time"
capabilities
op 1 w1/1 begin "orders" "m" now=0s lease=1m0s call=1 return=2 -> ok claimed
op 2 w1/1 complete "orders" "m" now=1s call=3 return=4 -> ok
op 3 w2/2 begin "orders" "m" now=2m0s lease=1m0s call=5 return=6 -> ok claimed
end 3
`)
	if err != nil || !strings.HasPrefix(r.Explain(), "violated invariant RememberedInWindow") {
		t.Errorf("%v\n%s", err, r.Explain())
	}
}

func TestLateReleaseIsNoWindowFromTheClaim(t *testing.T) {
	h, err := history.Parse(`effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract window=1s redelivery=500ms retention=by-itself no-record=yes releases-at-once=yes releases-by-key=yes
capabilities release
op 1 w1/1 begin "orders" "m" now=0s lease=250ms call=1 return=2 -> ok claimed
op 2 w2/2 begin "orders" "m" now=950ms lease=250ms call=3 return=4 -> ok claimed
op 3 w1/1 release "orders" "m" claim=1 now=1.1s visible-at=1.1s reason="" call=5 return=6 -> ok
op 4 w3/3 begin "orders" "m" now=1.1s lease=250ms call=7 return=8 -> ok claimed
end 4
`)
	if err != nil {
		t.Fatal(err)
	}
	if found, _ := stores.KnownLimit(h); len(found.Lines) != 1 || !strings.Contains(found.Lines[0], "LateWorker") {
		t.Errorf("the run offers %q", found.Lines)
	}
}

// The release may have read PROCESSING, and then deleted the DONE. No lease has ended.
func TestReleaseBesideCompletionIsNamed(t *testing.T) {
	h, err := history.Parse(`effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract clock=server no-record=yes releases-at-once=yes
capabilities fencing release
op 1 w1/1 begin "orders" "m" now=0s lease=30s call=1 return=2 called-at=1ms returned-at=2ms -> ok claimed token="a"
op 2 w1/1 complete-claim "orders" "m" claim=1 now=0s call=3 return=5 called-at=3ms returned-at=5ms -> ok
op 3 w2/2 release "orders" "m" claim=1 now=0s visible-at=0s reason="" call=4 return=6 called-at=4ms returned-at=6ms -> ok
op 4 w1/1 begin "orders" "m" now=0s lease=30s call=7 return=8 called-at=7ms returned-at=8ms -> ok claimed token="b"
end 4
`)
	if err != nil {
		t.Fatal(err)
	}
	found, _ := stores.KnownLimit(h)
	if !strings.Contains(found.Needs, "after its claim was released") || !strings.Contains(found.Fix, "Let Release spare a DONE") ||
		!strings.Contains(found.Fix, "only if the record still has its claim") {
		t.Errorf("%+v", found)
	}
}
