package report_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/output/report"
)

func TestPlanThatPassesAgainIsNotKept(t *testing.T) {
	t.Chdir(t.TempDir())
	r := testharness.Explore(t, testharness.Broken(flawed.ClaimsAlways))
	for replay, reproduces := range map[string]bool{"0 of 5": false, "1 of 40": true} {
		r.Replay, r.Kept = replay, ""
		c := &config.Config{Test: t.Name()}
		text := report.Failure(&r, c, report.Keep(&r, c))
		if (r.Kept != "") != reproduces || strings.Contains(text, "does not reproduce") == reproduces {
			t.Errorf("kept in %q:\n%s", r.Kept, text)
		}
	}
}
