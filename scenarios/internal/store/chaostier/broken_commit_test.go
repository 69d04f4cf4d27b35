package chaostier_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

// The client sees the same error in all four cases. The proxy knows whether the server executed the COMMIT, and the history
// says so.
func TestHistoryShowsOutcomeOfBrokenCommit(t *testing.T) {
	testlevel.CI(t, "it injects faults on a real server")
	for _, c := range []struct {
		fault, detail string
		found         int
	}{
		{"reply-lost", "the server got all of it, and answered COMMIT", 1},
		{"half-reply", "the server got all of it, and answered COMMIT", 1},
		{"request-lost", "the server got nothing of it, and ended the connection without an answer", 0},
		{"half-request", "the server got a part of it", 0},
	} {
		t.Run(c.fault, func(t *testing.T) {
			t.Setenv("EFFECTONCE_PLAN", `effectonce plan 1; worker w1 zone=0; key k1 "orders" "m1"; w1 begin k1 lease=30s; `+
				`w1 commit-effect k1 amount=7 fault=`+c.fault+` request=3; end 2`)
			r := testharness.Explore(t, servers.Postgres(t), scenarios.Plans(1))
			h, err := history.Parse(r.History)
			if err != nil {
				t.Fatal(r.Verdict, err)
			}
			o := h.Operations[1]
			if len(h.Faults) != 1 || !strings.HasPrefix(h.Faults[0].Detail, "query: COMMIT on connection ") || !strings.Contains(h.Faults[0].Detail, c.detail) {
				t.Errorf("%+v, want a COMMIT and %q in it", h.Faults, c.detail)
			}
			if o.Answer.Outcome != model.Unknown || o.Closed == 0 || len(h.Effects) != c.found {
				t.Errorf("%s, closed %d, effects %d, want unknown, closed, and %d\n%s", o.Answer.Outcome, o.Closed, len(h.Effects), c.found, h.Print())
			}
		})
	}
}
