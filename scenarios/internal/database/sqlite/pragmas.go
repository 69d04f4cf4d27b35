package sqlite

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

// SQLite gets 0 for these two pragmas, and the session keeps the user's values.
const (
	busyTimeout = "busy_timeout" // nobody could see SQLite's sleep
	synchronous = "synchronous"  // flushes take time, and no plan cuts the machine's power
)

// PragmaOf returns an empty name for any other statement, and for a pragma of an attached database.
func PragmaOf(s sqlscript.Statement) (name string, hasValue bool) {
	if !s.At(0).Is("PRAGMA") {
		return "", false
	}
	at := 1
	if s.Begins("PRAGMA main .") {
		at = 3
	}
	if s.At(at + 1).Is(".") {
		return "", false
	}
	return strings.ToLower(s.At(at).Name()), len(s.Tokens) > at+1
}

// hasPragma reports whether the statement can take effect as soon as SQLite prepares it.
func (s statement) hasPragma() bool {
	return slices.ContainsFunc(s.parts, func(part sqlscript.Statement) bool { return part.At(0).Is("PRAGMA") })
}

// takePragma moves a value from SQLite to the session.
func (s *session) takePragma(name string) error {
	found, err := s.own.query(context.Background(), request{text: "PRAGMA " + name})
	if err != nil {
		return err
	}
	for _, row := range found.values {
		s.pragmas[name], _ = row[0].(int64)
	}
	return s.exec("PRAGMA " + name + " = 0")
}

// takePragmasOf is for a statement that has succeeded.
func (s *session) takePragmasOf(st statement) error {
	for _, part := range st.parts {
		name, hasValue := PragmaOf(part)
		isKept := name == busyTimeout || name == synchronous
		if !isKept || !hasValue {
			continue
		}
		if err := s.takePragma(name); err != nil {
			return err
		}
	}
	return nil
}

// withUserPragmas returns a query that reads the user's values. SQLite cannot get them back for that moment, because a transaction
// forbids a change of synchronous.
func (s *session) withUserPragmas(st statement, text string) string {
	if len(st.parts) != 1 {
		return text
	}
	only := st.parts[0]
	name, hasValue := PragmaOf(only)
	if value, isKept := s.selectPragma(name); isKept && !hasValue {
		return value
	}
	for i, t := range slices.Backward(only.Tokens) {
		name, isTable := strings.CutPrefix(t.Text, "pragma_")
		if !isTable {
			continue
		}
		value, isKept := s.selectPragma(name)
		if !isKept {
			continue
		}
		last := i
		if only.At(i + 1).Is("(") {
			last += 2
		}
		if only.At(i + 1).Is(".") { // a subquery lacks the name of the table
			only.Text = only.Replace(i, i+1, "")
		} else {
			only.Text = only.Replace(i, last, "("+value+")")
		}
		text = only.Text
	}
	return text
}

func (s *session) selectPragma(name string) (query string, isKept bool) {
	value, isKept := s.pragmas[name]
	if !isKept {
		return "", false
	}
	column := name
	if name == busyTimeout {
		column = "timeout"
	}
	return fmt.Sprintf("SELECT %d AS %s", value, column), true
}
