package campaign

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
)

// progress counts what a run has done so far.
type progress struct {
	store                                string
	started                              time.Time
	plans, faults, takeovers, violations atomic.Int64
	races                                atomic.Int64           // schedules of the search, or overlaps in lockstep
	phase                                atomic.Pointer[string] // nil: no phase is running
}

const progressInterval = 9 * time.Second

func (p *progress) enter(name phaseName, left int) {
	p.phase.Store(new(fmt.Sprintf("now: %s, phases left: %d", name, left)))
}

func (p *progress) count(j *checker.Judgement) {
	p.plans.Add(1)
	p.faults.Add(int64(j.Counts.Faults))
	p.takeovers.Add(int64(j.Counts.Takeovers))
	if j.Verdict == checker.Violated {
		p.violations.Add(1)
	}
}

func (p *progress) line(total time.Duration) string {
	elapsed := time.Since(p.started).Round(time.Second).String()
	if total > 0 {
		elapsed += " of " + total.String()
	}
	line := fmt.Sprintf("%s: %s: %d plans, %d faults, %d takeovers, %d violations", p.store,
		elapsed, p.plans.Load(), p.faults.Load(), p.takeovers.Load(), p.violations.Load())
	if total == 0 {
		line += fmt.Sprintf(", %d races", p.races.Load())
	}
	if phase := p.phase.Load(); phase != nil {
		line += "; " + *phase
	}
	return line
}

// report prints the progress of a long or verbose run until stop is called. total is the duration of a long run, or 0.
func (p *progress) report(ctx context.Context, c *config.Config, total time.Duration) (stop func()) {
	say := c.Progress
	isWanted := total != 0 || c.Verbose
	if !isWanted || say == nil {
		return func() {}
	}
	over, stopped := make(chan struct{}), make(chan struct{})
	go goexit.Run(ctx, func() error {
		tick := time.NewTicker(progressInterval)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				say(p.line(total))
			case <-over:
				if total > 0 {
					say(p.line(total))
				}
				return nil
			}
		}
	}, func(error) { close(stopped) })
	return func() {
		close(over)
		<-stopped
	}
}
