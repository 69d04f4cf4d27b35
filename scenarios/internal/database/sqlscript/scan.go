package sqlscript

import (
	"strings"
	"unicode/utf8"
)

type kind int

const (
	token       kind = iota
	blank            // white space or a comment
	versionMark      // one end of /*! ... */
)

// scan returns the length and the kind of what comes next. The length is negative if that never ends.
func (s *splitter) scan() (int, kind) {
	mysql := s.dialect == MySQL
	c := s.rest[0]
	switch {
	case c <= ' ':
		return 1, blank
	case s.atLineComment():
		return s.restOfLine(), blank
	case s.dialect == SQLite:
		return s.scanSQLite()
	case mysql && (s.at("/*!") || s.at("/*M!")):
		_, version, _ := strings.Cut(s.rest, "!")
		if strings.HasPrefix(version, "999999") { // a dump's command for the client
			return s.comment(), blank
		}
		s.versioned = true
		return len(s.rest) - len(strings.TrimLeft(version, "0123456789")), versionMark
	case s.versioned && s.at("*/"):
		s.versioned = false
		return 2, versionMark
	case s.at("/*"):
		return s.comment(), blank
	case c == '\'', mysql && c == '"': // a string
		return s.quoted(0, s.escapes), token
	case c == '"', mysql && c == '`': // an identifier
		return s.quoted(0, false), token
	case !mysql && (s.at("E'") || s.at("e'")):
		return s.quoted(1, true), token
	case !mysql && c == '$':
		return s.dollarQuoted(), token
	}
	return max(s.word(), 1), token
}

func (s *splitter) scanSQLite() (int, kind) {
	if s.at("/*") {
		if n := s.comment(); n >= 0 {
			return n, blank
		}
		return len(s.rest), blank // the end of the text closes a comment
	}
	switch s.rest[0] {
	case '\'', '"', '`':
		return s.quoted(0, false), token
	case '[':
		if end := strings.IndexByte(s.rest, ']'); end >= 0 {
			return end + 1, token
		}
		return -1, token
	case '?':
		return len(s.rest) - len(strings.TrimLeft(s.rest[1:], "0123456789")), token
	}
	return max(s.word(), 1), token
}

func (s *splitter) atLineComment() bool {
	if s.dialect != MySQL {
		return s.at("--")
	}
	if !s.at("--") {
		return s.at("#")
	}
	// In MySQL, 1--1 is a subtraction. The dashes begin a comment only before white space or a third dash.
	after := s.rest[len("--"):]
	return after == "" || after[0] <= ' ' || after[0] == '-'
}

// word returns the length of the word that comes next, or 0. A delimiter such as $$ ends the word.
func (s *splitter) word() int {
	for n := range len(s.rest) {
		isInWord := isWordByte(s.rest[n]) || s.rest[n] == '$'
		if !isInWord || strings.HasPrefix(s.rest[n:], s.delimiter) {
			return n
		}
	}
	return len(s.rest)
}

func isWordByte(c byte) bool {
	switch {
	case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', isDigit(c):
		return true
	}
	return c == '_' || c >= utf8.RuneSelf
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// comment returns the length of a /* ... */, or -1 if it never ends. Only Postgres nests comments.
func (s *splitter) comment() int {
	depth := 1
	for i := len("/*"); i+1 < len(s.rest); i++ {
		pair := s.rest[i : i+2]
		switch {
		case pair == "*/" && depth == 1:
			return i + 2
		case pair == "*/":
			depth--
			i++
		case pair == "/*" && s.dialect == Postgres:
			depth++
			i++
		}
	}
	return -1
}

// quoted returns the length of a token whose opening quote is at start, or -1 if it never ends.
func (s *splitter) quoted(start int, backslashEscapes bool) int {
	quote := s.rest[start]
	for i := start + 1; i < len(s.rest); i++ {
		c := s.rest[i]
		switch {
		case c == '\\' && backslashEscapes:
			i++
		case c == quote && i+1 < len(s.rest) && s.rest[i+1] == quote: // a doubled quote stands for itself
			i++
		case c == quote:
			return i + 1
		}
	}
	return -1
}

// dollarQuoted returns the length of a $tag$ ... $tag$ or of a parameter, or -1 if the quote never ends.
func (s *splitter) dollarQuoted() int {
	n := 1
	for n < len(s.rest) && isWordByte(s.rest[n]) {
		n++
	}
	if n == len(s.rest) || s.rest[n] != '$' {
		return n // a parameter
	}
	tag := s.rest[:n+1]
	body, _, closed := strings.Cut(s.rest[len(tag):], tag)
	if !closed {
		return -1
	}
	return len(body) + 2*len(tag)
}
