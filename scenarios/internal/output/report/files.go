// Package report writes what a person reads after a run: the text of a failure, the summary of a pass, and the files.
package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/effectonce/effectonce/adapters/testrun"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/page"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/runfolder"
)

// The files of a run.
const (
	planFile    = "plan.txt"
	historyFile = "history.txt"
	outputFile  = "output.txt"         // of real processes
	hashesFile  = "distinct-plans.bin" // of a shard
	reportFile  = "report.json"
	pageFile    = "report.html"

	commandsFile = "commands.txt" // only if a test has found a violation
	scriptFile   = "again.sh"     // only if a test has a plan to run again
)

// Begin makes the folder of a run. name is the test, or the store of a run without a test. The report in the folder says
// that the run did not end, until [Write] replaces it. Without Out the folder is a temporary one in parent. Where there can
// be none, the run does without.
func Begin(c *config.Config, store, name, parent string) error {
	var f *runfolder.Folder
	var err error
	if c.Out != "" {
		f, err = runfolder.Create(c.Out, c.Package, name)
	} else {
		f, err = runfolder.CreateTemporary(parent, c.Package, name)
	}
	switch {
	case err != nil && c.Out == "":
		return nil
	case err != nil:
		return err
	}
	c.Started = time.Now()
	r := notEnded(c, store, f)
	if err := errors.Join(f.Lock(), write(&r, c, f)); err != nil {
		return errors.Join(err, f.End(false))
	}
	if c.Out != "" {
		if err := testrun.RecordRun(c.Out, c.Package, name, f.Path); err != nil {
			return errors.Join(fmt.Errorf("scenarios: %w", err), f.End(false))
		}
	}
	c.Folder = f
	return nil
}

// notEnded is the report of a run whose process died.
func notEnded(c *config.Config, store string, f *runfolder.Folder) checker.Report {
	return checker.Report{
		Schema: checker.Schema, Store: store, Seed: c.Seed, Verdict: checker.Inconclusive,
		Limit: "the run did not end: its process died, or it still runs. Once a plan has begun, the last ones are in running-plan-*.txt beside this report. " +
			runAgain(c, filepath.Join(f.Path, runfolder.FirstPlanFile)),
	}
}

// runAgain says how to run the plan in a file.
func runAgain(c *config.Config, file string) string {
	if c.Test == "" {
		return "To run one again, set EFFECTONCE_PLAN to its file."
	}
	return "Run one again: " + shellCommand(c, "EFFECTONCE_PLAN="+shellWord(file)+" ")
}

// Write leaves the report, its plan and its history in the run's folder. A run may write more than once: a violation
// has to be there also if the process dies while the plan shrinks.
func Write(r *checker.Report, c *config.Config) error {
	if c.Folder == nil {
		return nil
	}
	return write(r, c, c.Folder)
}

func write(r *checker.Report, c *config.Config, f *runfolder.Folder) error {
	r.Test, r.Package, r.Files = c.Test, c.Package, []string{filepath.Join(f.Path, reportFile)}
	r.Shard, r.Commit, r.Seconds = c.Shard.String(), c.Commit, time.Since(c.Started).Seconds()
	r.Kit, r.Conditions = kitVersion(), conditions(c)
	for file, text := range map[string]string{planFile: r.Plan, historyFile: r.History, outputFile: r.Output, hashesFile: checker.PrintHashes(r.PlanHashes)} {
		if text == "" {
			continue
		}
		if err := f.Write(file, []byte(text)); err != nil {
			return err
		}
		r.Files = append(r.Files, filepath.Join(f.Path, file))
	}
	r.RunAgain = replayCommand(r, c)
	if variables, hasPlan := variablesOfPlan(r, c); hasPlan && c.Test != "" {
		if err := f.Write(scriptFile, []byte(shellScript(c, variables))); err != nil {
			return err
		}
		r.Files = append(r.Files, filepath.Join(f.Path, scriptFile))
	}
	if c.Test != "" && r.Verdict == checker.Violated {
		if err := f.Write(commandsFile, []byte(moreCommands(r, c))); err != nil {
			return err
		}
		r.Files = append(r.Files, filepath.Join(f.Path, commandsFile))
	}
	return errors.Join(writePage(r, f), writeReport(r, f))
}

func writeReport(r *checker.Report, f *runfolder.Folder) error {
	slices.Sort(r.Files)
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("scenarios: write the report: %w", err)
	}
	return f.Write(reportFile, append(text, '\n'))
}

func writePage(r *checker.Report, f *runfolder.Folder) error {
	text, err := page.HTML(r)
	if err != nil {
		return fmt.Errorf("scenarios: write %s: %w", pageFile, err)
	}
	if err := f.Write(pageFile, text); err != nil {
		return err
	}
	r.Files = append(r.Files, filepath.Join(f.Path, pageFile))
	return nil
}

// End writes the last report of a run. A run that ended with an error leaves one, too, so that no gate takes it for a run
// that never was; a violation that was found before counts more. A temporary folder stays only if keepFailed is set and
// the run failed, or passed with a violation in doubt.
func End(r *checker.Report, store string, failed error, c *config.Config, keepFailed bool) error {
	if c.Folder == nil {
		return nil
	}
	last := r
	if failed != nil && r.Verdict != checker.Violated {
		last = &checker.Report{Schema: checker.Schema, Store: store, Seed: c.Seed, Verdict: checker.Inconclusive, Limit: "the run ended with an error: " + failed.Error()}
		last.Scenario, last.Counts, last.HandWritten, last.Observed = r.Scenario, r.Counts, r.HandWritten, r.Observed
		last.Withdrawn = r.Withdrawn
	}
	err := write(last, c, c.Folder)
	for _, file := range []string{planFile, historyFile, outputFile, commandsFile, scriptFile} {
		if path := filepath.Join(c.Folder.Path, file); err == nil && !slices.Contains(last.Files, path) {
			_ = os.Remove(path) // it is of a violation that was taken back, and the gate would judge it
		}
	}
	isPlainPass := r.Verdict == checker.Pass && stepsInDoubt(r) == ""
	if c.Out == "" && (!keepFailed || isPlainPass || r.Verdict == "") {
		r.Files = nil
		return errors.Join(err, c.Folder.End(false))
	}
	return errors.Join(err, c.Folder.End(true))
}
