package observe

import (
	"strings"
	"unicode"
)

// Quote returns an error of the code under test as a quotation. No part of it can steer a terminal, and none of its lines can begin
// with a command to a CI runner, such as "::error::".
func Quote(text string) string {
	printable := func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}
	var lines []string
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		lines = append(lines, "> "+strings.Map(printable, line))
	}
	return strings.Join(lines, "\n")
}
