package diagnose

import (
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// statements are in the server's order.
type statements []run.Statement

func (all statements) where(holds func(run.Statement) bool) statements {
	return slices.DeleteFunc(slices.Clone(all), func(s run.Statement) bool { return !holds(s) })
}

func (all statements) of(operation int) statements {
	return all.where(func(s run.Statement) bool { return s.Operation == operation })
}

// work returns the requests that deal with the store's records.
func (all statements) work() statements {
	return all.where(func(s run.Statement) bool {
		if !s.IsRequest() || s.IsControl {
			return false
		}
		isEffect := statement.IsApplyTx(s.Request)
		return !isEffect && !missedScript(s)
	})
}

// onlyLine returns the line that has sent all statements. It is empty if there are several lines.
func (all statements) onlyLine() string {
	if len(all) == 0 || slices.ContainsFunc(all, func(s run.Statement) bool { return s.Source != all[0].Source }) {
		return ""
	}
	return all[0].Source
}

// missedScript reports whether Redis did not know a script yet. The driver then sends its text.
func missedScript(s run.Statement) bool { return strings.Contains(s.Reply, "NOSCRIPT") }

func isScript(s run.Statement) bool {
	return s.IsRedis && (strings.Contains(s.Request, "EVAL") || strings.Contains(s.Request, "FCALL"))
}

// wasExecuted is also true if the client has not got the server's reply.
func wasExecuted(s run.Statement) bool {
	return s.Reply != model.NoReply && !strings.HasPrefix(s.Reply, "error ")
}

// mayHaveChanged is true for each script and each WITH, because their replies do not count the changes.
func mayHaveChanged(s run.Statement) bool {
	returnsOldValue := s.IsRedis && (hasWord(s, "GET") || hasWord(s, "GETSET"))
	countsNewMembers := s.IsRedis && (hasWord(s, "HSET") || hasWord(s, "ZADD"))
	hidesStatements := isScript(s) || hasWord(s, "WITH")
	isOpaque := hidesStatements || returnsOldValue || countsNewMembers
	return s.IsWrite && (isOpaque || !s.FoundNothing)
}

// canReplace reports whether a write can change a record that exists.
func canReplace(s run.Statement) bool { return isScript(s) || hasWord(s, "UPDATE") }

// isGuardedInsert reports whether a statement is SQL's form of SET NX. It may also replace an expired row.
func isGuardedInsert(s run.Statement) bool {
	hasCondition := hasWord(s, "NOTHING") || hasWord(s, "IGNORE") || hasWord(s, "WHERE")
	return hasWord(s, "INSERT") && hasCondition
}

// readsRowWithoutLock is true for a SELECT in a transaction that has found a row, which others can still change.
func readsRowWithoutLock(s run.Statement) bool {
	isPlainRead := hasWord(s, "SELECT") && hasWord(s, "FROM") && !s.IsWrite && !hasWord(s, "FOR")
	isAggregate := hasWord(s, "EXISTS") || strings.Contains(strings.ToLower(s.Request), "count(") // it has a row in any case
	return s.InTransaction && isPlainRead && !isAggregate && strings.HasPrefix(s.Reply, "1 row")
}

func hasWord(s run.Statement, word string) bool {
	isWord := func(w string) bool { return strings.EqualFold(strings.Trim(w, "(;"), word) }
	return slices.ContainsFunc(strings.Fields(s.Request), isWord)
}

// WroteClaim reports whether the statements show that the first call has written something.
func WroteClaim(r *run.Result) bool {
	isPlainWrite := func(s run.Statement) bool { return mayHaveChanged(s) && !isScript(s) }
	return slices.ContainsFunc(statements(r.Statements()).of(1), isPlainWrite)
}

// MetError reports whether the server has answered a request of this call with an error.
func MetError(r *run.Result, operation int) bool {
	return slices.ContainsFunc(statements(r.Statements()).of(operation).work(), func(s run.Statement) bool { return !wasExecuted(s) })
}
