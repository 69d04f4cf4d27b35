package wire

import (
	"cmp"
	"strings"
)

// readStatement finds the first word of SQL, and whether it is a ping. A ping does not count as a request. These are
// pings: an empty statement, a comment, and, outside a transaction, a setting of the connection or a bare SELECT 1.
func (p Protocol) readStatement(text string, transaction byte) preparedStatement {
	s := preparedStatement{sql: text, name: p.FirstWord(text)}
	sql := strings.TrimRight(p.withoutComments(text), "; \t\r\n")
	if sql == "" {
		s.name = "nothing"
		s.isPing = true
	}
	if transaction != 'I' || strings.Contains(sql, ";") {
		return s
	}
	switch s.name {
	case "SET", "RESET", "SHOW", "DEALLOCATE", "DISCARD":
		s.isPing = true
	case "SELECT":
		s.isPing = strings.TrimSpace(sql[len("SELECT"):]) == "1"
	}
	return s
}

// FirstWord returns the keyword with which SQL begins, or a question mark.
func (p Protocol) FirstWord(sql string) string {
	sql = p.withoutComments(sql)
	end := span(sql, isLetter)
	return cmp.Or(strings.ToUpper(sql[:min(end, maxWord)]), "?")
}

// withoutComments removes the comments and empty statements before a statement.
func (p Protocol) withoutComments(sql string) string {
	at := 0
	for kind, token := range p.sqlTokens(sql) {
		if kind != spaceToken && token != ";" {
			break
		}
		at += len(token)
	}
	return sql[at:]
}
