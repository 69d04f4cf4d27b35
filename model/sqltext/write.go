// Package sqltext reads what a statement of Postgres, MariaDB or SQLite does.
//
// This package is exported only because another folder of the kit needs it. It can change in any release.
package sqltext

import (
	"slices"
	"strings"

	"github.com/DataDog/go-sqllexer"
)

// Write is the part of a statement that changes rows.
type Write struct {
	Words string // from the verb to the table, such as "INSERT OR IGNORE INTO shop.orders"
	Table string // without schema and quotes
}

// FirstWrite also looks into a WITH, and into each statement of a script. The result is zero if the text has no write.
func FirstWrite(sql string) Write {
	var words []string // of the write so far
	mayBegin := true   // a statement
	lexer := sqllexer.New(strings.ReplaceAll(sql, "`", `"`))
	for token := lexer.Scan(); token.Type != sqllexer.EOF; token = lexer.Scan() {
		word := strings.ToUpper(token.Value)
		switch {
		case token.Type == sqllexer.SPACE, token.Type == sqllexer.COMMENT, token.Type == sqllexer.MULTILINE_COMMENT:
		case token.Type == sqllexer.PUNCTUATION:
			words = nil
			mayBegin = word == ";" || word == "(" || word == ")"
		case words == nil:
			if mayBegin && isVerb(word) {
				words = []string{token.Value}
			}
			mayBegin = false
		case isModifier(word), strings.EqualFold(words[len(words)-1], "OR"): // SQLite's action on a conflict follows OR
			words = append(words, token.Value)
		default:
			name := token.Value[strings.LastIndex(token.Value, ".")+1:]
			return Write{Words: strings.Join(append(words, token.Value), " "), Table: strings.Trim(name, `"`)}
		}
	}
	return Write{}
}

func isVerb(word string) bool {
	return slices.Contains([]string{"INSERT", "UPDATE", "DELETE", "REPLACE", "MERGE", "COPY"}, word)
}

func isModifier(word string) bool {
	return slices.Contains([]string{"INTO", "FROM", "ONLY", "OR", "IGNORE", "LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "QUICK"}, word)
}
