package wire

import (
	"iter"
	"strings"
	"unicode/utf8"
)

type tokenKind int

const (
	spaceToken   tokenKind = iota // white space or a comment
	wordToken                     // a keyword, a name or a parameter such as $1
	quotedToken                   // a name in quotes
	literalToken                  // a string or a number
	signToken                     // one byte of anything else
)

// sqlTokens splits SQL as the server of the protocol does with its default settings. The tokens add up to the input. A
// string or a comment without an end takes the rest.
func (p Protocol) sqlTokens(sql string) iter.Seq2[tokenKind, string] {
	return func(yield func(tokenKind, string) bool) {
		for rest := sql; rest != ""; {
			kind, n := p.firstToken(rest)
			if !yield(kind, rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

func (p Protocol) firstToken(s string) (kind tokenKind, size int) {
	if n := p.commentSize(s); n > 0 {
		return spaceToken, n
	}
	switch c := s[0]; {
	case c <= ' ':
		return spaceToken, 1
	case c == '\'', c == '"' && p == MySQL:
		return literalToken, quotedSize(s, p == MySQL)
	case c == '"', c == '`' && p == MySQL:
		return quotedToken, quotedSize(s, false)
	case p == Postgres && (strings.HasPrefix(s, "e'") || strings.HasPrefix(s, "E'")):
		return literalToken, 1 + quotedSize(s[1:], true)
	case p == Postgres && dollarTag(s) != "":
		tag := dollarTag(s)
		return literalToken, sizeUpTo(s, len(tag), tag)
	case isDigit(c):
		return literalToken, span(s, func(c byte) bool { return isWordByte(c) || c == '.' })
	case isWordByte(c):
		return wordToken, span(s, isWordByte)
	}
	return signToken, 1
}

// commentSize measures the comment with which s begins. It is zero if s begins with anything else.
func (p Protocol) commentSize(s string) int {
	switch p {
	case MySQL:
		return mysqlCommentSize(s)
	case Postgres:
		return postgresCommentSize(s)
	}
	return 0
}

func mysqlCommentSize(s string) int {
	dashesAndSpace := strings.HasPrefix(s, "--") && (len(s) == 2 || s[2] <= ' ')
	switch {
	case s[0] == '#', dashesAndSpace:
		return sizeUpTo(s, 1, "\n")
	case strings.HasPrefix(s, "/*!"), strings.HasPrefix(s, "/*M!"): // the server executes these
		return 0
	case strings.HasPrefix(s, "/*"):
		return sizeUpTo(s, 2, "*/")
	}
	return 0
}

func postgresCommentSize(s string) int {
	switch {
	case strings.HasPrefix(s, "--"):
		return span(s, func(c byte) bool { return c != '\n' && c != '\r' })
	case strings.HasPrefix(s, "/*"):
		return nestedCommentSize(s)
	}
	return 0
}

func nestedCommentSize(s string) int {
	depth := 0
	for at := 0; at+2 <= len(s); at++ {
		switch s[at : at+2] {
		case "/*":
			depth++
			at++
		case "*/":
			depth--
			at++
		}
		if depth == 0 {
			return at + 1
		}
	}
	return len(s)
}

// quotedSize measures the quoted text with which s begins. A doubled quote stands for itself.
func quotedSize(s string, backslashEscapes bool) int {
	quote := s[0]
	for at := 1; at < len(s); at++ {
		switch {
		case s[at] == '\\' && backslashEscapes:
			at++
		case s[at] == quote && at+1 < len(s) && s[at+1] == quote:
			at++
		case s[at] == quote:
			return at + 1
		}
	}
	return len(s)
}

// dollarTag returns the $tag$ with which s begins, if any.
func dollarTag(s string) string {
	if len(s) < 2 || s[0] != '$' || isDigit(s[1]) {
		return ""
	}
	end := 1 + span(s[1:], func(c byte) bool { return isWordByte(c) && c != '$' })
	if !strings.HasPrefix(s[end:], "$") {
		return ""
	}
	return s[:end+1]
}

// sizeUpTo measures s up to and including the first end at or after from.
func sizeUpTo(s string, from int, end string) int {
	_, rest, _ := strings.Cut(s[from:], end)
	return len(s) - len(rest)
}

// span counts the leading bytes of s for which belongs is true.
func span(s string, belongs func(byte) bool) (n int) {
	for n < len(s) && belongs(s[n]) {
		n++
	}
	return n
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isLetter(c byte) bool {
	lower := c | 0x20
	return 'a' <= lower && lower <= 'z'
}

func isWordByte(c byte) bool {
	switch {
	case isLetter(c), isDigit(c), c == '_', c == '$':
		return true
	}
	return c >= utf8.RuneSelf
}
