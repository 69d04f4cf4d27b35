package redistest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

func TestPassSaysThatRecordOutlastsItsTTL(t *testing.T) {
	testlevel.CI(t, "it runs tests of stores")
	const stated = 10 * time.Hour
	for kept, want := range map[time.Duration]string{11 * time.Hour: "", 28 * time.Hour: "still refused 25h after its completion"} {
		h := redistest.Database(t).Store(func(r *redis.Client) scenarios.Store {
			return scenarios.Marker{TTL: stated, Mark: func(ctx context.Context, c scenarios.Call) (bool, error) {
				return r.SetNX(ctx, c.Key(), "seen", kept).Result()
			}}
		})
		r := testharness.Explore(t, h, scenarios.Only(scenarios.Handwritten), scenarios.Accept(scenarios.CrashBlocksMessage, "it is a marker"))
		lines := fmt.Sprint(r.Observed)
		if r.Verdict != checker.Pass || !strings.Contains(lines, want) || strings.Contains(lines, "still refused") != (want != "") {
			t.Errorf("kept for %v: %s, %s", kept, r.Verdict, lines)
		}
	}
}
