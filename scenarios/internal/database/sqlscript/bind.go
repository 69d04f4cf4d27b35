package sqlscript

import (
	"errors"
	"strings"
)

// Bind returns a single query without its semicolon, with the result of next in place of each $1 outside quotes and comments.
func Bind(d Dialect, query string, next func() string) (string, error) {
	var found []Statement
	for s := (splitter{dialect: d, rest: query, delimiter: ";", escapes: d == MySQL}); s.rest != ""; {
		statement, closed := s.statement()
		if !closed {
			return "", errors.New("a quote or comment of the query never ends")
		}
		if statement.Tokens != nil {
			found = append(found, statement)
		}
	}
	if len(found) != 1 {
		return "", errors.New("the query must be one statement")
	}
	var bound strings.Builder
	done := 0
	for _, t := range found[0].Tokens {
		switch {
		case t.Is("$1"), d == MySQL && t.Is("?"):
			bound.WriteString(found[0].Text[done:t.Offset] + next())
			done = t.Offset + len(t.Text)
		case t.Is("$2|'$1'"):
			return "", errors.New("the query's only parameter is $1, the message's id, without quotes")
		}
	}
	return bound.String() + found[0].Text[done:], nil
}
