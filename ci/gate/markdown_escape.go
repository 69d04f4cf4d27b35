package main

import (
	"fmt"
	"html"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The text in a report is untrusted: it comes from messages and stores. It enters the summary only through inlineCode
// and codeBlock. They make sure that the text cannot act as:
//   - Markdown, HTML, a link or a mention
//   - control characters that move a terminal's cursor or change the writing direction
//   - a command to the CI runner, which reads the gate's output ("::error::", "##[error]")

// These limits stop one long text from hiding the rest of the summary.
const (
	maxInlineChars = 1000
	maxLineChars   = 1000
	maxBlockLines  = 200
)

// visible returns the text on one line. Control characters and invalid UTF-8 are escaped as in Go.
func visible(s string) string {
	quoted := strconv.Quote(s)
	escaped := strings.NewReplacer(`\\`, `\`, `\"`, `"`).Replace(quoted[1 : len(quoted)-1])
	return strings.ReplaceAll(escaped, "##[", `#\x23[`)
}

// inlineCode returns the text as inline code. It normally uses backticks. If the text contains a backtick, a pipe or a
// backslash, it uses HTML entities instead, because Markdown renderers disagree on these characters in table cells.
func inlineCode(s string) string {
	s = cut(visible(s), maxInlineChars)
	if s == "" {
		return "-"
	}
	if !strings.ContainsAny(s, "`|\\") && strings.TrimSpace(s) == s {
		return "`" + s + "`"
	}
	var b strings.Builder
	for _, r := range s {
		if r < 0x80 && !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != ' ' {
			fmt.Fprintf(&b, "&#%d;", r)
		} else {
			b.WriteRune(r)
		}
	}
	return "<code>" + b.String() + "</code>"
}

// plainText removes the markup of an overview: both forms of [inlineCode], bold type and the mark of a heading. Control characters
// stay escaped.
func plainText(markdown string) string {
	// Code matches as a whole, so that no text of a report is taken for markup.
	markup := regexp.MustCompile("(?m)`[^`\n]*`|<code>[^<]*</code>|[*]{2}|^#+ ")
	return markup.ReplaceAllStringFunc(markdown, func(marked string) string {
		if entities, isHTML := strings.CutPrefix(marked, "<code>"); isHTML {
			return html.UnescapeString(strings.TrimSuffix(entities, "</code>"))
		}
		if strings.HasPrefix(marked, "`") {
			return strings.Trim(marked, "`")
		}
		return ""
	})
}

// codeBlock returns the text as a code block. Its fence is longer than any fence in the text.
func codeBlock(text string) string {
	var lines []string
	for line := range strings.Lines(strings.TrimRight(text, "\n")) {
		if len(lines) == maxBlockLines {
			lines = append(lines, "... (cut)")
			break
		}
		line = strings.ReplaceAll(strings.TrimRight(line, "\n"), "\t", "    ")
		line = cut(visible(line), maxLineChars)
		if trimmed := strings.TrimLeft(line, " "); strings.HasPrefix(trimmed, "::") {
			line = `\x3a` + trimmed[1:]
		}
		lines = append(lines, line)
	}
	fence := "```"
	for strings.Contains(strings.Join(lines, "\n"), fence) {
		fence += "`"
	}
	return fence + "text\n" + strings.Join(lines, "\n") + "\n" + fence + "\n"
}

func cut(s string, most int) string {
	if utf8.RuneCountInString(s) <= most {
		return s
	}
	return string([]rune(s)[:most]) + "... (cut)"
}
