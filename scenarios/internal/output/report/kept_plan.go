package report

import (
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/output/keptplan"
)

// Keep writes a failing plan to the testdata of the package under test. It returns the line of the failure that names the file,
// or says why there is none. A test never fails because its plan cannot be kept.
func Keep(r *checker.Report, c *config.Config) string {
	const indent, ifMistake = "             ", "If the test was wrong, delete the file."
	switch {
	case r.Kept != "":
		return keptLine(r.Kept + "\n" + indent + "An earlier run has saved them. " + ifMistake)
	case r.Verdict != checker.Violated || r.Plan == "":
		return ""
	case len(r.Findings) > 0 && r.Findings[0].Lines != nil && !offersCell(r):
		return keptLine("no, because the test may accept this finding")
	case neverFailedAgain(r):
		return keptLine("no, because they did not fail again")
	case c.NotKept != "":
		return keptLine("no, because " + c.NotKept)
	}
	showed, _, _ := strings.Cut(r.Explain(), "\n")
	path, err := keptplan.Write(c.Test, r.Reasons[0].Invariant, r.Plan, showed)
	if err != nil {
		return keptLine("no, because the file cannot be written: " + err.Error())
	}
	r.Kept = path
	return keptLine(path + "\n" + indent + "Each run now begins with them. " + ifMistake)
}

// offersCell reports whether the failure's line is a cell. Most bugs have one, too, so their plans are worth keeping.
func offersCell(r *checker.Report) bool { return r.OfHandler() && r.Findings[0].Needs == "" }

func keptLine(text string) string { return "saved steps: " + text + "\n" }
