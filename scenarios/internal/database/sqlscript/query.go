package sqlscript

import (
	"errors"
	"regexp"
	"strings"
)

// SplitQuery returns the statements of a text that a client sends to the server. escapes says whether a backslash escapes in a plain
// string.
func SplitQuery(d Dialect, query string, escapes bool) ([]Statement, error) {
	var all []Statement
	for s := (splitter{dialect: d, rest: query, line: 1, delimiter: ";", isQuery: true, escapes: escapes}); s.rest != ""; {
		offset := len(query) - len(s.rest)
		next, closed := s.statement()
		if !closed {
			return nil, errors.New("a quote or comment of the query never ends")
		}
		if next.File, next.Offset = "query", offset; next.Tokens != nil {
			all = append(all, next)
		}
	}
	return all, nil
}

// skippedCommit begins what takes the place of a COMMIT.
const skippedCommit = "NULL/*effectonce "

// WithoutCommits returns a DO block or the definition of a PL/pgSQL procedure in which each COMMIT does nothing.
func WithoutCommits(text string) string {
	var out strings.Builder
	for s := (splitter{rest: text, delimiter: ";"}); s.rest != ""; {
		n, _ := s.scan()
		if n < 0 {
			return text
		}
		token := s.take(n)
		if size := strings.IndexByte(token[1:], '$') + 2; token[0] == '$' && len(token) > 2*size && size > 1 {
			token = token[:size] + skipCommits(token[size:len(token)-size]) + token[:size]
		}
		out.WriteString(token)
	}
	return out.String()
}

func skipCommits(body string) string {
	commit := regexp.MustCompile(`^(?i:(COMMIT(?:\s+AND(?:\s+NO)?\s+CHAIN)?)\s*;)`)
	var out strings.Builder
	var previous Token
	for s := (splitter{rest: body, delimiter: ";"}); s.rest != ""; {
		if found := commit.FindStringSubmatch(s.rest); found != nil && previous.Is(";|BEGIN|THEN|ELSE|LOOP") {
			out.WriteString(skippedCommit + s.take(len(found[1])) + "*/")
		}
		n, kind := s.scan()
		if n < 0 {
			return body
		}
		text := s.take(n)
		if out.WriteString(text); kind == token {
			previous.Text = text
		}
	}
	return out.String()
}

// WithCommits undoes [WithoutCommits].
func WithCommits(text string) string {
	return regexp.MustCompile(regexp.QuoteMeta(skippedCommit)+`([\w\s]+)\*/`).ReplaceAllString(text, "$1")
}
