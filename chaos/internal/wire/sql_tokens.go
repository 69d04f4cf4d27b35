package wire

import (
	"iter"
	"strings"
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
	case p == Postgres && c|0x20 == 'e' && strings.HasPrefix(s[1:], "'"):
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

// commentSize is zero if s begins with anything else. MySQL executes /*! ... */, so that is no comment.
func (p Protocol) commentSize(s string) int {
	dashes, block := strings.HasPrefix(s, "--"), strings.HasPrefix(s, "/*")
	switch {
	case p == MySQL && (s[0] == '#' || dashes && (len(s) == 2 || s[2] <= ' ')):
		return sizeUpTo(s, 1, "\n")
	case p == MySQL && block && !strings.HasPrefix(s, "/*!") && !strings.HasPrefix(s, "/*M!"):
		return sizeUpTo(s, 2, "*/")
	case p == Postgres && dashes:
		return span(s, func(c byte) bool { return c != '\n' && c != '\r' })
	case p == Postgres && block:
		return nestedCommentSize(s)
	}
	return 0
}

func nestedCommentSize(s string) int {
	for at, depth := 0, 0; at+2 <= len(s); at++ {
		switch s[at : at+2] {
		case "/*":
			depth, at = depth+1, at+1
		case "*/":
			depth, at = depth-1, at+1
		}
		if depth == 0 {
			return at + 1
		}
	}
	return len(s)
}

// quotedSize measures the quoted text with which s begins. A doubled quote stands for itself.
func quotedSize(s string, backslashEscapes bool) int {
	for at := 1; at < len(s); at++ {
		switch {
		case s[at] == '\\' && backslashEscapes, s[at] == s[0] && strings.HasPrefix(s[at+1:], s[:1]):
			at++
		case s[at] == s[0]:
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

func span(s string, belongs func(byte) bool) (n int) {
	for n < len(s) && belongs(s[n]) {
		n++
	}
	return n
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isWordByte(c byte) bool {
	return 'a' <= c|0x20 && c|0x20 <= 'z' || isDigit(c) || c == '_' || c == '$' || c >= 0x80
}
