package report

import (
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/effectonce/effectonce/checker"
)

const (
	manualFolder = "scenarios/manual"
	// The rows below this heading only send the reader on to another row.
	headingOfPointers = "\n## Messages that only introduce a reason\n"
)

// Remedies has a line for each remedy that applies to a partial, inconclusive or undecided result. Each line begins with indent.
// page is the text of remedies.md in the manual.
func Remedies(r *checker.Report, page, indent string) string {
	if r.Verdict == checker.Violated {
		return ""
	}
	// An inconclusive run has ended early, so its shortfalls are a consequence. If they are the cause, Limit names them.
	messages := r.Limit
	if r.Verdict == checker.Pass {
		messages = ""
		for _, shortfall := range r.Shortfalls {
			messages += shortfall.What + "\n"
		}
	}
	var b strings.Builder
	for _, row := range parseRemedies(page) {
		if quote := row.quoteIn(messages); quote != "" {
			fmt.Fprintf(&b, "%swhat to do about \"%s\": %s\n", indent, quote, plainText(row.advice))
		}
	}
	return b.String()
}

// remedy is one row of the page.
type remedy struct {
	quotes []string // a few words of each message that the row is for
	advice string   // in Markdown
}

// quoteIn returns the first quote that the messages contain, or "".
func (r remedy) quoteIn(messages string) string {
	for _, quote := range r.quotes {
		if strings.Contains(messages, quote) {
			return quote
		}
	}
	return ""
}

// parseRemedies reads rows such as "| `one quote`, `another quote` | The advice. |".
func parseRemedies(page string) (rows []remedy) {
	page = strings.ReplaceAll(page, "\r\n", "\n") // git may check the page out with such line ends
	page, _, _ = strings.Cut(page, headingOfPointers)
	row := regexp.MustCompile("(?m)^\\| `(.+)` \\| (.+) \\|$")
	for _, cells := range row.FindAllStringSubmatch(page, -1) {
		rows = append(rows, remedy{quotes: strings.Split(cells[1], "`, `"), advice: cells[2]})
	}
	return rows
}

// plainText removes the Markdown from an advice. The target of each link follows at the end, as a path in the kit's repository.
func plainText(advice string) string {
	link := regexp.MustCompile(`\[([^\]]+)\]\(([^)]+)\)`)
	text := link.ReplaceAllString(advice, "$1")
	for _, parts := range link.FindAllStringSubmatch(advice, -1) {
		text += " See " + path.Join(manualFolder, parts[2])
	}
	return strings.ReplaceAll(text, "`", "")
}
