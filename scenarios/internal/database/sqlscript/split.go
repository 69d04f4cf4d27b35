package sqlscript

import (
	"fmt"
	"strings"
)

// Dialect says how a server quotes and comments.
type Dialect int

// The dialects.
const (
	Postgres Dialect = iota
	MySQL
	SQLite
)

// Split returns the statements of the files. Without DELIMITER, the body of a MySQL routine comes in pieces.
func Split(d Dialect, files []File) ([]Statement, error) {
	var statements []Statement
	for _, f := range files {
		s := splitter{dialect: d, rest: upOnly(f.Text), line: 1, delimiter: ";", escapes: d == MySQL}
		for s.rest != "" {
			next, closed := s.statement()
			if !closed {
				return nil, fmt.Errorf("%s:%d: the quote or comment that begins here never ends", f.Name, s.line)
			}
			if next.Tokens != nil {
				next.File = f.Name
				statements = append(statements, next)
			}
		}
	}
	return statements, nil
}

type splitter struct {
	dialect   Dialect
	rest      string
	line      int // of the start of rest
	delimiter string
	versioned bool // inside /*! ... */, which MySQL executes
	isQuery   bool // the text is for the server, so it has neither commands of a client nor rows
	escapes   bool // a backslash escapes in a plain string
}

func (s *splitter) take(n int) string {
	taken := s.rest[:n]
	s.rest = s.rest[n:]
	s.line += strings.Count(taken, "\n")
	return taken
}

func (s *splitter) restOfLine() int {
	line, _, _ := strings.Cut(s.rest, "\n")
	return len(line)
}

func (s *splitter) at(prefix string) bool { return strings.HasPrefix(s.rest, prefix) }

// statement reads up to the next delimiter. The result has no tokens if there was nothing for the server. closed is false if a
// quote or a comment never ends.
func (s *splitter) statement() (next Statement, closed bool) {
	from := s.rest
	depth := 0      // see nesting
	inRows := false // after the VALUES of an INSERT
	previous := ""
	next.Line = s.line
	for s.rest != "" {
		if depth <= 0 && !s.versioned && s.at(s.delimiter) {
			s.take(len(s.delimiter))
			break
		}
		n, kind := s.scan()
		if n < 0 {
			return next, false
		}
		t := Token{Offset: len(from) - len(s.rest)}
		t.Text = s.take(n)
		mayBeClientCommand := t.Offset == 0 && !s.isQuery
		switch {
		case kind == blank && t.Offset == 0:
			return next, true
		case kind == blank:
			continue
		case mayBeClientCommand && s.dialect == MySQL && t.Is("DELIMITER"):
			if words := strings.Fields(s.take(s.restOfLine())); len(words) > 0 {
				s.delimiter = words[0]
			}
			return next, true
		case mayBeClientCommand && t.Is(`\`):
			next.Text = t.Text + s.take(s.restOfLine())
			next.Tokens = []Token{{Text: strings.Fields(next.Text)[0]}}
			return next, true
		case kind == token && inRows && s.isData(previous, t.Text):
			// A dump has millions of these tokens, so the statement does not keep them.
		case kind == token:
			if !inRows {
				inRows = s.beginsRows(next.Tokens, t)
			}
			depth += s.nesting(next.Tokens, t, depth)
			next.Tokens = append(next.Tokens, t)
		}
		next.Text = from[:t.Offset+n]
		previous = t.Text
	}
	if !s.isQuery && next.Begins("COPY") && next.Has("FROM STDIN") {
		s.take(s.restOfLine())
		next.Rows = s.takeRows()
	}
	return next, true
}

// beginsRows reports whether t is the VALUES of an INSERT or a REPLACE in a file.
func (s *splitter) beginsRows(before []Token, t Token) bool {
	if s.isQuery || len(before) == 0 {
		return false
	}
	return t.Is("VALUES") && before[0].Is("INSERT|REPLACE")
}

// isData reports whether a token among the rows of an INSERT is a plain value or punctuation, which cannot name anything.
func (s *splitter) isData(previous, text string) bool {
	switch {
	case isNumber(text), text == "." && isNumber(previous):
		return true
	case strings.Contains("(),-", text):
		return true
	case Token{Text: text}.Is("NULL|TRUE|FALSE"):
		return true
	}
	// A string is data only in Postgres, because MySQL can execute a string later.
	return s.dialect == Postgres && text[0] == '\''
}

func isNumber(text string) bool { return strings.Trim(text, "0123456789") == "" }

// takeRows reads the data of a COPY. It begins at the end of the statement's line.
func (s *splitter) takeRows() string {
	rest := strings.TrimPrefix(s.rest, "\n")
	s.take(len(s.rest) - len(rest))
	length := 0
	for line := range strings.Lines(rest) {
		if strings.TrimRight(line, "\r\n") == `\.` {
			s.take(length + len(`\.`))
			return rest[:length]
		}
		length += len(line)
	}
	return s.take(length)
}

// nesting returns 1 if t opens a construct inside which a semicolon does not end the statement, and -1 if t closes one.
func (s *splitter) nesting(before []Token, t Token, depth int) int {
	if s.dialect == MySQL || before == nil || !before[0].Is("CREATE") {
		return 0
	}
	previous := before[len(before)-1]
	if s.dialect == SQLite {
		return triggerNesting(previous, t)
	}
	isKeyword := depth > 0 && !previous.Is(".|AS")
	switch {
	case t.Is("("), t.Is("ATOMIC") && previous.Is("BEGIN"), t.Is("CASE") && isKeyword:
		return 1
	case t.Is(")"), t.Is("END") && isKeyword:
		return -1
	}
	return 0
}

// triggerNesting follows sqlite3_complete: only "; END" ends a trigger.
func triggerNesting(previous, t Token) int {
	switch {
	case t.Is("TRIGGER") && previous.Is("CREATE|TEMP|TEMPORARY"):
		return 1
	case t.Is("END") && previous.Is(";"):
		return -1
	}
	return 0
}
