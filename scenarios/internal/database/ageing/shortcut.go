package ageing

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"
)

// Shortcut lets a database save work in the search, which restores and ages the data thousands of times. The database may restore rows
// in another order. It may also leave a time column of the initial data as it is, if no statement reads that column. The kit confirms
// a violation without the shortcut.
type Shortcut struct {
	isTaken atomic.Bool

	mu         sync.Mutex
	statements map[string][]string // the words of each statement, by its text
	read       map[Column]bool     // what Reads has answered
	checked    int                 // the number of statements at the last call of Missed
}

type shortcutKey struct{}

// WithShortcut returns the context for Data.Age and for a restore.
func WithShortcut(ctx context.Context, s *Shortcut) context.Context {
	return context.WithValue(ctx, shortcutKey{}, s)
}

// TakeShortcut returns the context's shortcut, and marks it as taken. It returns nil if the database has to be exact.
func TakeShortcut(ctx context.Context) *Shortcut {
	s, _ := ctx.Value(shortcutKey{}).(*Shortcut)
	if s != nil {
		s.isTaken.Store(true)
	}
	return s
}

// WasTaken reports whether a database has used the shortcut.
func (s *Shortcut) WasTaken() bool { return s.isTaken.Load() }

// Add notes a statement of the code, or a query of the test.
func (s *Shortcut) Add(statement string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, isKnown := s.statements[statement]; isKnown {
		return
	}
	if s.statements == nil {
		s.statements = map[string][]string{}
	}
	s.statements[statement] = wordsOf(statement)
}

// wordsOf splits a statement into words in lower case. A star is a word, except in a call such as count(*).
func wordsOf(statement string) []string {
	text := strings.NewReplacer("(*)", "", "*", " * ").Replace(strings.ToLower(statement))
	return strings.FieldsFunc(text, isSeparator)
}

func isSeparator(r rune) bool { return r < utf8.RuneSelf && r != '*' && !isWordCharacter(r) }

func isWordCharacter(r rune) bool {
	isLetter := 'a' <= r && r <= 'z'
	isDigit := '0' <= r && r <= '9'
	return isLetter || isDigit || r == '_'
}

// Reads reports whether a statement names the column's table, and the column or a whole row.
func (s *Shortcut) Reads(c Column) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.read == nil {
		s.read = map[Column]bool{}
	}
	wasRead, isKnown := s.read[c]
	if !isKnown {
		s.read[c] = s.isNamed(c)
		return s.read[c]
	}
	// The answer may change to true, but the cache keeps false. Missed finds the skipped columns by that.
	hasNewStatements := s.checked != len(s.statements)
	return wasRead || (hasNewStatements && s.isNamed(c))
}

// isNamed is Reads without the cache. The caller holds s.mu.
func (s *Shortcut) isNamed(c Column) bool {
	table, name := strings.ToLower(c.Table), strings.ToLower(c.Name)
	if strings.ContainsFunc(table+name, func(r rune) bool { return !isWordCharacter(r) }) {
		return true // wordsOf may split such a name, so a search could miss it
	}
	readsColumn := func(word string) bool { return word == name || mayReadWholeRow(word) }
	for _, words := range s.statements {
		if slices.Contains(words, table) && slices.ContainsFunc(words, readsColumn) {
			return true
		}
	}
	return false
}

// mayReadWholeRow recognises SELECT *, TABLE t, NATURAL JOIN, and functions such as row_to_json.
func mayReadWholeRow(word string) bool {
	switch word {
	case "*", "table", "natural":
		return true
	}
	return strings.Contains(word, "json")
}

// Missed reports whether a statement that was added later reads a column for which [Shortcut.Reads] has answered false.
func (s *Shortcut) Missed() (missed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.checked == len(s.statements) {
		return false
	}
	s.checked = len(s.statements)
	for c, wasRead := range s.read {
		if !wasRead && s.isNamed(c) {
			s.read[c] = true
			missed = true
		}
	}
	return missed
}
