package playscenes

import (
	"context"
	"fmt"
	"time"

	"github.com/effectonce/effectonce/model/deliverylog"
)

// A first run waits for a failed job only about as long as a clean job may take. But a right queue may look for retries at longer,
// random intervals. Its plans then time out by chance, and look like those of a queue with a rare loss.

// JobWait is how a plan has waited for a job that had met a fault. It is zero for each other plan.
type JobWait struct {
	Lasted      time.Duration // in real time, after the data was aged
	WasCutShort bool          // the job was called overdue without the time for a slow sweeper
}

// longWaitRuns are enough to see a late job nine times in ten, if the plan has one in every fifth run.
const longWaitRuns = 11

// playWithLongWait repeats the plan until its job needs more time than the first run gave it, or the plan fails again.
func (c *confirmation) playWithLongWait(ctx context.Context) (result, error) {
	s, scene := c.series, c.first.Scene
	scene.Control = WaitsLong
	for range longWaitRuns {
		control, err := s.PlayAlone(ctx, scene, NoShortcuts)
		if err != nil {
			return notRun, err
		}
		s.keepWithdrawn(control)
		switch {
		case control.IsProof():
			control.Scene = c.first.Scene
			c.replay = control
			return failed, nil
		case !control.passed(), control.Log.Has(deliverylog.JobOverdue): // an accepted loss shows no late job either
			return timedOut, nil
		case control.JobWait.Lasted > c.first.JobWait.Lasted:
			gap := fmt.Sprintf("one run of %q, which ended before its job was done; a later run has shown that this job can need more time", scene.Title)
			s.report.Gaps = AppendNew(s.report.Gaps, gap)
			return wasLate, nil
		}
	}
	return passed, nil
}
