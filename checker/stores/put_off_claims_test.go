package stores_test

import (
	"fmt"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/stores"
	"github.com/effectonce/effectonce/model/history"
)

// A caller that is sent away loses nothing. But a store needs a reason for it, or the message never ends.
func TestClaimMayBePutOffOnlyForAReason(t *testing.T) {
	// The lease of #1 ends at 250 ms, and its DONE record at 1 s.
	const printed = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract clock=server window=1s redelivery=500ms retention=by-itself no-record=yes
capabilities
fault 1 "request-lost" worker=2 from=5 to=9
op 1 w1/1 begin "orders" "m-1" now=0s lease=250ms call=1 return=2 called-at=0s returned-at=1ms -> ok claimed
op 2 w1/1 complete "orders" "m-1" now=0s call=3 return=4 called-at=2ms returned-at=3ms -> ok
op 3 w2/2 begin "orders" %[1]q now=0s lease=250ms call=5 %s called-at=%s returned-at=%[3]s -> %s
op 4 w3/3 begin "orders" "m-1" now=0s lease=250ms call=7 return=8 called-at=%[3]s returned-at=%[5]s -> %s
op 5 w3/3 begin "orders" "m-1" now=0s lease=250ms call=10 return=11 called-at=%[5]s returned-at=%[5]s -> %[7]s
end 5
`
	const (
		claimed, refused = "ok claimed", "ok not-claimed"
		done, busy       = refused + ` state="DONE"`, refused + ` state="PROCESSING"`
		failed           = `unknown refusal=failed error="redis: nil"`
		before, beside   = "return=6", "return=9"
	)
	for name, c := range map[string]struct {
		key, rivalEnds, from, rival, to, answer, last string
		want                                          checker.Verdict
	}{
		"busy beside a rival":              {"m-1", beside, "500ms", done, "501ms", busy, done, checker.Pass},
		"busy after the last lease":        {"m-1", before, "500ms", busy, "501ms", busy, done, checker.Violated},
		"busy beside another message":      {"m-2", beside, "500ms", claimed, "501ms", busy, done, checker.Pass},
		"busy after another message":       {"m-2", before, "500ms", claimed, "501ms", busy, done, checker.Violated},
		"still busy after that message":    {"m-2", beside, "500ms", claimed, "501ms", busy, busy, checker.Violated},
		"refused beside another message":   {"m-2", beside, "4s", claimed, "4s", refused, claimed, checker.Violated},
		"busy while the owner's lock runs": {"m-1", before, "100ms", done, "101ms", busy, done, checker.Pass},
		"busy by a duplicate's lock":       {"m-1", before, "900ms", done, "901ms", busy, done, checker.Pass},
		"busy while the record ends":       {"m-1", before, "500ms", done, "1.2s", busy, claimed, checker.Pass},
		"error while the record ends":      {"m-1", before, "500ms", done, "1.2s", failed, claimed, checker.Pass},
		"error before the record ends":     {"m-1", before, "500ms", done, "501ms", failed, done, checker.Violated},
		"DONE from a cache":                {"m-1", before, "1.2s", claimed, "1.2s", done, busy, checker.Pass},
		"DONE from a cache for ever":       {"m-1", before, "4s", claimed, "4s", done, busy, checker.Violated},
		"refused beside an undone claim":   {"m-1", beside + " closed=9", "4s", failed + " fault=1", "4s", refused, claimed, checker.Pass},
		"refused beside a refusal":         {"m-1", beside, "4s", refused, "4s", refused, claimed, checker.Violated},
	} {
		h, err := history.Parse(fmt.Sprintf(printed, c.key, c.rivalEnds, c.from, c.rival, c.to, c.answer, c.last))
		if err != nil {
			t.Fatal(err)
		}
		if r := stores.Check(h); r.Verdict != c.want {
			t.Errorf("%s: %s, want %s:\n%s", name, r.Verdict, c.want, r.Explain())
		}
	}
}

// A store may change its token with each Extend. If that reply is lost, the owner is refused, and the message comes again.
func TestOwnerMayLoseTokenWithReplyOfExtend(t *testing.T) {
	const printed = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract no-attempts=yes no-times=yes no-record=yes
capabilities fence extend
fault 1 "reply-lost" worker=1 from=3 to=4
op 1 w1/1 begin "orders" "m-1" now=0s lease=30s call=1 return=2 -> ok claimed token="a"
op 2 w1/1 extend "orders" "m-1" claim=#1 now=1s lease=30s call=3 return=4 %s
op 3 w1/1 complete-claim "orders" "m-1" claim=#1 now=2s call=5 return=6 -> unknown refusal=failed error="claim lost"
end 3
`
	for answer, want := range map[string]checker.Verdict{`closed=4 -> unknown refusal=failed error="EOF" fault=1`: checker.Pass, "-> ok": checker.Violated} {
		h, err := history.Parse(fmt.Sprintf(printed, answer))
		if err != nil {
			t.Fatal(err)
		}
		if r := stores.Check(h); r.Verdict != want {
			t.Errorf("%s: %s, want %s:\n%s", answer, r.Verdict, want, r.Explain())
		}
	}
}

// A store with a lock and a second look takes the lock, finds the result of a late owner, and unlocks. Meanwhile it refuses others.
func TestRivalMayHoldLockUntilItFindsDone(t *testing.T) {
	const printed = `effectonce history 1
store "by hand"
scenario ""
seed 0
epoch 2024-03-01T12:00:00Z
contract clock=server window=1s redelivery=500ms retention=by-itself no-record=yes accepts-missing=yes
capabilities
op 1 w2/2 begin "orders" "m-1" now=0s lease=250ms call=1 return=2 called-at=0s returned-at=1ms -> ok claimed
op 2 w1/1 begin "orders" "m-1" now=0s lease=250ms call=3 return=%d called-at=500ms returned-at=510ms -> ok not-claimed
op 3 w3/3 begin "orders" "m-1" now=0s lease=250ms call=4 return=5 called-at=501ms returned-at=502ms -> ok not-claimed
op 4 w2/2 complete "orders" %q now=0s call=7 return=8 called-at=%s returned-at=520ms -> ok
end 4
`
	for name, c := range map[string]struct {
		rivalReturns           int
		completed, completesAt string
		want                   checker.Verdict
	}{
		"the rival has found DONE":     {9, "m-1", "503ms", checker.Pass},
		"DONE comes after the rival":   {6, "m-1", "511ms", checker.Violated},
		"another message is completed": {9, "m-2", "503ms", checker.Violated},
	} {
		h, err := history.Parse(fmt.Sprintf(printed, c.rivalReturns, c.completed, c.completesAt))
		if err != nil {
			t.Fatal(err)
		}
		if r := stores.Check(h); r.Verdict != c.want {
			t.Errorf("%s: %s, want %s:\n%s", name, r.Verdict, c.want, r.Explain())
		}
	}
}
