package playscenes

import "context"

// A first run waits for a failed job only as long as a clean job may take. But a right queue may look for retries at longer, random
// intervals. Its plans then time out by chance, and look like those of a queue with a rare loss.

// JobWait says how the wait for a job that had met a fault has ended.
type JobWait int

const (
	// JobUnremarkable is for each other plan, such as one without jobs.
	JobUnremarkable JobWait = iota
	// JobCutShort says that the job was called overdue without the time for a slow sweeper.
	JobCutShort
	// JobLate says that the job was done, but only after the short wait would have ended.
	JobLate
)

// longWaitRuns are enough to see a late job nine times in ten, if the plan has one in every fifth run.
const longWaitRuns = 11

// playWithLongWait repeats the plan until its job is seen to be late, or is lost although it had all the time that the test allows.
func (c *confirmation) playWithLongWait(ctx context.Context, allowed Shortcuts) (result, error) {
	scene := c.first.Scene
	scene.Control = WaitsLong
	for range longWaitRuns {
		control, err := c.series.PlayAlone(ctx, scene, allowed)
		if err != nil {
			return broken, ctx.Err() // a shortcut may be the cause
		}
		c.series.keepWithdrawn(control)
		if !control.passed() {
			return failed, nil
		}
		if control.JobWait == JobLate {
			return wasLate, nil
		}
	}
	return passed, nil
}
