// Package textfile undoes what editors, shells and other languages do to a line-based file. The kit's parsers read their
// text through it, so that all formats accept the same spellings.
package textfile

import (
	"encoding/json"
	"errors"
	"iter"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Decode returns the text in UTF-8, without a byte order mark and with "\n" as its line end. It recognizes UTF-16 by its byte
// order mark, or by an ASCII character at its start.
func Decode(text string) string {
	switch {
	case len(text) < 2:
	case text[:2] == "\xff\xfe", text[0] != 0 && text[1] == 0:
		text = fromUTF16(text, 1, 0)
	case text[:2] == "\xfe\xff", text[0] == 0 && text[1] != 0:
		text = fromUTF16(text, 0, 1)
	}
	text = strings.TrimLeft(text, "\ufeff")
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
}

// fromUTF16 takes the positions of the high and the low byte in a code unit.
func fromUTF16(text string, high, low int) string {
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = uint16(text[2*i+high])<<8 | uint16(text[2*i+low])
	}
	return string(utf16.Decode(units)) + text[2*len(units):] // a shell may have appended a one-byte newline
}

// Lines decodes a text and yields its lines with their numbers, from 1. It drops blank lines and comments, and leaves one
// space between two words. A comment begins with # at the start of a word. Text in double quotes stays as it is.
func Lines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		number := 0
		for line := range strings.Lines(Decode(text)) {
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
