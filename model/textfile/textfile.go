// Package textfile reads and writes the kit's files. Its parsers read their text through this package, so that all formats accept
// the same spellings.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package textfile

import (
	"encoding/json"
	"errors"
	"iter"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode returns the text in UTF-8 and without a byte order mark. A text without that mark stays as it is.
func Decode(text string) string {
	decoded, _, _ := transform.String(encoding.BOMOverride(transform.Nop), text) // it replaces what is invalid, and never fails
	return decoded
}

// Split decodes a text and yields its lines, whatever their ends are.
func Split(text string) iter.Seq[string] {
	return strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(Decode(text)))
}

// Lines decodes a text and yields its lines with their numbers, from 1. It drops blank lines and comments, and leaves one
// space between two words. A comment begins with # at the start of a word. Text in double quotes stays as it is.
func Lines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		number := 0
		for line := range Split(text) {
			number++
			line = tidy(line)
			if line == "" {
				continue
			}
			if !yield(number, line) {
				return
			}
		}
	}
}

func tidy(line string) string {
	var b strings.Builder
	b.Grow(len(line))
	word, rest := CutWord(strings.TrimSpace(line))
	for word != "" && word[0] != '#' {
		if b.Len() > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(word)
		word, rest = CutWord(rest)
	}
	return b.String()
}

// CutWord splits a line at the first white space outside double quotes.
func CutWord(line string) (word, rest string) {
	quoted, escaped := false, false
	for i, r := range line {
		switch {
		case escaped:
			escaped = false
		case r == '\\':
			escaped = quoted
		case r == '"':
			quoted = !quoted
		case !quoted && unicode.IsSpace(r):
			return line[:i], strings.TrimLeftFunc(line[i:], unicode.IsSpace)
		}
	}
	return line, ""
}

// Unquote reads a string in double quotes, with the escapes of Go or of JSON. It refuses what those two would replace by
// U+FFFD, because different message ids would become equal.
func Unquote(word string) (string, error) {
	switch {
	case !strings.HasPrefix(word, `"`):
		return "", errors.New(strconv.Quote(word) + " is not a quoted string; put it in straight double quotes")
	case !utf8.ValidString(word):
		return "", errors.New("a quoted string is not UTF-8; save the file as UTF-8")
	}
	text, err := strconv.Unquote(word)
	if err == nil {
		return text, nil
	}
	err = json.Unmarshal([]byte(word), &text)
	if err != nil || strings.ContainsRune(text, utf8.RuneError) {
		return "", errors.New("a quoted string has no closing quote, text after it, or an unknown escape")
	}
	return text, nil
}
