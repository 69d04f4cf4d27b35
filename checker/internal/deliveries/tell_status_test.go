package deliveries_test

import (
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model/deliverylog"
)

func TestStoredLogTellsTheStatus(t *testing.T) {
	for step, want := range map[string]string{
		`acknowledged status=200`:                         "answered 200",
		`acknowledged status=409`:                         "answered 409, which acknowledges",
		`error status=500 "status 500: "`:                 "answered 500",
		`error status=500 "status 500: no such table"`:    "answered 500: no such table",
		`error status=200 "status 200: retry"`:            "answered 200, which does not acknowledge: retry",
		`error status=200 "audit failed"`:                 "answered 200, but the handler returns an error: audit failed",
		`error status=502 "status 502: no response: EOF"`: "gave no response: EOF",
		`acknowledged`:                                    "returns nil: acknowledged",
		`error "status 500: no such table"`:               "returns an error: status 500: no such table",
	} {
		l, err := deliverylog.Parse(lostAfter(t, step).Print())
		if err != nil {
			t.Fatal(err)
		}
		if got := checker.TellDeliveries(l)[1].Text; got != want {
			t.Errorf("%s: %q, want %q", step, got, want)
		}
	}
}
