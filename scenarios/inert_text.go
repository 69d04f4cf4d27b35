package scenarios

import (
	"strings"
	"unicode"
)

// inert is for a text that may quote the user's errors and names. No part of the result can steer a terminal, or be a command to a
// CI runner.
func inert(text string) string {
	printable := func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return ' '
		}
		return r
	}
	var lines strings.Builder
	for line := range strings.Lines(strings.Map(printable, text)) {
		if strings.HasPrefix(strings.TrimSpace(line), "::") {
			lines.WriteString("> ")
		}
		lines.WriteString(strings.ReplaceAll(line, "##[", "## ["))
	}
	return lines.String()
}

type inertError struct{ error }

func (e inertError) Error() string { return inert(e.error.Error()) }
func (e inertError) Unwrap() error { return e.error }

func withInertText(err error) error {
	if err == nil {
		return nil
	}
	return inertError{err}
}
