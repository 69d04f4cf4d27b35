package sqlscript

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model/textfile"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// Statement is one statement without its delimiter, or one backslash command of psql.
type Statement struct {
	File   string
	Line   int
	Offset int // in the query; 0 in a file
	Text   string
	Tokens []Token // never empty; without the plain values of an INSERT in a file
	Rows   string  // the data after COPY ... FROM stdin
}

// Token is a word, a quoted text or a single sign.
type Token struct {
	Text   string
	Offset int // in the statement's text
}

// Is reports whether the token is one of the words, which are separated by "|".
func (t Token) Is(words string) bool {
	for word := range strings.SplitSeq(words, "|") {
		if strings.EqualFold(t.Text, word) {
			return true
		}
	}
	return false
}

// Name returns an identifier without its quotes, or in lower case if it has none.
func (t Token) Name() string {
	isQuoted := len(t.Text) >= 2 && (t.Text[0] == '"' || t.Text[0] == '`')
	if !isQuoted {
		return strings.ToLower(t.Text)
	}
	quote := t.Text[:1]
	return strings.ReplaceAll(t.Text[1:len(t.Text)-1], quote+quote, quote)
}

// At returns the i-th token, or an empty one at the end of the text.
func (s Statement) At(i int) Token {
	if i >= len(s.Tokens) {
		return Token{Offset: len(s.Text)}
	}
	return s.Tokens[i]
}

// Begins reports whether the statement begins with one of the patterns, such as "CREATE|DROP DATABASE".
func (s Statement) Begins(patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return s.matches(0, strings.Fields(pattern)) })
}

// After returns the index of the token after the pattern's first match, or 0.
func (s Statement) After(pattern string) int {
	words := strings.Fields(pattern)
	for i := range s.Tokens {
		if s.matches(i, words) {
			return i + len(words)
		}
	}
	return 0
}

// Has reports whether the pattern occurs outside quotes and comments.
func (s Statement) Has(pattern string) bool { return s.After(pattern) > 0 }

func (s Statement) matches(at int, words []string) bool {
	for i, word := range words {
		if !s.At(at + i).Is(word) {
			return false
		}
	}
	return true
}

// Replace returns the text with something else in place of the tokens from first to last.
func (s Statement) Replace(first, last int, with string) string {
	return s.Text[:s.At(first).Offset] + with + s.Text[s.At(last).Offset+len(s.At(last).Text):]
}

// Failed adds the file, the line and the line's text to an error. below counts the lines from the statement's first line to the
// error. If the statement may hold a password, the error shows only its first words and the roles that it alters.
func (s Statement) Failed(below int, err error) error {
	lines := strings.Split(s.Text, "\n")
	below = max(0, min(below, len(lines)-1))
	shown := strings.TrimSpace(lines[below])
	setsPassword := regexp.MustCompile(`(?is)\b(ROLE|USER)\b.*\b(PASSWORD|IDENTIFIED)\b`) // also matches in the body of a DO block
	if setsPassword.MatchString(s.Text) {
		safeWords := regexp.MustCompile(`(?i)^\w+( +\w+)?|\bALTER (ROLE|USER) \w+`).FindAllString(s.Text, -1)
		shown = strings.Join(safeWords, " ... ") + " ..."
	}
	return fmt.Errorf("%s:%d: %w\n\t%.120s", s.File, s.Line+below, textfile.Shorten(secrets.Mask(err)), shown)
}
