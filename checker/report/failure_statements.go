package report

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/effectonce/effectonce/checker/internal/wording"
)

// Statement is one request of a store's call with its reply, or something that happened to the request. Values are masked.
type Statement struct {
	Operation int    `json:"operation"`
	Worker    int    `json:"worker"`
	Text      string `json:"text"`
	// Source is the line of the user's code that has sent it, as in [Reason].
	Source string `json:"source,omitempty"`
	// IsEvidence says that the verdict rests on this statement: the wrong call has sent it. Statements that only begin or end a
	// transaction are left out.
	IsEvidence bool `json:"evidence,omitempty"`
}

// The text of a failure shows the last statements, and both ends of a long one. The page has everything.
const (
	maxStatementsShown = 40
	shownOfStatement   = 100
)

// longestInRow is the longest statement that fits beside its call.
const longestInRow = 60

// statementsForRows returns each call's statement with its line. It returns nil if the statements need a list of their own,
// because one is long, a call has several, or the server got them in another order.
func (r *Reason) statementsForRows() map[int]string {
	if len(r.Statements) == 0 {
		return nil
	}
	rows := map[int]string{}
	previous := 0
	for _, s := range r.Statements {
		if s.Operation <= previous || len(s.Text) > longestInRow {
			return nil
		}
		previous = s.Operation
		rows[s.Operation] = s.withSource(sourceWidth(r.Statements))
	}
	return rows
}

func (r *Reason) writeStatements(b *strings.Builder) {
	if len(r.Statements) == 0 {
		return
	}
	b.WriteString("\n   statements, in the server's order:\n")
	earlier := max(0, len(r.Statements)-maxStatementsShown)
	if earlier > 0 {
		fmt.Fprintf(b, "   ... %d earlier ones are in report.html\n", earlier)
	}
	shown := r.Statements[earlier:]
	width := sourceWidth(shown)
	for _, s := range shown {
		mark := ""
		if s.IsEvidence {
			mark = wording.EvidenceMark
		}
		fmt.Fprintf(b, "%-3s#%d  w%d  %s\n", mark, s.Operation, s.Worker, s.withSource(width))
	}
}

// sourceWidth is the width of the column that has the lines of code.
func sourceWidth(statements []Statement) (width int) {
	for _, s := range statements {
		if s.Source != "" {
			width = max(width, utf8.RuneCountInString(wording.ShortSource(s.Source))+2)
		}
	}
	return width
}

func (s Statement) withSource(width int) string {
	text := strings.Map(printableRune, wording.ShortTo(s.Text, shownOfStatement))
	return fmt.Sprintf("%-*s%s", width, wording.ShortSource(s.Source), text)
}

func printableRune(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return unicode.ReplacementChar
}
