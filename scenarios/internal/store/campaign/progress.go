package campaign

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
)

// progress is what the progress line has beside the counts of the report.
type progress struct {
	violations int
	races      int    // schedules of the search, or overlaps in lockstep
	phase      string // empty: none is running
}

const progressInterval = 9 * time.Second

func (t *Totals) showPhase(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.phase = text
}

// showProgress prints the progress of a long or verbose run until stop is called. duration is that of a long run, or 0.
func (g *Campaign) showProgress(ctx context.Context, t *Totals, duration time.Duration) (stop func()) {
	return every(ctx, progressInterval, func() {
		if duration > 0 || g.Config.Verbose {
			g.say(g.progressLine(t, duration))
		}
	})
}

func (g *Campaign) progressLine(t *Totals, duration time.Duration) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	elapsed := time.Since(g.runStarted).Round(time.Second)
	c, violations := t.soFar.Counts, g.earlierFindings+t.progress.violations
	counts := fmt.Sprintf("%d calls, %d faults, %d violations", c.Operations, c.Faults, violations)
	if duration > 0 {
		return fmt.Sprintf("%v of %v: %s%s", elapsed, duration, counts, t.progress.phase)
	}
	return fmt.Sprintf("%v: %s, %d races%s", elapsed, counts, t.progress.races, t.progress.phase)
}

// every calls do at an interval. No call runs after stop has returned.
func every(ctx context.Context, interval time.Duration, do func()) (stop func()) {
	over, stopped := make(chan struct{}), make(chan struct{})
	go goexit.Run(ctx, func() error {
		tick := time.Tick(interval)
		for {
			select {
			case <-tick:
				do()
			case <-over:
				return nil
			}
		}
	}, func(error) { close(stopped) })
	return func() {
		close(over)
		<-stopped
	}
}
