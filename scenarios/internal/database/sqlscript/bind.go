package sqlscript

import (
	"errors"
	"strings"
)

// Bind returns a single query without its semicolon, with the result of next in place of each $1 outside quotes and comments.
func Bind(d Dialect, query string, next func() string) (string, error) {
	statements, err := SplitQuery(d, query, d == MySQL)
	if err != nil {
		return "", err
	}
	if len(statements) != 1 {
		return "", errors.New("the query must be one statement")
	}
	statement := statements[0]
	var bound strings.Builder
	copied := 0
	for _, t := range statement.Tokens {
		switch {
		case t.Is("$1"), d != Postgres && t.Is("?|?1"):
			bound.WriteString(statement.Text[copied:t.Offset] + next())
			copied = t.Offset + len(t.Text)
		case t.Is("$2|?2|'$1'"):
			return "", errors.New("the query's only parameter is $1, the message's id, without quotes")
		}
	}
	return bound.String() + statement.Text[copied:], nil
}

// Respell writes each ? as $1. A query that it cannot read stays as it is, because running it reports the error.
func (d Dialect) Respell(query string) string {
	if bound, err := Bind(d, query, func() string { return "$1" }); err == nil {
		return bound
	}
	return query
}
