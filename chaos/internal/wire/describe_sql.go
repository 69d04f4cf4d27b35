package wire

import (
	"slices"
	"strings"
)

// sqlOperations splits SQL into its statements. It drops comments and masks literals.
func (p Protocol) sqlOperations(sql string) (operations []operation) {
	var text strings.Builder
	const usualTokens = 256
	tokens := make([]string, 0, usualTokens) // in upper case
	var start, read int
	endStatement := func() {
		if len(tokens) > 0 {
			operations = append(operations, operation{
				text:    text.String(),
				role:    sqlRole(tokens),
				unlocks: slices.ContainsFunc(tokens, isUnlockFunction),
				begins:  beginsTransaction(tokens),
				chains:  slices.Contains(tokens, "CHAIN"),
				nests:   p.nestsStatements(tokens),
				start:   start,
			})
			start = read
		}
		text.Reset()
		tokens = tokens[:0]
	}
	afterSpace := false
	for kind, token := range p.sqlTokens(sql) {
		read += len(token)
		switch {
		case kind == spaceToken:
			afterSpace = true
			continue
		case token == ";":
			endStatement()
			continue
		case kind == literalToken:
			token = "?"
		case len(tokens) > 0 && tokens[len(tokens)-1] == "SAVEPOINT": // gorm gives its savepoints random names
			token = "?"
		}
		if afterSpace && len(tokens) > 0 {
			text.WriteByte(' ')
		}
		text.WriteString(token)
		tokens = append(tokens, strings.ToUpper(token))
		afterSpace = false
	}
	endStatement()
	return operations
}

func sqlRole(tokens []string) Role {
	has := func(word string) bool { return slices.Contains(tokens, word) }
	switch first := tokens[0]; {
	case has("PREPARED"), has("ATOMIC"), first == "START" && has("SNAPSHOT"): // these do more than their first word says
		return Statement
	case beginsTransaction(tokens):
		return Begin
	case first == "COMMIT", first == "END":
		return Commit
	case first == "ROLLBACK", first == "ABORT":
		return Rollback
	case slices.Contains([]string{"SELECT", "WITH", "VALUES", "TABLE", "SHOW"}, first) && onlyReads(tokens):
		return Read
	}
	return Statement
}

func beginsTransaction(tokens []string) bool {
	if tokens[0] == "START" {
		return slices.Contains(tokens, "TRANSACTION")
	}
	return tokens[0] == "BEGIN" && !slices.Contains(tokens, "ATOMIC")
}

// nestsStatements reports whether a statement may hold or call other statements.
func (p Protocol) nestsStatements(tokens []string) bool {
	has := func(word string) bool { return slices.Contains(tokens, word) }
	if p == Postgres {
		return tokens[0] == "CREATE" && (has("ATOMIC") || has("RULE"))
	}
	switch tokens[0] {
	case "CALL", "EXECUTE", "IF", "CASE", "LOOP", "WHILE", "REPEAT", "FOR", "DECLARE":
		return true
	case "/": // begins /*! ... */, whose content MySQL executes
		return true
	case "CREATE", "ALTER":
		return slices.ContainsFunc([]string{"PROCEDURE", "FUNCTION", "TRIGGER", "EVENT"}, has)
	}
	return has("ATOMIC")
}

// onlyReads reports whether a query takes no lock, changes no row and calls only built-in functions without side effects.
func onlyReads(tokens []string) bool {
	for i := 1; i < len(tokens); i++ {
		switch tokens[i] {
		case "INSERT", "UPDATE", "DELETE", "MERGE", "INTO", "FOR", "LOCK", "NEXTVAL":
			return false
		case "(":
			before := tokens[i-1]
			isName := len(before) > 1 || isWordByte(before[0])
			qualified := i > 1 && tokens[i-2] == "."
			if isName && (qualified || !harmlessBeforeParenthesis(before)) {
				return false
			}
		}
	}
	return true
}

func harmlessBeforeParenthesis(word string) bool {
	switch word {
	case "SELECT", "FROM", "JOIN", "ON", "USING", "WHERE", "HAVING", "BY", "AS", "AND", "OR", "NOT", "IN", "ANY", "ALL", "EXISTS",
		"VALUES", "UNION", "DISTINCT", "CASE", "WHEN", "THEN", "ELSE", "BETWEEN", "OVER", "FILTER", "ARRAY", "ROW", "INTERVAL",
		"COUNT", "SUM", "MIN", "MAX", "AVG", "BOOL_AND", "BOOL_OR", "ARRAY_AGG", "STRING_AGG", "UNNEST",
		"CAST", "COALESCE", "NULLIF", "IF", "IFNULL", "GREATEST", "LEAST", "ABS", "ROUND", "LOWER", "UPPER", "LENGTH", "CONCAT", "MD5",
		"NOW", "CLOCK_TIMESTAMP", "STATEMENT_TIMESTAMP", "CURRENT_TIMESTAMP", "UTC_TIMESTAMP", "UNIX_TIMESTAMP", "TO_TIMESTAMP",
		"EXTRACT", "MAKE_INTERVAL", "DATE_TRUNC", "DATE_ADD", "DATE_SUB", "TIMESTAMPDIFF", "VERSION", "DATABASE", "CURRENT_SCHEMA":
		return true
	}
	return false
}

func isUnlockFunction(word string) bool {
	return strings.HasPrefix(word, "PG_ADVISORY_UNLOCK") || word == "RELEASE_LOCK" || word == "RELEASE_ALL_LOCKS"
}
