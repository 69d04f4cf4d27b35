package activity_test

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
)

func TestSilenceIsBroken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, meter := activity.New(t.Context())
		var mu sync.Mutex
		var lines []string
		say, stop := meter.BreakSilence("shop", func(line string) {
			mu.Lock()
			defer mu.Unlock()
			lines = append(lines, line)
		})
		time.Sleep(8 * time.Second)
		say("a line of its own")
		activity.Of(ctx).Enter("measuring")
		activity.Of(ctx).CountRun()
		done := activity.Of(ctx).Wait("a job is done")
		time.Sleep(10 * time.Second)
		done()
		time.Sleep(10 * time.Second)
		stop()
		time.Sleep(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		want := []string{"a line of its own", "shop: 18s, measuring, runs: 1, waiting for 10s until a job is done", "shop: 27s, measuring, runs: 1"}
		if !slices.Equal(lines, want) {
			t.Errorf("got %q, want %q", lines, want)
		}
	})
}

func TestScenesCountInTheirPhase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, meter := activity.New(t.Context())
		meter.EnterScenes("playing scenes", 2)
		var lines []string
		for range 3 {
			meter.CountScene()
			lines = append(lines, meter.String())
		}
		meter.Enter("playing random plans")
		meter.CountScene()
		lines = append(lines, meter.String())
		const last = "0s, playing scenes, scenes left: 0"
		want := []string{"0s, playing scenes, scenes left: 1", last, last, "0s, playing random plans"}
		if !slices.Equal(lines, want) {
			t.Errorf("got %q, want %q", lines, want)
		}
	})
}

func TestOverlappingStartsCountOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, meter := activity.New(t.Context())
		first := meter.AwaitStart()
		time.Sleep(time.Second)
		second := meter.AwaitStart()
		time.Sleep(time.Second)
		first()
		time.Sleep(time.Second)
		second()
		time.Sleep(time.Second)
		if got := meter.StartTime(); got != 3*time.Second {
			t.Error(got)
		}
	})
}
