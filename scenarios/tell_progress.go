package scenarios

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
)

// tellProgress keeps a verbose or long run from being silent, until stop is called. The tiers of a store tell of a long run themselves.
func tellProgress(meter *activity.Meter, h *Harness, c *config.Config) (stop func()) {
	isLong := tierOf(h) != "" && (c.LongRun() > 0 || c.Complete)
	wantsProgress := c.Verbose || isLong
	if c.Progress == nil || !wantsProgress {
		return func() {}
	}
	c.Progress, stop = meter.BreakSilence(h.Name, c.Progress)
	return stop
}

// announcing prints a finding of a verbose run as soon as it is confirmed, because shrinking and repeating it can take minutes.
func announcing(name string, c *config.Config, found func(checker.Report)) func(checker.Report) {
	return func(r checker.Report) {
		isNewViolation := len(r.Reasons) > 0 && r.Findings == nil // a report with findings repeats one that was printed
		if c.Verbose && c.Progress != nil && isNewViolation {
			c.Progress(fmt.Sprintf("%s: found %s: %s", name, r.Reasons[0].Wrong, r.Reasons[0].Sentence))
		}
		found(r)
	}
}

const noticeableWait = 5 * time.Second

// addProgress notes the starts and a long wait in the report. If the deadline has ended the run, the error says how far it had come, and
// what has taken the time.
func addProgress(ctx context.Context, meter *activity.Meter, r *checker.Report, err error) error {
	if n := meter.Starts(); n > 0 {
		r.Observed = append(r.Observed, fmt.Sprint("process starts: ", n))
	}
	if took, until := meter.LongestWait(); took >= noticeableWait {
		r.Observed = append(r.Observed, fmt.Sprintf("longest wait: %v, until %s", took.Round(time.Second), until))
	}
	if err == nil || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return err
	}
	var soFar strings.Builder
	if len(r.Table) > 0 && r.Verdict != checker.Violated { // a failure has its table anyway
		soFar.WriteString("\nThe table so far:\n  " + strings.Join(r.Table.Lines(), "\n  "))
	}
	if phases := meter.LongPhases(); len(phases) > 0 {
		soFar.WriteString("\nThe time went into " + strings.Join(phases, ", ") + ".")
	}
	return fmt.Errorf("the deadline ended the run (%s), so raise go test's -timeout: %w%s", meter, err, soFar.String())
}
