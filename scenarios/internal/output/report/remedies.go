package report

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// Remedies has a line for each remedy of a partial result that its sentences do not name themselves. Each line begins with indent.
func Remedies(r *checker.Report, c *config.Config, indent string) string {
	var lines []string
	for _, s := range shownShortfalls(r) {
		remedy := note.Remedy(r.KindOf(s))
		if r.KindOf(s) == checker.WorkMissing {
			remedy = remedyForMissingWork(r, c)
		}
		if line := indent + "what to do: " + remedy + "\n"; remedy != "" && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "")
}

// shownShortfalls returns those that the text of the result has.
func shownShortfalls(r *checker.Report) []checker.Shortfall {
	switch {
	case note.Texts(r, note.Demanded) != nil:
		return r.Shortfalls
	case r.Verdict == checker.Pass && len(r.Shortfalls) > 0:
		return []checker.Shortfall{mainShortfall(r)}
	}
	return nil // the run has ended early, so its shortfalls are only a consequence
}

// remedyForMissingWork names only the settings that this test lacks.
func remedyForMissingWork(r *checker.Report, c *config.Config) string {
	const complete = "with the option scenarios.Complete(), which takes the time that the work needs"
	const whole = "without Only, Without and Classes"
	switch {
	case note.Texts(r, note.Deadline) != nil:
		return "" // the cause names it
	case c.Shard.Of > 0:
		return "Let the gate add up all shards."
	case !c.Complete && c.CutsWork():
		return "Run the test " + complete + ", and " + whole + "."
	case !c.Complete:
		return "Run the test " + complete + "."
	case c.CutsWork():
		return "Run the test " + whole + "."
	}
	return "More time would not help. Look in report.html for the calls or keys that your code refuses."
}
