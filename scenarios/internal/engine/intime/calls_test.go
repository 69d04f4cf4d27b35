package intime

import (
	"testing"
	"time"
)

func TestCallOutlastsOnlyWantedRecord(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		later Call
		want  bool
	}{
		"within the lease":              {Call{Ended: 400 * ms}, false},
		"within the error of the clock": {Call{Ended: 495 * ms}, true},
		"after the lease":               {Call{Ended: 600 * ms}, true},
		"after the lease, as planned":   {Call{Planned: 550 * ms, Ended: 600 * ms}, false},
		"after the window":              {Call{Planned: 550 * ms, Ended: 3 * time.Second}, true},
	} {
		calls := Calls{{Lease: 500 * ms}, c.later}
		if got := calls.OutlastRecord(2*time.Second, 10*ms); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestLeaseEndsWithItsClaim(t *testing.T) {
	const lease = time.Second
	for completer, wantsLate := range map[int]bool{1: false, 2: true} {
		calls := Calls{{Worker: 1, Lease: lease}, {Worker: completer, EndsClaim: true}, {Worker: 2, Ended: 2 * lease}}
		if got := calls.OutlastRecord(time.Hour, 0); got != wantsLate {
			t.Errorf("after a completion by w%d: got %t", completer, got)
		}
	}
}

func TestOnlyRivalMayBlock(t *testing.T) {
	const lease = time.Second
	claim := Call{Worker: 1, Lease: lease}
	for name, c := range map[string]struct {
		calls Calls
		want  bool
	}{
		"a rival polls":              {Calls{claim, {Worker: 2, Ended: lease}}, true},
		"the owner claims again":     {Calls{claim, {Worker: 1, Ended: lease}}, true},
		"a call waits for a mutex":   {Calls{{Worker: 1}, {Worker: 2, Overlaps: true}}, true},
		"the completion is slow":     {Calls{claim, {Worker: 2}, {Worker: 1, EndsClaim: true, Ended: lease}}, false},
		"a claim after DONE is slow": {Calls{claim, {Worker: 1, EndsClaim: true}, {Worker: 2, Ended: lease}}, false},
		"a takeover is slow":         {Calls{claim, {Worker: 2, Began: lease, Ended: 2 * lease}}, false},
	} {
		if got := c.calls.MayHaveBlocked(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
