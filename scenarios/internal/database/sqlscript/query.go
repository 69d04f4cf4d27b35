package sqlscript

import (
	"errors"
	"regexp"
	"strings"
)

// SplitQuery returns the statements of a text that a client sends to the server. escapes says whether a backslash escapes in a plain
// string.
func SplitQuery(d Dialect, query string, escapes bool) ([]Statement, error) {
	var statements []Statement
	s := splitter{dialect: d, rest: query, line: 1, delimiter: ";", isQuery: true, escapes: escapes}
	for s.rest != "" {
		offset := len(query) - len(s.rest)
		next, closed := s.statement()
		if !closed {
			return nil, errors.New("a quote or comment of the query never ends")
		}
		if next.Tokens != nil {
			next.File = "query"
			next.Offset = offset
			statements = append(statements, next)
		}
	}
	return statements, nil
}

// skippedCommit begins the statement that replaces a COMMIT. Its comment keeps the original words for [WithCommits].
const skippedCommit = "NULL/*effectonce "

// WithoutCommits returns a DO block or the definition of a PL/pgSQL procedure in which each COMMIT does nothing.
func WithoutCommits(text string) string {
	var out strings.Builder
	s := splitter{rest: text, delimiter: ";"}
	for s.rest != "" {
		n, _ := s.scan()
		if n < 0 {
			return text
		}
		token := s.take(n)
		tagLength := strings.IndexByte(token[1:], '$') + 2 // of $$ or $name$; 1 if there is no second $
		isDollarQuoted := token[0] == '$' && tagLength > 1
		if isDollarQuoted && len(token) > 2*tagLength {
			tag := token[:tagLength]
			body := token[tagLength : len(token)-tagLength]
			token = tag + skipCommits(body) + tag
		}
		out.WriteString(token)
	}
	return out.String()
}

func skipCommits(body string) string {
	commit := regexp.MustCompile(`^(?i:(COMMIT(?:\s+AND(?:\s+NO)?\s+CHAIN)?)\s*;)`)
	var out strings.Builder
	var previous Token
	s := splitter{rest: body, delimiter: ";"}
	for s.rest != "" {
		if found := commit.FindStringSubmatch(s.rest); found != nil && previous.Is(";|BEGIN|THEN|ELSE|LOOP") {
			out.WriteString(skippedCommit + s.take(len(found[1])) + "*/")
		}
		n, kind := s.scan()
		if n < 0 {
			return body
		}
		text := s.take(n)
		out.WriteString(text)
		if kind == token {
			previous.Text = text
		}
	}
	return out.String()
}

// WithCommits undoes [WithoutCommits].
func WithCommits(text string) string {
	return regexp.MustCompile(regexp.QuoteMeta(skippedCommit)+`([\w\s]+)\*/`).ReplaceAllString(text, "$1")
}
