package report

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// maxPastedPlan is the longest plan that a command contains. A shell takes words of up to 128 KiB, but nobody reads that.
const maxPastedPlan = 32 << 10

// replayCommand is the shell command that runs the plan of a report again, also on another machine. It is empty if the report has
// no plan.
func replayCommand(r *checker.Report, c *config.Config) string {
	variables, hasPlan := variablesOfPlan(r, c)
	if !hasPlan {
		return ""
	}
	return shellCommand(c, variables)
}

// shortCommand names the script in the run's folder. The reader of a CI log lacks that file, and gets the whole command.
func shortCommand(r *checker.Report, c *config.Config) string {
	if path := fileOf(r, scriptFile); path != "" && !config.InCI() {
		return "sh " + shellWord(path)
	}
	return replayCommand(r, c)
}

func variablesOfPlan(r *checker.Report, c *config.Config) (variables string, hasPlan bool) {
	p, err := plan.Parse(r.Plan)
	if err != nil {
		return "", false
	}
	text := "'" + p.OneLine() + "'"
	if path := fileOf(r, planFile); len(text) > maxPastedPlan && path != "" {
		text = shellWord(path)
	}
	return c.WorkersVariable(p.Tier) + "EFFECTONCE_PLAN=" + text + " ", true
}

// fileOf returns the path of one of the report's files. It is empty if the run has not written it.
func fileOf(r *checker.Report, name string) string {
	for _, path := range r.Files {
		if filepath.Base(path) == name {
			return path
		}
	}
	return ""
}

// moreCommands is the text of a file with all commands that repeat something of a run.
func moreCommands(r *checker.Report, c *config.Config) string {
	var b strings.Builder
	b.WriteString("Paste a command into a shell, in any folder of the module. Its exit status is 0 only if the test ran and passed: go test alone also exits with 0 if no test ran.\n")
	if command := replayCommand(r, c); command != "" {
		fmt.Fprintf(&b, "\nThe plan that failed.\nrun again: %s\n", command)
	}
	if c.Plan == "" && c.History == "" {
		variables := c.WorkersVariable(plan.Concurrent) + fmt.Sprintf("EFFECTONCE_SEED=%d ", r.Seed)
		fmt.Fprintf(&b, "\nThe whole test, with the same random plans.\nsame seed: %s\n", shellCommand(c, variables+variablesOfRun()))
	}
	if path := fileOf(r, historyFile); path != "" {
		fmt.Fprintf(&b, "\nThe checker alone, with the recorded history. Nothing runs.\njudge again: %s\n", shellCommand(c, "EFFECTONCE_HISTORY="+shellWord(path)+" "))
	}
	return b.String() + noteOwnFlags()
}

// noteOwnFlags names the flags of the test itself, which no command repeats.
func noteOwnFlags() string {
	flags := ownFlags()
	if len(flags) == 0 {
		return ""
	}
	return fmt.Sprintf("             (this run had the test's own flags %s; add them after %s, or before the first |)\n", strings.Join(flags, " "), scriptFile)
}
