package address_test

import (
	"context"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/address"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

func TestSettingsAreListedAsNotChecked(t *testing.T) {
	r, _, err := interference.Run(t.Context(), func(ctx context.Context) (checker.Report, error) {
		address.ReportSettings(ctx, nil)
		address.ReportSettings(ctx, map[string]string{"timezone": "UTC", "search_path": "shop"})
		return checker.Report{Verdict: checker.Pass}, nil
	})
	if err != nil || len(r.Gaps) != 1 || !strings.Contains(r.Gaps[0], "(search_path, timezone)") {
		t.Errorf("%q, %v", r.Gaps, err)
	}
}
