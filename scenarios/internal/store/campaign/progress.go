package campaign

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/goexit"
)

// progress counts what a run has done so far.
type progress struct {
	store                                string
	started                              time.Time
	plans, faults, takeovers, violations atomic.Int64
}

const progressEvery = 10 * time.Second

func (p *progress) count(j *checker.Judgement) {
	p.plans.Add(1)
	p.faults.Add(int64(j.Counts.Faults))
	p.takeovers.Add(int64(j.Counts.Takeovers))
	if j.Verdict == checker.Violated {
		p.violations.Add(1)
	}
}

func (p *progress) line(total time.Duration) string {
	return fmt.Sprintf("%s: %v of %v: %d plans, %d faults, %d takeovers, %d violations", p.store,
		time.Since(p.started).Round(time.Second), total, p.plans.Load(), p.faults.Load(), p.takeovers.Load(), p.violations.Load())
}

// report tells say from time to time how far a long run has come, until stop is called.
func (p *progress) report(ctx context.Context, total time.Duration, say func(string)) (stop func()) {
	if total == 0 || say == nil {
		return func() {}
	}
	over, stopped := make(chan struct{}), make(chan struct{})
	go goexit.Run(ctx, func() error {
		tick := time.NewTicker(progressEvery)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				say(p.line(total))
			case <-over:
				say(p.line(total))
				return nil
			}
		}
	}, func(error) { close(stopped) })
	return func() { close(over); <-stopped }
}
