package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

// A remark explains a result that may surprise. It never changes the exit code.

// runTimeLayout begins the name of a run's folder, in UTC. Unlike the time of a file, the name survives an upload.
const runTimeLayout = "20060102-150405"

// remarkOnOldFailure says if the test of a failed report has passed since. That happens if a folder serves several runs.
func (r *result) remarkOnOldFailure(w *row) []string {
	if w.outcome == pass {
		return nil
	}
	for i := range r.rows {
		other := &r.rows[i]
		isSameTest := testOf(&other.report) == testOf(&w.report) && other.report.Shard == w.report.Shard
		testPassesNow := w.report.Verdict != checker.Pass && other.report.Verdict == checker.Pass
		isBetter := testPassesNow || other.outcome == pass
		if isSameTest && isBetter && w.isOlderThan(other) {
			return []string{"a failed report is older than a pass of the same test. It still counts, because a bug may show only in some runs. " +
				"After a fix, run the tests with a new folder in `EFFECTONCE_OUT`."}
		}
	}
	return nil
}

// isOlderThan is false if a report does not tell when it ran.
func (w *row) isOlderThan(other *row) bool {
	started := w.startTime()
	otherStarted := other.startTime()
	if started.IsZero() || otherStarted.IsZero() {
		return false
	}
	if !started.Equal(otherStarted) {
		return started.Before(otherStarted)
	}
	// The names have whole seconds, so the files break a tie.
	file, err := os.Stat(w.path)
	otherFile, otherErr := os.Stat(other.path)
	return err == nil && otherErr == nil && file.ModTime().Before(otherFile.ModTime())
}

// startTime reads the name of the report's folder, or that of the folder which the run wrote. It is zero for a report of the first
// release, whose folders have no time.
func (w *row) startTime() time.Time {
	for _, file := range slices.Concat([]string{w.path}, w.report.Files) {
		folder := filepath.Base(filepath.Dir(file))
		prefix := folder[:min(len(folder), len(runTimeLayout))]
		if started, err := time.Parse(runTimeLayout, prefix); err == nil {
			return started
		}
	}
	return time.Time{}
}

// remarksOnPromises names the promised invariants that this report has not checked, and that cannot fail it either.
func (p *policy) remarksOnPromises(r *checker.Report) (remarks []string) {
	for _, invariant := range model.Invariants() {
		name := string(invariant.ID)
		if !slices.Contains(p.promised, name) {
			continue
		}
		var reason string
		switch {
		case reasonsAgainst(invariant.ID, r) != nil:
			continue // the rule has failed the report
		case isExempt(invariant.ID, r):
			reason = "a relay is exempt: it may publish an event again under the same id"
		case r.OfHandler() && slices.Contains(r.Checked(), invariant.ID):
			continue // the promise is kept
		case r.OfHandler():
			reason = "the report does not show that this test checks the invariant"
		case invariant.Kinds == nil && r.Scenario != "": // a run that died does not say what it tested
			reason = "no test of a store checks that invariant"
		default:
			continue
		}
		remarks = append(remarks, fmt.Sprintf("`-promised %s` cannot apply, because %s.", name, reason))
	}
	return remarks
}
