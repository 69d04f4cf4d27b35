package plan_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func TestLongLineIsNotEchoed(t *testing.T) {
	long := strings.Repeat("x", 100_000)
	_, ofPlan := plan.Parse(plan.Header + "\n" + long + "\nend 1\n")
	_, ofHistory := history.Parse("effectonce history 1\n" + long + "\nend 1\n")
	_, ofLog := deliverylog.Parse("effectonce deliveries 1\n" + long + "\nend 1\n")
	for _, err := range []error{ofPlan, ofHistory, ofLog} {
		if text := err.Error(); len(text) > 2000 || !strings.Contains(text, "line 2") {
			t.Errorf("the error has %d bytes: %.100s", len(text), text)
		}
	}
}
