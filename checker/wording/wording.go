// Package wording shortens, quotes and wraps the texts of failures. Such a text may hold any bytes that a user's code has sent.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package wording

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/model/textfile"
)

// MessageName is how a failure calls a message.
func MessageName(message int) string { return fmt.Sprintf("m%d", message) }

// EvidenceMark begins the line of a statement that the verdict rests on.
const EvidenceMark = ">"

// ShortSource leaves out the folder, as package testing does.
func ShortSource(source string) string { return Printable(source[strings.LastIndex(source, "/")+1:]) }

// Wrap breaks a text into lines at its spaces. A longer word is not broken.
func Wrap(text string, width int) []string {
	var lines []string
	for _, word := range strings.Fields(text) {
		if last := len(lines) - 1; last >= 0 && utf8.RuneCountInString(lines[last]+" "+word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

// Width is that of a failure's text. go test indents it by eight columns, which makes 100.
const Width = 92

// Paragraph wraps a text behind a label, such as "Fix: ". It returns whole lines, and nothing for an empty text.
func Paragraph(label, text string) string {
	const leastWidth = 30
	indent := utf8.RuneCountInString(label)
	var b strings.Builder
	for _, line := range Wrap(Printable(text), max(leastWidth, Width-indent)) {
		b.WriteString(label + line + "\n")
		label = strings.Repeat(" ", indent)
	}
	return b.String()
}

// Quote keeps control characters and look-alike letters away from the terminal.
func Quote(s string) string { return strconv.QuoteToASCII(s) }

// Escaped returns the quoted text without its quotes.
func Escaped(s string) string {
	quoted := Quote(s)
	return quoted[1 : len(quoted)-1]
}

// Plain removes the quotes around words that need none.
func Plain(line string) string {
	var b strings.Builder
	for line != "" {
		before, rest, quoted := strings.Cut(line, `"`)
		b.WriteString(before)
		if !quoted {
			break
		}
		word, err := strconv.QuotedPrefix(`"` + rest)
		if err != nil {
			b.WriteString(`"` + rest)
			break
		}
		line = rest[len(word)-1:]
		if strings.ContainsFunc(word[1:len(word)-1], special) || word == `""` {
			b.WriteString(`"` + Short(word[1:len(word)-1]) + `"`)
		} else {
			b.WriteString(Short(word[1 : len(word)-1]))
		}
	}
	return b.String()
}

// Short cuts the middle out of a long text, such as a result of many bytes. Both ends stay, because that is where IDs
// mostly differ. The history has the whole text.
func Short(s string) string { return ShortTo(s, shownOfEachEnd) }

// ShortTo is [Short] with so many bytes of each end.
func ShortTo(s string, ofEachEnd int) string {
	return textfile.WithoutMiddle(s, 2*ofEachEnd+len("...(1000 more)..."), ofEachEnd)
}

const (
	shownOfEachEnd   = 60
	shownOfKeyAtEach = 20 // a line can have two keys
)

// ShortKey is the key as it prints, with a long part cut.
func ShortKey(k model.Key) string {
	return fmt.Sprintf(`"%s"/"%s"`, ShortTo(Escaped(k.Consumer), shownOfKeyAtEach), ShortTo(Escaped(k.ID), shownOfKeyAtEach))
}

func special(r rune) bool {
	switch {
	case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
		return false
	}
	return !strings.ContainsRune("-_.:/", r)
}

// Plural returns the form of a regular noun that follows the number.
func Plural(n int, word string) string {
	if n == 1 {
		return word
	}
	return word + "s"
}

// Printable keeps control characters of a statement away from the terminal.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}

// Counted writes a number with its regular noun, such as "1 plan" or "1,200 plans".
func Counted(n int, noun string) string { return Grouped(n) + " " + Plural(n, noun) }

// Grouped writes 11870 as 11,870.
func Grouped(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", Grouped(n/1000), n%1000)
}

// AppendNew appends the values that the list lacks.
func AppendNew[T comparable](all []T, more ...T) []T {
	for _, value := range more {
		if !slices.Contains(all, value) {
			all = append(all, value)
		}
	}
	return all
}

// LineToAccept returns the Go code with which a test accepts a risk.
func LineToAccept(risk model.Risk) string {
	name := string(risk)
	if harm, causes := risk.Cell(); harm != "" {
		var arguments []string
		for _, cause := range causes {
			arguments = append(arguments, "scenarios."+string(cause))
		}
		harmName, _, _ := strings.Cut(name, "After")
		name = fmt.Sprintf("%s.After(%s)", harmName, strings.Join(arguments, ", "))
	}
	return fmt.Sprintf(`scenarios.Accept(scenarios.%s, "why that is so")`, name)
}

// Answered returns the answer as the history prints it, without the parts that need not be said.
func Answered(h *history.History, o *history.Operation) string {
	answer := h.PrintAnswer(o)
	if o.Kind != model.Complete && (!o.Kind.Fenced() || o.Kind == model.Extend) { // the rest of the answer says more than ok
		answer = strings.TrimPrefix(answer, "ok ")
	}
	return Plain(strings.Replace(answer, ` state="PROCESSING"`, "", 1))
}

// CompareWith stands in for a fix whose premise the steps do not show. place lies in the manual.
func CompareWith(place string) string {
	return "The steps leave the cause open. Compare your code with scenarios/manual/" + place + "."
}

// WithoutMiddleWords shortens a text to about this length. It cuts between words, unless a word is too long for that.
func WithoutMiddleWords(text string, length int) string {
	if len(text) <= length {
		return text
	}
	headEnd := strings.LastIndex(text[:length/2], " ")
	tailStart := strings.Index(text[len(text)-length/2:], " ")
	if headEnd < 0 || tailStart < 0 {
		return ShortTo(text, length/2)
	}
	return text[:headEnd] + " …" + text[len(text)-length/2+tailStart:]
}
