package checker

import (
	"fmt"
	"strings"
	"unicode"
)

// Statement is one request of a store's call with its reply, or something that happened to the request. Values are masked.
type Statement struct {
	Operation int    `json:"operation"`
	Worker    int    `json:"worker"`
	Text      string `json:"text"`
}

// The text of a failure shows the last statements, and both ends of a long one. The page has everything.
const (
	maxStatementsShown = 40
	shownOfStatement   = 100
)

func (r *Reason) writeStatements(b *strings.Builder) {
	if len(r.Statements) == 0 {
		return
	}
	b.WriteString("\n   statements, in the server's order:\n")
	earlier := max(0, len(r.Statements)-maxStatementsShown)
	if earlier > 0 {
		fmt.Fprintf(b, "   ... %d earlier ones are on the page\n", earlier)
	}
	for _, s := range r.Statements[earlier:] {
		fmt.Fprintf(b, "   #%d  w%d  %s\n", s.Operation, s.Worker, strings.Map(printableRune, shortTo(s.Text, shownOfStatement)))
	}
}

func printableRune(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return unicode.ReplacementChar
}
