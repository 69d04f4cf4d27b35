package sqlite

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

// lock is what a transaction holds. Each one includes those before it.
type lock int

const (
	noLock lock = iota
	readLock
	writeLock
	exclusiveLock // also keeps readers out
)

// statement is SQL with the function that runs it on the driver's connection.
type statement struct {
	text  string
	parts []sqlscript.Statement // several in a script
	verb  string                // in upper case; empty for a script
	locks lock
	run   func(ownConn) error
	rows  *int64 // that it has read or changed; nil: it begins or ends a transaction

	endsTx      bool // it is the Commit or Rollback of a sql.Tx
	isInjected  bool // its error is a fault of the plan
	outlivesCtx bool // see [Driver.commitsAndFails]
}

func (f *File) parseOnce(text string) statement {
	st, isKnown := f.parsed.Load(text)
	if !isKnown {
		st, _ = f.parsed.LoadOrStore(text, parse(text))
	}
	return st.(statement)
}

func parse(text string) statement {
	parts, _ := sqlscript.SplitQuery(sqlscript.SQLite, text, false) // the driver reports a quote that never ends
	st := statement{text: text, parts: parts}
	if len(parts) != 1 {
		return st
	}
	only := parts[0]
	st.text = text[:only.Offset+len(only.Text)]
	st.verb = verbOf(only)
	switch {
	case st.verb == "SELECT":
		st.locks = readLock
	case st.writes(), only.Begins("BEGIN IMMEDIATE"):
		st.locks = writeLock
	case only.Begins("BEGIN EXCLUSIVE"):
		st.locks = exclusiveLock
	}
	return st
}

func verbOf(s sqlscript.Statement) string {
	if !s.At(0).Is("WITH") {
		return strings.ToUpper(s.At(0).Text)
	}
	for i, t := range s.Tokens {
		if t.Is(")") && s.At(i+1).Is("INSERT|REPLACE|UPDATE|DELETE") {
			return strings.ToUpper(s.At(i + 1).Text)
		}
	}
	return "SELECT"
}

func (s statement) writes() bool {
	return slices.Contains([]string{"INSERT", "REPLACE", "UPDATE", "DELETE"}, s.verb)
}

// isPlain reports whether the statement only reads or writes rows.
func (s statement) isPlain() bool { return s.writes() || s.verb == "SELECT" }

func (s statement) commits() bool { return s.verb == "COMMIT" || s.verb == "END" }

// mayCommit allows for a savepoint that has begun the transaction.
func (s statement) mayCommit() bool { return s.commits() || s.verb == "RELEASE" }

func returnsRows(s sqlscript.Statement) bool { return verbOf(s) == "SELECT" || s.Has("RETURNING") }
