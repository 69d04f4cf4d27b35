package report

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// FailingShortfalls returns those that keep a test from passing. An open question always does. Missing work does so only if the
// test demands all of it.
func FailingShortfalls(r *checker.Report, c *config.Config) []checker.Shortfall {
	if c.AllowsPartial {
		return nil
	}
	if c.Plan != "" {
		return questionsOfReplay(r)
	}
	demandsAllWork := c.Complete && c.Shard.Of == 0 // the gate judges the sum of the shards
	return slices.DeleteFunc(slices.Clone(r.Shortfalls), func(s checker.Shortfall) bool {
		return !demandsAllWork && note.IsMissingWork(r.KindOf(s))
	})
}

// questionsOfReplay returns no missing work, because a replay is about one plan.
func questionsOfReplay(r *checker.Report) (questions []checker.Shortfall) {
	if !r.OfHandler() || r.Verdict == checker.Violated {
		return nil
	}
	for _, doubt := range r.Doubts {
		questions = append(questions, checker.Shortfall{What: doubt})
	}
	return questions
}

// Remedies has a line for each remedy of a partial result that its sentences do not name themselves. Each line begins with indent.
func Remedies(r *checker.Report, c *config.Config, indent string) string {
	var lines []string
	for _, s := range shownShortfalls(r, c) {
		remedy := note.Remedy(r.KindOf(s))
		if r.KindOf(s) == checker.WorkMissing {
			remedy = remedyForMissingWork(r, c)
		}
		if line := indent + "what to do: " + remedy + "\n"; remedy != "" && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	namesLine := func(s checker.Shortfall) bool { return note.NamesLine(r.KindOf(s)) }
	if note.Texts(r, note.Demanded) != nil && !slices.ContainsFunc(r.Shortfalls, namesLine) {
		lines = append(lines, indent+lastResort)
	}
	return strings.Join(lines, "")
}

const lastResort = "last resort: scenarios.AllowPartial() lets the test pass as partial.\n"

// shownShortfalls returns those that the text of the result has.
func shownShortfalls(r *checker.Report, c *config.Config) []checker.Shortfall {
	switch {
	case note.Texts(r, note.Demanded) != nil:
		return FailingShortfalls(r, c)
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
